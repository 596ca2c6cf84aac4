#!/usr/bin/env bash
# Pushes the images and the chart of a release to a registry. Needs skopeo and Helm, which must be logged in.
#   .github/publish.sh FOLDER VERSION REGISTRY
# FOLDER has the files of `cargo xtask release --registry REGISTRY`.
set -euo pipefail
if [[ $# != 3 ]]; then
  echo "usage: $0 FOLDER VERSION REGISTRY" >&2
  exit 2
fi
version=$2 registry=$3
cd "$1"
sha256sum --check --quiet SHA256SUMS

chart=shardway-$version.tgz
values=$(helm show values "$chart")
if ! grep --quiet --line-regexp --fixed-strings "  registry: \"$registry\"" <<< "$values"; then
  echo "image.registry of $chart is not $registry; build it with: cargo xtask release --registry $registry" >&2
  exit 2
fi

for image in operator shard-proxy shardway; do
  # The SBOMs have the digests of the images in the index.
  skopeo copy --quiet --all --preserve-digests "oci-archive:image-$image-$version.tar" "docker://$registry/shardway/$image:$version"
done

# Last, so that a published chart always has its images.
helm push "$chart" "oci://$registry/charts"
