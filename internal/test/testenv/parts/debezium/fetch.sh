#!/bin/bash
# fetch.sh CACHE mysql|mariadb|postgres|mongodb|jdbc   prints the folder with the jars of a Debezium connector. It fetches them if necessary.
set -euo pipefail
cache=$1 flavor=$2

case $flavor in
  mysql | postgres | mongodb) release=3.6.1.Final ;;
  mariadb | jdbc) release=3.5.0.Final ;;
  *) echo "the flavor is $flavor, but has to be mysql, mariadb, postgres, mongodb or jdbc" >&2; exit 1 ;;
esac
dir=$cache/debezium/$flavor-$release

mkdir -p "$dir"
exec 9> "$cache/debezium/.lock"
flock 9

if [ ! -e "$dir/.ok" ]; then
  echo "fetching Debezium into $dir" >&2
  mvn -q -B -f "$(dirname "$0")/pom.xml" dependency:copy-dependencies -DincludeScope=runtime \
    -Dflavor="$flavor" -Drelease="$release" -DoutputDirectory="$dir" >&2
  touch "$dir/.ok"
fi
echo "$dir"
