#!/bin/bash
# run.sh INSTALLATION FOLDER PORT server runs RabbitMQ on loopback. It takes the next two ports as well.
# run.sh INSTALLATION FOLDER PORT admin ARGUMENT... runs rabbitmqctl for that server.
set -euo pipefail
installation=$1 folder=$2 port=$3 command=$4
shift 4

export PATH=$installation/bin:$PATH HOME=$folder LANG=C.UTF-8
export RABBITMQ_NODENAME=test@localhost RABBITMQ_MNESIA_BASE=$folder/data RABBITMQ_LOG_BASE=$folder/logs
export RABBITMQ_CONFIG_FILE=$folder/rabbitmq.conf RABBITMQ_ENABLED_PLUGINS_FILE=$folder/plugins
export RABBITMQ_DIST_PORT=$((port + 1)) ERL_EPMD_PORT=$((port + 2)) ERL_EPMD_ADDRESS=127.0.0.1
export RABBITMQ_CTL_ERL_ARGS="-start_epmd false -kernel inet_dist_use_interface {127,0,0,1}"
export RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS="$RABBITMQ_CTL_ERL_ARGS +sbwt none"
[ "$command" = server ] || exec "$installation/lib/rabbitmq/sbin/rabbitmqctl" "$@"

# Erlang would start epmd as a daemon, which outlives the test.
epmd &
until epmd -names > /dev/null 2>&1; do sleep 0.1; done
RUNNING_UNDER_SYSTEMD=true exec "$installation/lib/rabbitmq/sbin/rabbitmq-server" # so it stays in the process group
