#!/bin/sh
# server-wheel.sh WHEEL - the case `server-wheel` of run.sh. It checks the wheel's glibc tag, installs it with pip in a Debian root that has only
# Python, and runs server_wheel.py there: once with the root's glibc, and once with the oldest that the tag allows. The root itself stays unchanged.
set -eu
wheel=$1 root=$VENV/debian-root glibc=$VENV/glibc/$(uname -m)-conda-linux-gnu/sysroot/lib64
fail() { echo "$*"; exit 1; }

if [ "${2:-}" != --inside ]; then
    minor=$(echo "$wheel" | sed 's/.*manylinux_2_\([0-9]*\)_.*/\1/')
    audited=$("$PYTHON" -m auditwheel show "$wheel" | tr '\n' ' ' | sed -n 's/.*platform  *tag: *"manylinux_2_\([0-9]*\)_.*/\1/p')
    [ "${audited:-99}" -le "$minor" ] || fail "auditwheel does not accept $wheel: $("$PYTHON" -m auditwheel show "$wheel" 2>&1)"
    [ -d "$root" ] && [ -d "$glibc" ] || { echo 'the Debian root or the old glibc is missing: make platform-deps, as root'; exit 77; }
    unshare -mn true 2>/dev/null || { echo 'the Debian root needs mount and network namespaces: run this as root'; exit 77; }
    grep -aq "release version 2\.$minor\." "$glibc/libc.so.6" || fail "$glibc is not glibc 2.$minor"
    exec unshare -mn sh "$0" "$wheel" --inside
fi

ip link set lo up
mount -t tmpfs none "$root/tmp"
mount --rbind /proc "$root/proc"
mount --rbind /dev "$root/dev"
mkdir "$root/tmp/glibc"
cp -L "$glibc"/ld-linux* "$glibc"/libc.so.6 "$glibc"/libm.so.6 "$glibc"/libresolv.so.2 "$root/tmp/glibc"
cp "$wheel" "$(dirname "$0")/server_wheel.py" "$root/tmp"
env -i PATH=/usr/sbin:/usr/bin chroot "$root" sh -ec '
    ! command -v cc || exit 1
    cd /tmp
    python3 -m venv venv
    venv/bin/pip install -q --no-index ./*.whl
    venv/bin/python server_wheel.py
    venv/bin/python server_wheel.py /tmp/glibc'
echo "$(($(stat -c %s "$wheel") / 1000)) KB; answers in a fresh Debian root, and with glibc $(echo "$wheel" | sed 's/.*manylinux_2_\([0-9]*\)_.*/2.\1/')"
