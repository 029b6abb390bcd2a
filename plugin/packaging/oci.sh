#!/bin/sh
# Packs a root file system as an OCI image layout archive with one layer, without a container engine. Like `docker save`, it adds the
# manifest.json that `docker load` needs. The image's configuration matches the last stage of ../Dockerfile.
# usage: oci.sh ROOT VERSION ARCHITECTURE OUTPUT_FILE
set -eu
root=$1 version=$2 architecture=$3 output=$4
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
layout=$work/layout
mkdir -p "$layout/blobs/sha256"

digest() { sha256sum < "$1" | cut -d ' ' -f 1; }
pack() { tar --sort=name --owner=0 --group=0 --numeric-owner "$@"; }

# add_blob FILE TYPE: stores the file under its digest, and prints the members of its descriptor.
add_blob() {
    cp "$1" "$layout/blobs/sha256/$(digest "$1")"
    printf '"mediaType":"application/vnd.oci.image.%s","digest":"sha256:%s","size":%s' "$2" "$(digest "$1")" "$(stat -c %s "$1")"
}

pack -C "$root" -cf "$work/layer.tar" .
gzip -9n < "$work/layer.tar" > "$work/layer"
layer=$(add_blob "$work/layer" layer.v1.tar+gzip)

cat > "$work/config" << END
{"created":"$(date -u +%Y-%m-%dT%H:%M:%SZ)","architecture":"$architecture","os":"linux",
 "config":{"User":"999:999","Env":["PATH=/usr/local/bin:/bin"],"Cmd":["rabbitmq-hot-backup","--help"],
  "Labels":{"org.opencontainers.image.title":"RabbitMQ Hot Backup","org.opencontainers.image.version":"$version"}},
 "rootfs":{"type":"layers","diff_ids":["sha256:$(digest "$work/layer.tar")"]},
 "history":[{"created_by":"sh plugin/release.sh"}]}
END
config=$(add_blob "$work/config" config.v1+json)

cat > "$work/manifest" << END
{"schemaVersion":2,"mediaType":"application/vnd.oci.image.manifest.v1+json","config":{$config},"layers":[{$layer}]}
END
manifest=$(add_blob "$work/manifest" manifest.v1+json)

echo '{"imageLayoutVersion":"1.0.0"}' > "$layout/oci-layout"
cat > "$layout/index.json" << END
{"schemaVersion":2,"mediaType":"application/vnd.oci.image.index.v1+json","manifests":[{$manifest,
 "platform":{"architecture":"$architecture","os":"linux"},
 "annotations":{"org.opencontainers.image.ref.name":"$version","io.containerd.image.name":"docker.io/library/rabbitmq-hot-backup:$version"}}]}
END
cat > "$layout/manifest.json" << END
[{"Config":"blobs/sha256/$(digest "$work/config")","RepoTags":["rabbitmq-hot-backup:$version"],
  "Layers":["blobs/sha256/$(digest "$work/layer")"]}]
END
pack -C "$layout" -cf "$output" oci-layout index.json manifest.json blobs
