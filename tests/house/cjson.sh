#!/bin/sh
# cjson.sh - the library adds members to cJSON documents only through lib/json/document.h, where a failed allocation
# cannot be ignored. It also installs no allocation hooks, because they are global and belong to the application.
cd "$(dirname "$0")/../.." || exit 1

calls=$(grep -rnE --include='*.[ch]' 'cJSON_((Add|Replace|Insert)[A-Za-z]*|SetValuestring|InitHooks) *\(' lib |
    grep -v '^lib/json/document\.h:.*cJSON_\(Add\|Replace\)')
if [ -n "$calls" ]; then
    echo "$calls"
    echo 'Use the lii_doc_ functions of lib/json/document.h instead of these calls.'
    exit 1
fi
echo 'all members are added through json/document.h'
