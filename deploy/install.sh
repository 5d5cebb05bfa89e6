#!/bin/sh
# install.sh BIN PREFIX   copies the server and our plugins into PREFIX/lib/penstock, and links PREFIX/bin/penstock to the
# server. Connectors that a user has put beside them are left out, and those in PREFIX stay. It also runs on macOS.
set -eu
umask 022
bin=${1:?the folder with penstock and plugins}
prefix=${2:?the folder to install into}
lib=$prefix/lib/penstock

mkdir -p "$lib/plugins/java" "$prefix/bin"
install -m 755 "$bin/penstock" "$lib/" # unlike cp, it can replace a program that runs
for plugin in "$bin"/plugins/penstock-connector-*; do
  installed=$lib/plugins/${plugin##*/}
  rm -rf "$installed"
  cp -RL "$plugin" "$installed"
  chmod -R u=rwX,go=rX "$installed"
done
ln -sf ../lib/penstock/penstock "$prefix/bin/penstock"
