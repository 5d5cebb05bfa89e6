#!/bin/bash
# matrix.sh [REGEXP] runs the tests of the MySQL, PostgreSQL and JDBC sources on each server whose name matches. These are
# the tests that CI runs on one version. Each database is also the source of one whole pipeline.
# RUN=REGEXP and SKIP=REGEXP choose among the tests. The logs go to bin/matrix.
set -euo pipefail
cd "$(dirname "$0")/.."
out=$PWD/bin/matrix
mkdir -p "$out"
binaries=$(mktemp -d) # of its own, so that several runs can go on at once
trap 'rm -rf "$binaries"' EXIT

own=${XDG_CACHE_HOME:-$HOME/.cache}/penstock # as in deps.sh
[ "$(id -u)" != 0 ] || own=/var/cache/penstock
cache=${PENSTOCK_CACHE:-$own}

servers=(mysql-{5.7,8.0,8.4} mariadb-11 postgres-{13..18} pgbouncer-{session,transaction})
mysql=(mysql mysql/internal/{binlog,charset,schema,server,values})
postgres=(postgres postgres/internal/{pgoutput,values})

choose() { # choose SERVER sets need, packages and variables
  case $1 in
    mysql-*)
      need=$1 packages=("${mysql[@]}" sql/source)
      variables=(PENSTOCK_MATRIX=mysql PENSTOCK_MYSQLD="$cache/$1/bin/mysqld") ;;
    mariadb-*)
      need=$1 packages=("${mysql[@]}" sql/source)
      variables=(PENSTOCK_MATRIX=mariadb PENSTOCK_MARIADB="$cache/$1/usr") ;;
    postgres-*)
      need=$1 packages=("${postgres[@]}" sql/source)
      variables=(PENSTOCK_MATRIX=postgresql PENSTOCK_POSTGRES="${1#*-}") ;;
    pgbouncer-session)
      need=pgbouncer packages=(postgres)
      variables=(PENSTOCK_MATRIX=postgresql PENSTOCK_PGBOUNCER=session) ;;
    pgbouncer-transaction) # the PostgreSQL source needs sessions of its own
      need=pgbouncer packages=(sql/source)
      variables=(PENSTOCK_MATRIX=postgresql PENSTOCK_PGBOUNCER=transaction) ;;
  esac
}

run_package() { # run_package FOLDER REGEXP prints what the matching tests print
  local binary=$binaries/${1//\//-}.test
  [ -x "$binary" ] || CGO_ENABLED=0 go test -c -trimpath -tags=nomsgpack -vet=off -o "$binary" "./$1" || return
  (cd "$1" && env "${variables[@]}" nice -n 10 "$binary" -test.v -test.timeout 30m \
    -test.run "$2" -test.skip "${SKIP:-}")
}

run_pipeline() { # run_pipeline SERVER
  local name=TestAPipelineFollowsThisVersionOfItsSource
  [[ $1 != pgbouncer-* && $name =~ ${RUN:-.} ]] || return 0
  TEST_TIER=oracle run_package internal/test/e2e/pipelines "^$name\$"
}

status=0
for server in "${servers[@]}"; do
  [[ $server =~ ${1:-.} ]] || continue
  choose "$server"
  tools/deps.sh "$need"

  log=$out/$server.log result=ok
  for package in "${packages[@]}"; do
    run_package "connectors/$package" "${RUN:-}" || result=FAILED status=1
  done > "$log" 2>&1
  run_pipeline "$server" >> "$log" 2>&1 || result=FAILED status=1

  printf '%-22s %-6s %5d passed, %d failed, %d skipped (%d need another version)\n' "$server" $result \
    "$(grep -c -- '--- PASS' "$log")" "$(grep -c -- '--- FAIL' "$log")" "$(grep -c -- '--- SKIP' "$log")" \
    "$(grep -c 'not in this version' "$log")"
  grep -- '--- FAIL' "$log" || true
done
exit $status
