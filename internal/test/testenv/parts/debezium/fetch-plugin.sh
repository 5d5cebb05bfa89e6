#!/bin/bash
# fetch-plugin.sh FOLDER FLAVOR RELEASE   unpacks the archive in which Debezium publishes a connector, unless FOLDER exists.
set -euo pipefail
folder=$1 name=debezium-connector-$2 release=$3
[ ! -e "$folder" ] || exit 0

mkdir -p "$folder.$$"
curl --fail --silent --show-error --location \
  "${MAVEN_REPOSITORY:-https://repo.maven.apache.org/maven2}/io/debezium/$name/$release/$name-$release-plugin.tar.gz" |
  tar --extract --gzip --strip-components 1 --directory "$folder.$$"
mv --no-target-directory "$folder.$$" "$folder"
