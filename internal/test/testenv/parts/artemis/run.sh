#!/bin/bash
# run.sh INSTALLATION FOLDER PORT USER PASSWORD runs ActiveMQ Artemis on loopback. The port speaks all its protocols.
set -euo pipefail
artemis=("$1"/apache-artemis-*/bin/artemis)
instance=$2/instance

if [ ! -d "$instance" ]; then
  "${artemis[0]}" create "$instance" --silent --host 127.0.0.1 --default-port "$3" --user "$4" --password "$5" --require-login \
    --no-web --no-autotune --nio --no-amqp-acceptor --no-mqtt-acceptor --no-stomp-acceptor --no-hornetq-acceptor --java-memory 1G
  sed -i 's|<max-disk-usage>.*</max-disk-usage>|<max-disk-usage>100</max-disk-usage>|' "$instance/etc/broker.xml"
fi
exec "$instance/bin/artemis" run
