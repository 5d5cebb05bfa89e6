#!/bin/bash
# mysqld.sh CACHE ARGUMENT...   runs MySQL's server with the arguments.
#
# MySQL is not in Debian's stable suites. So the packages of sid are unpacked into CACHE, at first use, and run with the C
# library they came with; the system is not touched. The pid of this script becomes the server's.
set -euo pipefail
cache=$(mkdir -p "$1" && cd "$1" && pwd); shift

exec 9> "$cache/.lock"; flock 9 # only one process downloads

if [ ! -e "$cache/.ok" ]; then
  mirror=$(awk '/^URIs:/{print $2; exit}' /etc/apt/sources.list.d/*.sources 2> /dev/null || true)
  [ -n "$mirror" ] || mirror=$(awk '$1=="deb"{for (i=2;i<=NF;i++) if ($i ~ /^http/) {print $i; exit}}' /etc/apt/sources.list)
  mkdir -p "$cache/apt/lists/partial" "$cache/apt/cache/archives/partial" "$cache/root"
  : > "$cache/apt/status"
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror sid main" > "$cache/apt/sources.list"
  apt=(apt-get -qq -o "Dir::Etc::sourcelist=$cache/apt/sources.list" -o Dir::Etc::sourceparts=- -o "Dir::State::lists=$cache/apt/lists"
    -o "Dir::Cache=$cache/apt/cache" -o "Dir::State::status=$cache/apt/status")
  "${apt[@]}" update
  "${apt[@]}" install -y --no-install-recommends --download-only mysql-server-core mysql-client-core > /dev/null
  for package in "$cache"/apt/cache/archives/*.deb; do dpkg -x "$package" "$cache/root"; done
  rm -rf "$cache/apt"
  touch "$cache/.ok"
fi

# A server loads a keyring if its own data directory asks for one.
if [ ! -e "$cache/root/usr/sbin/mysqld.my" ]; then
  echo '{"read_local_config": true}' > "$cache/root/usr/lib/mysql/plugin/component_keyring_file.cnf"
  echo '{"read_local_manifest": true}' > "$cache/root/usr/sbin/mysqld.my"
fi
exec 9>&-

root=$cache/root; libraries=$root/usr/lib/x86_64-linux-gnu
exec "$libraries/ld-linux-x86-64.so.2" --library-path "$libraries:$root/usr/lib/mysql/private" "$root/usr/sbin/mysqld" \
  --no-defaults "--user=$(id -un)" "--basedir=$root/usr" "--lc-messages-dir=$root/usr/share/mysql" \
  "--character-sets-dir=$root/usr/share/mysql/charsets" "--plugin-dir=$root/usr/lib/mysql/plugin" "$@"
