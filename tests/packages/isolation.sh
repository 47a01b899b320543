# No test reaches AWS or has the developer's identity: the table of isolation/cases.py, with a probe in each language. LANGUAGES chooses some.
[ -z "${SAN:-}" ] || { echo 'packages are built without sanitizers'; exit 77; }
here=$PWD/tests/packages/isolation
python=${PYTHON:-python3}
languages=${LANGUAGES:-Python Node.js Go C C++}
lacks() { echo "$1 is missing: make all-deps"; exit 77; }
unshare -rnm ip link set lo up || { echo 'the mock of AWS needs namespaces, but unshare -rnm fails'; exit 77; }
"$python" -c 'import boto3' || lacks boto3
set -eu
build=$(cd "$BUILD" && pwd)
venv=$(cd "$VENV" && pwd)
prefix=$(cd "$BUILD/guides/prefix" && pwd -P)
export PKG_CONFIG_PATH="$prefix/lib/pkgconfig" LD_LIBRARY_PATH="$prefix/lib" GOPROXY=off GOFLAGS=-buildvcs=false
export PYTHONPATH="$build/guides/python" NODE_PATH="$venv/node/node_modules" PYTHONDONTWRITEBYTECODE=1
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
library=$(pkg-config --cflags --libs lambdainvoke)

# shellcheck disable=SC2086  # lists
for language in $languages; do
    case $language in
    Python) [ -d "$PYTHONPATH/lambdainvoke" ] || lacks 'the Python package' ;;
    Node.js)
        [ -n "$CAN_BUILD_NODE" ] && [ -d "$NODE_PATH/@aws-sdk/client-sqs" ] || lacks 'the Node.js package or its SDK'
        mkdir -p "$tmp/node/node_modules/lambdainvoke"
        tar -xzf "$BUILD/lambdainvoke-$VERSION.tgz" -C "$tmp/node/node_modules/lambdainvoke" --strip-components=1
        cp "$here/probe.js" "$tmp/node" ;;
    Go)
        go -C "$here/go" list -deps -test >/dev/null 2>&1 || lacks 'Go, or one of its SDKs,'
        go -C "$here/go" test -c -o "$tmp/probe-go" ;;
    C) ${CC:-cc} -Wall -Wextra -Werror -pthread "$here/probe.c" -o "$tmp/probe-c" $library ;;
    C++)
        sdk=$venv/aws-sdk-cpp
        [ -d "$sdk/include/aws/sqs" ] || lacks 'the AWS SDK for C++'
        ${CXX:-c++} -std=c++17 -Wall -Wextra -Werror -pthread -isystem "$sdk/include" "$here/sdk_probe.cc" -o "$tmp/probe-cc" $library \
            -L"$sdk/lib" -Wl,-rpath,"$sdk/lib" -laws-cpp-sdk-sqs -laws-cpp-sdk-core -laws-crt-cpp ;;
    esac
done
# shellcheck disable=SC2086  # a list
unshare -rnm sh -c 'ip link set lo up && exec "$@"' sh "$python" "$here/cases.py" "$tmp" $languages
