#!/bin/bash
# start.sh PROGRAM FOLDER runs seekdb, and must be run in a network namespace of its own: the server listens on all interfaces, and
# would send telemetry. Clients use the socket FOLDER/run/sql.sock.
set -euo pipefail
PATH=$PATH:/usr/sbin

# The server needs an interface with a MAC address. This one leads nowhere.
ip link set lo up
ip link add eth0 type bridge
ip address add 127.0.0.2/32 dev eth0
ip link set eth0 up

TELEMETRY_ENABLED=false exec "$1" --nodaemon --base-dir "$2" --log-level ERROR --parameter memory_budget=1G --parameter log_disk_size=2G
