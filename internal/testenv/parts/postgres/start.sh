#!/bin/bash
# start.sh DATA PORT   runs Debian's PostgreSQL on 127.0.0.1:PORT in the foreground, with the superuser postgres and the
# password secret. PostgreSQL refuses to run as root, so root runs it as nobody.
set -euo pipefail
bin=$(ls -d /usr/lib/postgresql/*/bin | tail -1)
data=$1
as=()
if [ "$(id -u)" = 0 ]; then
  as=(setpriv --reuid nobody --regid "$(id -g nobody)" --clear-groups --)
  chown nobody "$data"
fi

cd "$data"
export LC_ALL=C
echo secret > password
"${as[@]}" "$bin/initdb" -D data -U postgres -A scram-sha-256 --pwfile password --no-sync -E UTF8 > init.log
exec "${as[@]}" "$bin/postgres" -D data -p "$2" -c listen_addresses=127.0.0.1 -c unix_socket_directories="$data" -c fsync=off -c wal_level=logical
