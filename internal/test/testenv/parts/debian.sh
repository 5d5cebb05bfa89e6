# Functions that run the packages of another Debian suite from a folder, with the C library that they were built for. The
# system is not changed.

unpack_suite() { # unpack_suite DIR SUITE PACKAGE... replaces DIR with the packages and all their dependencies
  local dir=$1 suite=$2 mirror package
  shift 2
  rm -rf "$dir"
  mkdir -p "$dir/apt/lists/partial" "$dir/apt/cache/archives/partial"

  # The mirror is the one that this machine uses.
  mirror=$(awk '/^URIs:/ {print $2; exit}' /etc/apt/sources.list.d/*.sources 2> /dev/null || true)
  [ -n "$mirror" ] || mirror=$(grep -m1 '^deb ' /etc/apt/sources.list | grep -o 'http[^ ]*')
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $suite main" > "$dir/apt/sources.list"

  # With an empty list of installed packages, apt downloads all dependencies.
  : > "$dir/apt/status"
  local apt=(apt-get -qq -o Dir::Etc::sourcelist="$dir/apt/sources.list" -o Dir::Etc::sourceparts=-
    -o Dir::State::lists="$dir/apt/lists" -o Dir::State::status="$dir/apt/status" -o Dir::Cache="$dir/apt/cache")
  "${apt[@]}" update
  "${apt[@]}" install -y --no-install-recommends --download-only "$@"
  for package in "$dir"/apt/cache/archives/*.deb; do dpkg -x "$package" "$dir"; done
  rm -rf "$dir/apt"
}

# Each program is replaced by a script that runs it with the loader and the libraries in DIR. That way it also works when
# another program starts it.
wrap_programs() { # wrap_programs DIR PROGRAM...
  local libraries loader program real
  libraries=$1/usr/lib/$(uname -m)-linux-gnu
  loader=$(ls "$libraries"/ld-linux-*.so.*)
  shift

  for program in "$@"; do
    [ "$(head -c4 "$program" | tail -c3)" = ELF ] || continue
    mkdir -p "${program%/*}/.real"
    real=${program%/*}/.real/${program##*/}
    mv "$program" "$real"
    printf '#!/bin/sh\nexec "%s" --library-path "%s" --argv0 "%s" "%s" "$@"\n' "$loader" "$libraries" "$program" "$real" > "$program"
    chmod 755 "$program"
  done
}
