#!/bin/bash
# jars.sh CACHE PART   fetches what PART/pom.xml lists into CACHE/PART/lib, unless it is there.
set -euo pipefail
folder=$1/$2

mkdir -p "$folder"
exec 9> "$folder/.lock"
flock 9
[ ! -e "$folder/.ok" ] || exit 0

mvn -q -B -f "$(dirname "$0")/$2/pom.xml" dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$folder/lib"
touch "$folder/.ok"
