#!/bin/bash
# fetch-libraries.sh FOLDER   downloads the libraries that Java connectors expect of their worker. It needs no Java.
# libraries.txt has their checksums and their paths in Maven Central. MAVEN_REPOSITORY names a mirror.
set -euo pipefail
folder=${1:?the folder for the libraries}
repository=${MAVEN_REPOSITORY:-https://repo.maven.apache.org/maven2}
list=$(dirname "$0")/libraries.txt

mkdir -p "$folder"
for jar in "$folder"/*.jar; do # of an earlier version
  grep -q "/${jar##*/}$" "$list" || rm -f "$jar"
done

while read -r checksum path; do
  jar=$folder/${path##*/}
  [ ! -e "$jar" ] || continue
  curl --fail --silent --show-error --location --retry 2 --connect-timeout 10 --output "$jar.$$" "$repository/$path"
  if ! echo "$checksum  $jar.$$" | sha256sum --check --status; then
    rm "$jar.$$"
    echo "$repository/$path does not have the checksum $checksum" >&2
    exit 1
  fi
  mv "$jar.$$" "$jar"
done < "$list"
