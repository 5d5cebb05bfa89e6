#!/bin/bash
# jars.sh CACHE PART   fetches what PART/pom.xml lists into CACHE/PART/lib, unless it is there.
set -euo pipefail
folder=$1/$2
pom=$(dirname "$0")/$2/pom.xml

mkdir -p "$folder"
exec 9> "$folder/.lock"
flock 9
! cmp -s "$pom" "$folder/.ok" || exit 0

echo "fetching the jars of $2 into $folder"
rm -rf "$folder/.ok" "$folder/lib" # or two versions of a jar would be on the class path
mvn -q -B -f "$pom" dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$folder/lib"
cp "$pom" "$folder/.ok"
