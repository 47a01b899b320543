#!/bin/sh
# debian-packages.sh source FOLDER NAME...      - unpack pinned Debian source packages, with Debian's patches, into FOLDER/NAME
# debian-packages.sh ARCHITECTURE FOLDER NAME... - unpack the binary packages of an architecture, such as arm64, into FOLDER
#
# The script uses package lists of its own and the machine's Debian mirror, so it needs no root and changes nothing outside FOLDER. apt
# verifies the signatures.
set -eu
[ $# -ge 3 ] || { sed -n '2,3s/^# //p' "$0" >&2; exit 2; }
kind=$1
mkdir -p "$2"
folder=$(cd "$2" && pwd)
shift 2
suite=bookworm architecture=amd64

# The upstream version. Debian's revision is not pinned, because a mirror keeps only the newest security update.
pin()
{
    case $1 in
        cjson) version=1.7.15 ;;
        libyaml) version=0.2.5 ;;
        *) echo "debian-packages.sh: no version of $1 is pinned" >&2; exit 2 ;;
    esac
}

own_apt()
{
    apt-get -qq -o Dir::State::Lists="$work/lists" -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User="$(id -un)" \
        -o Dir::Etc::sourcelist="$work/list" -o Dir::Etc::sourceparts="$work/lists/partial" -o Acquire::Languages=none \
        -o APT::Architectures::="$architecture" -o APT::Architecture="$architecture" "$@"
}

update() # the first words of a line of sources.list
{
    command -v apt-get >/dev/null || { echo 'fetching Debian packages needs apt-get' >&2; exit 1; }
    work=$(mktemp -d "$folder/apt.XXXXXX")
    trap 'rm -rf "$work"' EXIT
    mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian' | head -n 1)
    [ -n "$mirror" ] || { echo 'apt knows no Debian mirror; run apt-get update on a Debian system' >&2; exit 1; }
    mkdir -p "$work/lists/partial"
    echo "$1 signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $suite main" >"$work/list"
    cd "$work"
    own_apt update
}

if [ "$kind" != source ]; then
    architecture=$kind
    update "deb [arch=$kind"
    own_apt download "$@"
    for package in ./*.deb; do dpkg -x "$package" "$folder"; done
    exit
fi

update 'deb-src ['
for name; do
    pin "$name"
    own_apt source --only-source --download-only "$name"
    ls "$name"_"$version"-*.dsc >/dev/null 2>&1 || { echo "Debian $suite has $(ls "$name"_*.dsc), but $version is pinned in $0" >&2; exit 1; }
    rm -rf "${folder:?}/$name"
    dpkg-source -q --no-check --no-copy -x "$name"_*.dsc "$folder/$name"
done
