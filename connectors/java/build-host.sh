#!/bin/bash
# build-host.sh LIBRARIES   compiles the folder host into host.jar; `make java-host` calls it. The jar is committed, so that
# nobody needs a JDK to build Penstock. It notes a checksum of its sources, which a test compares.
# It is compiled for Java 17, since installed workers run on that, and some connectors don't run on a newer Java.
set -euo pipefail
libraries=$(realpath "${1:?the folder with the libraries}")
cd "$(dirname "$0")"
classes=$(mktemp -d)
trap 'rm -r "$classes"' EXIT

mapfile -t sources < <(find host -name '*.java' | LC_ALL=C sort)
javac --release 17 -Xlint:all,-path -Werror -XDstringConcat=inline -cp "$libraries/*" -d "$classes" "${sources[@]}"
cat "${sources[@]}" | sha256sum | cut -d ' ' -f 1 > "$classes/sources.sha256"
jar --create --file host.jar --no-manifest --date 2026-01-01T00:00:00Z -C "$classes" .
