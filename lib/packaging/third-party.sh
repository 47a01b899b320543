#!/bin/sh
# third-party.sh FOLDER - put the sources of cJSON and libyaml into FOLDER, for the npm package, the wheels and the cross builds.
#
# They are copied from the folders CJSON_SOURCE and LIBYAML_SOURCE. Without these variables, sources that are already in FOLDER stay, and
# Debian's are fetched if there are none. FOLDER/NAME.license is the licence to ship.
set -eu
folder=$1 cjson=${CJSON_SOURCE:-} libyaml=${LIBYAML_SOURCE:-}
[ -n "$cjson$libyaml" ] || [ ! -f "$folder/libyaml.license" ] || exit 0

refuse()
{
    echo "$1 Unpack the sources of cJSON 1.7.15 or later and of libyaml 0.2.5, and give make CJSON_SOURCE=FOLDER LIBYAML_SOURCE=FOLDER." >&2
    exit 1
}

tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
if [ -z "$cjson$libyaml" ]; then
    apt-get indextargets 'Origin: Debian' 'Label: Debian' 2>/dev/null | grep -q . ||
        refuse 'cJSON and libyaml can be fetched only on Debian, after apt-get update.'
    sh "$(dirname "$0")/debian-packages.sh" source "$tmp" cjson libyaml
    cjson=$tmp/cjson libyaml=$tmp/libyaml
fi
[ -f "$cjson/cJSON.c" ] || refuse "CJSON_SOURCE='$cjson' has no cJSON.c."
[ -f "$libyaml/src/scanner.c" ] || refuse "LIBYAML_SOURCE='$libyaml' has no src/scanner.c."

new=$tmp/new
mkdir -p "$new/cjson/cjson" "$new/libyaml/src" "$new/libyaml/include" "$folder"
cp "$cjson"/cJSON.[ch] "$new/cjson"
cp "$cjson/cJSON.h" "$new/cjson/cjson"
cp "$cjson/LICENSE" "$new/cjson.license"
cp "$libyaml"/src/*.[ch] "$new/libyaml/src"
cp "$libyaml/include/yaml.h" "$new/libyaml/include"
cp "$libyaml/License" "$new/libyaml.license"
printf '#define YAML_VERSION_%s\n' 'MAJOR 0' 'MINOR 2' 'PATCH 5' 'STRING "0.2.5"' >"$new/libyaml/src/config.h"

# Unchanged sources keep their times, so that make compiles nothing again.
! diff -r "$new" "$folder" >/dev/null || exit 0
rm -rf "$folder/cjson" "$folder/libyaml"
cp -R "$new"/* "$folder"
