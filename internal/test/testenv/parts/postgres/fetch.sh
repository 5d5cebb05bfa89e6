#!/bin/bash
# fetch.sh DIR SUITE VERSION [PACKAGE...]   unpacks the PostgreSQL of another Debian suite into DIR, together with the C
# library that it was built for. The programs are then in DIR/usr/lib/postgresql/VERSION/bin. The system is not changed.
set -euo pipefail
dir=$1 suite=$2 version=$3
shift 3
[ ! -e "$dir/.ok" ] || exit 0

echo "fetching PostgreSQL $version into $dir"
source "$(dirname "$0")/../debian.sh"
unpack_suite "$dir" "$suite" "postgresql-$version" "postgresql-client-$version" "$@"

# An installed PostGIS gets these names from update-alternatives.
for control in "$dir/usr/share/postgresql/$version/extension"/*-3.control; do
  [ ! -e "$control" ] || ln -sf "${control##*/}" "${control%-3.control}.control"
done

wrap_programs "$dir" "$dir/usr/lib/postgresql/$version/bin"/*
touch "$dir/.ok"
