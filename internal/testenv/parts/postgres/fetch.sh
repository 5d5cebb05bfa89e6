#!/bin/bash
# fetch.sh DIR SUITE VERSION [PACKAGE...]   unpacks the PostgreSQL of another Debian suite into DIR, together with the C
# library that it was built for. The programs are then in DIR/usr/lib/postgresql/VERSION/bin. The system is not changed.
set -euo pipefail
dir=$1 suite=$2 version=$3
shift 3
[ ! -e "$dir/.ok" ] || exit 0

echo "fetching PostgreSQL $version into $dir"
rm -rf "$dir"
mkdir -p "$dir/apt/lists/partial" "$dir/apt/cache/archives/partial"

# The mirror is the one that this machine uses.
mirror=$(awk '/^URIs:/ {print $2; exit}' /etc/apt/sources.list.d/*.sources 2> /dev/null || true)
[ -n "$mirror" ] || mirror=$(grep -m1 '^deb ' /etc/apt/sources.list | grep -o 'http[^ ]*')
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $suite main" > "$dir/apt/sources.list"

# With an empty list of installed packages, apt downloads all dependencies.
: > "$dir/apt/status"
apt=(apt-get -qq -o Dir::Etc::sourcelist="$dir/apt/sources.list" -o Dir::Etc::sourceparts=-
  -o Dir::State::lists="$dir/apt/lists" -o Dir::State::status="$dir/apt/status" -o Dir::Cache="$dir/apt/cache")
"${apt[@]}" update
"${apt[@]}" install -y --no-install-recommends --download-only "postgresql-$version" "postgresql-client-$version" "$@"
for package in "$dir"/apt/cache/archives/*.deb; do dpkg -x "$package" "$dir"; done
rm -rf "$dir/apt"

# An installed PostGIS gets these names from update-alternatives.
for control in "$dir/usr/share/postgresql/$version/extension"/*-3.control; do
  [ ! -e "$control" ] || ln -sf "${control##*/}" "${control%-3.control}.control"
done

# Each program is replaced by a script that runs it with the loader and the libraries in DIR. That way it also works when
# initdb or pg_upgrade starts it.
bin=$dir/usr/lib/postgresql/$version/bin
libraries=$dir/usr/lib/$(uname -m)-linux-gnu
loader=$(ls "$libraries"/ld-linux-*.so.*)
mkdir "$bin/.real"
for program in "$bin"/*; do
  [ "$(head -c4 "$program" | tail -c3)" = ELF ] || continue
  real=$bin/.real/${program##*/}
  mv "$program" "$real"
  printf '#!/bin/sh\nexec "%s" --library-path "%s" --argv0 "%s" "%s" "$@"\n' "$loader" "$libraries" "$program" "$real" > "$program"
  chmod 755 "$program"
done
touch "$dir/.ok"
