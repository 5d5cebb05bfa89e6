#!/bin/bash
# image.sh BIN VERSION FILE   writes a container image as a tar file, without Docker. It is an OCI layout, and also has
# the manifest.json of docker load. CA_BUNDLE names a file with the authorities to trust, in place of Debian's.
source "$(dirname "$0")/common.sh"

user=65532
tag=${version//[^A-Za-z0-9_.-]/_}
layout=$work/layout
digest() { echo "sha256:$(sha256sum "$1" | cut -d ' ' -f 1)"; }
blob_path() { echo "blobs/$(digest "$1" | tr : /)"; }

# describe FILE TYPE adds a file to the layout, and prints the fields of its descriptor.
describe() {
  cp "$1" "$layout/$(blob_path "$1")"
  echo "\"mediaType\": \"application/vnd.oci.image.$2\", \"digest\": \"$(digest "$1")\", \"size\": $(stat -c %s "$1")"
}

install_programs
mkdir -p "$root"/{etc/ssl/certs,tmp,var/lib/penstock,var/backups/penstock} "$layout/blobs/sha256"
chmod 1777 "$root/tmp"
echo "penstock:x:$user:$user::/var/lib/penstock:/sbin/nologin" > "$root/etc/passwd"
echo "penstock:x:$user:" > "$root/etc/group"
# The bundle in /etc/ssl is not used, since it also has the authorities that were added on this machine.
cat ${CA_BUNDLE:-/usr/share/ca-certificates/mozilla/*.crt} > "$root/etc/ssl/certs/ca-certificates.crt"

writable=(var/backups/penstock var/lib/penstock)
pack -c -f "$work/layer" -C "$root" --owner=0 --group=0 "${writable[@]/#/--exclude=}" etc tmp usr var
pack -r -f "$work/layer" -C "$root" --owner=$user --group=$user "${writable[@]}"
gzip -n < "$work/layer" > "$work/layer.gz"

# The data directory lies below the volume, so that it belongs to the user even if the volume does not.
cat > "$work/config" << END
{
  "created": "$(date -d "@$SOURCE_DATE_EPOCH" +%FT%TZ)",
  "os": "linux",
  "architecture": "$architecture",
  "config": {
    "User": "$user:$user",
    "Entrypoint": ["/usr/bin/penstock"],
    "Cmd": ["server"],
    "Env": ["PATH=/usr/bin", "PENSTOCK_DATA_DIR=/var/lib/penstock/data", "XDG_CACHE_HOME=/var/lib/penstock/cache"],
    "WorkingDir": "/var/lib/penstock",
    "Volumes": {"/var/lib/penstock": {}},
    "ExposedPorts": {"8083/tcp": {}, "9092/tcp": {}},
    "Labels": {
      "org.opencontainers.image.title": "Penstock",
      "org.opencontainers.image.version": "$tag",
      "org.opencontainers.image.licenses": "Apache-2.0",
      "org.opencontainers.image.source": "https://github.com/penstockio/penstock"
    }
  },
  "rootfs": {"type": "layers", "diff_ids": ["$(digest "$work/layer")"]}
}
END
config=$(describe "$work/config" config.v1+json)
layer=$(describe "$work/layer.gz" layer.v1.tar+gzip)

cat > "$work/manifest" << END
{
  "schemaVersion": 2,
  "mediaType": "application/vnd.oci.image.manifest.v1+json",
  "config": {$config},
  "layers": [{$layer}]
}
END
manifest=$(describe "$work/manifest" manifest.v1+json)

cat > "$layout/index.json" << END
{
  "schemaVersion": 2,
  "manifests": [{
    $manifest,
    "annotations": {"org.opencontainers.image.ref.name": "$tag", "io.containerd.image.name": "docker.io/library/penstock:$tag"}
  }]
}
END
cat > "$layout/manifest.json" << END
[{"Config": "$(blob_path "$work/config")", "RepoTags": ["penstock:$tag"], "Layers": ["$(blob_path "$work/layer.gz")"]}]
END
echo '{"imageLayoutVersion": "1.0.0"}' > "$layout/oci-layout"

pack -c -f "$output" -C "$layout" --owner=0 --group=0 blobs index.json manifest.json oci-layout
echo "$output: penstock:$tag, $(digest "$work/manifest")"
