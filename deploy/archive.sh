#!/bin/bash
# archive.sh BIN VERSION FOLDER   writes a release archive and its checksum into a folder. It needs GNU tar.
source "$(dirname "$0")/common.sh"

name=penstock-$version-$(go version -m "$bin/penstock" | sed -n 's/.*GOOS=//p')-$architecture
install_programs
mv "$root/usr/lib/penstock" "$work/$name"
install -m 644 "$deploy/../LICENSE" "$work/$name/"

pack -c -C "$work" --owner=0 --group=0 "$name" | gzip -n > "$output/$name.tar.gz"
(cd "$output" && sha256sum "$name.tar.gz" > "$name.tar.gz.sha256")
echo "$output/$name.tar.gz"
