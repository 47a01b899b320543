#!/bin/sh
# image.sh - builds lib/packaging/container/Containerfile, and runs integration/container with that image. .ci/release runs this.
#
# It needs no container engine and no image registry: mmdebstrap makes the base image, and buildah runs the steps in a chroot.
# The build installs packages, so it uses the network. IMAGE_CFLAGS is for the server in the image (default: -O0).
set -eu
cd "$(dirname "$0")/../.."
export BUILD="$PWD/build" VENV="$PWD/build/venv" GODIR="$PWD/build/go" PYTHON="$PWD/build/venv/bin/python"
containerfile=lib/packaging/container/Containerfile
skip() { echo "$*"; exit 77; }

for tool in buildah mmdebstrap; do command -v $tool >/dev/null || skip "$tool is missing: make platform-deps"; done
[ -x "$VENV/ministack/bin/ministack" ] || skip 'ministack is missing: make all-deps'
[ "$(id -u)" = 0 ] || skip 'the image is built and tested only as root'

work=$(mktemp -d -p /var/tmp)
trap 'buildah rm --all >/dev/null; umount -q "$work/images/overlay" || :; rm -rf "$work"' EXIT
export CONTAINERS_STORAGE_CONF="$work/storage.conf"
printf '[storage]\ndriver = "overlay"\ngraphroot = "%s/images"\nrunroot = "%s/run"\n' "$work" "$work" >"$CONTAINERS_STORAGE_CONF"

# The base image trusts the same certificates as this machine, which may reach the package registries through a mirror.
mmdebstrap --quiet --variant=minbase "$(sed -n 's/^ARG BASE=debian:\([a-z]*\).*/\1/p' $containerfile)" "$work/base.tar"
base=$(buildah from scratch)
buildah add -q "$base" "$work/base.tar" /
buildah copy -q "$base" /etc/ssl/certs/ca-certificates.crt /etc/trusted.pem
buildah config --env PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
    --env PIP_CERT=/etc/trusted.pem --env NODE_EXTRA_CA_CERTS=/etc/trusted.pem "$base"
buildah commit -q "$base" base >/dev/null

buildah bud --isolation chroot --pull-never --build-arg BASE=localhost/base --build-arg CFLAGS="${IMAGE_CFLAGS:--O0}" \
    -t lambdainvoke -f $containerfile . >"$work/log" 2>&1 || { tail -n 40 "$work/log"; exit 1; }
sh tests/integration/develop/container.sh "$(buildah from --pull-never lambdainvoke)"
echo "the image works, and has $(buildah images --format '{{.Size}}' lambdainvoke)"
