# What archive.sh, image.sh and deb.sh share. They take the folder with the binaries, the version, and where to write.
# The same binaries give the same bytes, whoever builds them, and whenever.
set -euo pipefail
umask 022
export LC_ALL=C TZ=UTC

bin=${1:?the folder with penstock and plugins}
version=${2:?the version}
output=${3:?the file to write}
deploy=$(cd "$(dirname "$0")" && pwd)
architecture=$(go version -m "$bin/penstock" | sed -n 's/.*GOARCH=//p')

SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git -C "$deploy" log -1 --format=%ct)}
export SOURCE_DATE_EPOCH

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=$work/root

pack() { tar --format=gnu --sort=name --mtime="@$SOURCE_DATE_EPOCH" --numeric-owner "$@"; }

# install_programs copies the server and our plugins below $root.
install_programs() {
  "$deploy/install.sh" "$bin" "$root/usr"
  install -D -m 644 "$deploy/../LICENSE" "$root/usr/share/doc/penstock/copyright"
}
