#!/bin/sh
# source.sh RELEASE FOLDER - unpack all frozen sources of a release into FOLDER. After 0.3, a release stores only the files that have changed.
set -eu
compat=$(dirname "$0")/..
mkdir -p "$2"
for release in $(ls "$compat" | grep -xE '[0-9.]+' | sort -V); do
    case $release in 0.1 | 0.2) [ "$release" = "$1" ] || continue ;; esac
    [ ! -e "$compat/$release/source.tar.gz" ] || tar -C "$2" -xzf "$compat/$release/source.tar.gz" # make.sh has not packed the newest yet
    [ "$release" != "$1" ] || break
done
