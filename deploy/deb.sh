#!/bin/bash
# deb.sh BIN VERSION FILE   writes a Debian package. It needs dpkg-deb, but not root.
source "$(dirname "$0")/common.sh"

# A version of Debian begins with a digit. Those of commits without a tag are ordered by their time, before any release.
version=${version#v}
[[ $version =~ ^[0-9]+\.[0-9] ]] || version=0~$(date -d "@$SOURCE_DATE_EPOCH" +%Y%m%d%H%M%S).$version
version=$(sed -E 's/-(alpha|beta|rc)/~\1/; s/-/+/g' <<< "$version")
maintainer=${MAINTAINER:-The Penstock authors <maintainer@penstock.invalid>}

install_programs
install -D -m 644 -t "$root/lib/systemd/system" "$deploy/penstock.service"
install -D -m 644 -t "$root/etc/penstock" "$deploy/penstock.properties"
install -D -m 644 -t "$root/usr/share/doc/penstock" "$deploy/debian/copyright"
install -D -m 644 "$deploy/debian/lintian-overrides" "$root/usr/share/lintian/overrides/penstock"
install -D -m 755 -t "$root/DEBIAN" "$deploy"/debian/{postinst,prerm,postrm}

gzip -9n > "$root/usr/share/doc/penstock/changelog.gz" << END
penstock ($version) unstable; urgency=medium

  * See CHANGELOG.md in the source.

 -- $maintainer  $(date -R -d "@$SOURCE_DATE_EPOCH")
END

# The size is counted from the bytes, since du depends on the file system.
cat > "$root/DEBIAN/control" << END
Package: penstock
Version: $version
Architecture: $architecture
Maintainer: $maintainer
Installed-Size: $(find "$root" -type f -printf '%s\n' | awk '{ kib += int($1 / 1024) + 1 } END { print kib }')
Depends: adduser
Recommends: ca-certificates
Suggests: default-jre-headless
Section: database
Priority: optional
Homepage: https://github.com/penstockio/penstock
Description: moves changes from databases into search engines and data lakes
 Penstock is a replacement for Kafka Connect. One program holds a broker that
 speaks Kafka's protocol, and a worker that runs connectors.
END
echo /etc/penstock/penstock.properties > "$root/DEBIAN/conffiles"
(cd "$root" && find lib usr -type f -print0 | sort -z | xargs -0 md5sum > DEBIAN/md5sums)

find "$root" -exec touch --no-dereference --date="@$SOURCE_DATE_EPOCH" {} +
dpkg-deb --root-owner-group -Zgzip -z6 --build "$root" "$output" > /dev/null
echo "$output: penstock $version"
