#!/bin/sh
# needs.sh build|test|lint|all|node|release|platforms|brokers|kafka|crates|vscode|site - install what `make`, `make check`, the linters,
# every other test, `make node`, `make release`, the cross builds, `make check-brokers` or `make check-kafka-logins` need. Debian's packages are
# installed as root or through sudo; without either, or without apt, the script prints the command. Anything that is already there is left alone.
# `needs.sh wheel-tests` only prints the packages that a wheel's tests need.
#
# `all` also fetches what Debian does not have: Python and Node packages and the servers of conda-forge (if micromamba
# is installed) into $VENV, and Go modules into $GODIR.
set -eu
cd "$(dirname "$0")/.."

# the Debian package, and how to see that it is not needed
build_needs='
build-essential     command -v cc
build-essential     command -v c++
pkg-config          command -v pkg-config
libcjson-dev        pkg-config --exists libcjson
libmicrohttpd-dev   pkg-config --exists libmicrohttpd
nettle-dev          pkg-config --exists nettle
libminizip-dev      pkg-config --exists minizip
libsqlite3-dev      pkg-config --exists sqlite3
libyaml-dev         pkg-config --exists yaml-0.1
libwslay-dev        cc -E -include wslay/wslay.h -x c /dev/null
libcurl4-openssl-dev  pkg-config --exists libcurl
libpq-dev           pkg-config --exists libpq
librdkafka-dev      pkg-config --exists rdkafka
librabbitmq-dev     pkg-config --exists librabbitmq
libqpid-proton11-dev  pkg-config --exists libqpid-proton
libmongoc-dev       pkg-config --exists mongoc2 || pkg-config --exists libmongoc-1.0
python3             command -v python3
curl                command -v curl
'
# Without apt, the build goes on if one of these is missing. It leaves out the feature in the second column.
optional='
nettle-dev          uploaded code and WebSocket APIs
libminizip-dev      uploaded code
libsqlite3-dev      storage in SQLite
libyaml-dev         templates in YAML
libwslay-dev        WebSocket APIs
libcurl4-openssl-dev  the connectors for AWS, and the commands that talk to a server
libpq-dev           storage in PostgreSQL
librdkafka-dev      the connector for Kafka
librabbitmq-dev     the connector for RabbitMQ
libqpid-proton11-dev  the connector for ActiveMQ
libmongoc-dev       the connector for DocumentDB and MongoDB
python3             the command `lambdainvoke dev`
curl                the example requests
'
# The names of required packages for dnf, apk and pacman. They have not been tested on those systems.
other_names='
build-essential     gcc-c++              build-base         base-devel
pkg-config          pkgconf-pkg-config   pkgconf            pkgconf
libcjson-dev        cjson-devel          cjson-dev          cjson
libmicrohttpd-dev   libmicrohttpd-devel  libmicrohttpd-dev  libmicrohttpd
check               check-devel          check-dev          check
liblmdb-dev         lmdb-devel           lmdb-dev           lmdb
tzdata              tzdata               tzdata             tzdata
openssl             openssl              openssl            openssl
python3             python3              python3            python
python3-venv        python3              python3            python
'
test_needs='
check               pkg-config --exists check
liblmdb-dev         pkg-config --exists lmdb
tzdata              test -f /usr/share/zoneinfo/Europe/Berlin
openssl             command -v openssl
python3             command -v python3
'
lint_needs='
mandoc              command -v mandoc
groff               command -v groff
clang               command -v clang
clang-tidy          command -v clang-tidy
golang-go           command -v go
npm                 command -v npm
python3-venv        python3 -c "import ensurepip"
libuv1-dev          pkg-config --exists libuv
libssl-dev          pkg-config --exists libcrypto
libglib2.0-dev      pkg-config --exists glib-2.0
libgtest-dev        pkg-config --exists gtest
'
site_needs='
doxygen             command -v doxygen
mandoc              command -v mandoc
python3-venv        python3 -c "import ensurepip"
'
zensical=zensical==0.1.6
prettier=prettier@3.10.3
node_linters='eslint@10.17.0 typescript@7.1.2 @types/node@26.6.12'
clang_runtime=$(clang --version 2>/dev/null | sed -n 's/.*clang version \([0-9]*\).*/libclang-rt-\1-dev/p')
all_needs="
iproute2            command -v ip
bubblewrap          command -v bwrap
postgresql          ls /usr/lib/postgresql/*/bin/postgres
pgbouncer           test -x /usr/sbin/pgbouncer
awscli              /usr/bin/aws --version
catch2              pkg-config --exists catch2
libcmocka-dev       pkg-config --exists cmocka
sqlite3             command -v sqlite3
cmake               command -v cmake
valgrind            command -v valgrind
musl-tools          command -v musl-gcc
${clang_runtime:-libclang-rt-14-dev}  clang -fsanitize=fuzzer -x c -c -o /dev/null /dev/null && ls \$(clang -print-resource-dir)/lib/*/*fuzzer*
libjna-java         test -f /usr/share/java/jna.jar
doxygen             command -v doxygen
wrk                 command -v wrk
redis-tools         command -v redis-check-rdb
chromium            command -v chromium
autoconf            command -v autoconf
automake            command -v automake
libtool             command -v libtoolize
meson               command -v meson
debhelper           command -v dh
chrpath             command -v chrpath
lintian             command -v lintian
"
python_needs='boto3==1.45.7 pytest==9.2.0 aws-lambda-powertools[parser]==3.37.0 croniter==7.0.0
clang-format==23.1.5 ruff==0.17.7 mypy==2.4.1 awslambdaric==4.2.2 setuptools==84.2.1 cffi==2.1.1 build==1.6.1 abi3audit==0.0.26
auditwheel==6.8.2 aws-durable-execution-sdk-python==3.0.1
aws-durable-execution-sdk-python-testing==1.4.0 pyyaml==6.0.3 websockets==17.4 moto[dynamodb,s3]==5.2.7
time-machine==3.6.0 greenlet==3.5.6 freezegun==1.5.5 mangum==0.22.0 pytest-xdist==3.9.0 pytest-cov==7.1.0 flask==3.1.3 flask-cors==6.0.5
attrs==26.1.0 gunicorn==27.0.1'
release_needs='
gcc-mingw-w64-x86-64-posix  command -v x86_64-w64-mingw32-gcc-posix
patchelf            command -v patchelf
npm                 command -v npm
python3-venv        python3 -c "import ensurepip"
'
platform_needs='
qemu-user           command -v qemu-aarch64
musl-tools          command -v musl-gcc
gcc-aarch64-linux-gnu  command -v aarch64-linux-gnu-gcc
libc6-dev-arm64-cross  test -f /usr/aarch64-linux-gnu/include/stdio.h
gcc-s390x-linux-gnu    command -v s390x-linux-gnu-gcc
libc6-dev-s390x-cross  test -f /usr/s390x-linux-gnu/include/stdio.h
gcc-i686-linux-gnu     command -v i686-linux-gnu-gcc
libc6-dev-i386-cross   test -f /usr/i686-linux-gnu/include/stdio.h
wine                command -v wine
wine64              test -x /usr/lib/wine/wine64
clang               command -v clang
cmake               command -v cmake
ninja-build         command -v ninja
buildah             command -v buildah
mmdebstrap          command -v mmdebstrap
debootstrap         test -x /usr/sbin/debootstrap
iproute2            command -v ip
'
broker_needs='
default-jdk-headless  command -v javac
iproute2            command -v ip
maven               command -v mvn
npm                 command -v npm
openssl             command -v openssl
python3-pika        /usr/bin/python3 -c "import pika"
python3-pymongo     /usr/bin/python3 -c "import pymongo"
python3-qpid-proton  /usr/bin/python3 -c "import proton"
python3-venv        python3 -c "import ensurepip"
'
kafka_server="org.apache.kafka:kafka_2.13:${LI_KAFKA_VERSION:-3.9.1} org.slf4j:slf4j-simple:1.7.36"
activemq_server='org.apache.activemq:activemq-broker:6.3.3 org.apache.activemq:activemq-kahadb-store:6.3.3
org.apache.activemq:activemq-amqp:6.3.3 org.slf4j:slf4j-simple:2.0.17'
rabbitmq_server='rabbitmq-server erlang-base erlang-asn1 erlang-crypto erlang-eldap erlang-inets erlang-mnesia erlang-os-mon erlang-parsetools
erlang-public-key erlang-runtime-tools erlang-ssl erlang-syntax-tools erlang-tools erlang-xmerl'
newer_rabbitmq=rabbitmq-server=4.2.5
newer_librdkafka=librdkafka=2.14.1
kinesis_server=kinesis-local@0.6.2
zig=ziglang==0.17.1
oldest_glibc=sysroot_linux-64=2.34 # as SERVER_GLIBC
actionlint=actionlint=1.7.12
arm64_libraries='check libsubunit-dev libsubunit0 libcjson-dev libcjson1 libsqlite3-dev libsqlite3-0 nettle-dev libnettle8 libminizip-dev libminizip1
zlib1g-dev zlib1g libyaml-dev libyaml-0-2'
durable_requirements=aws-durable-execution-conformance-tests==1.0.0 # wants Python 3.14 to install, and runs without that
aws_server=ministack==1.5.33
async_sdk=aioboto3==15.5.0 # needs an older botocore than the other tests
http_clients='aiohttp==3.13.3 aioresponses==0.7.9 httpx==0.29.0 requests-mock==1.12.1 respx==0.23.1' # aioresponses fails with aiohttp 3.14
libraries='fastapi==0.169.1 httpx==0.29.0 jsonschema==4.26.0 marshmallow==4.4.0 opentelemetry-sdk==1.46.2 peewee==4.5.5 prometheus-client==0.27.0
psycopg[binary]==3.3.11 psycopg2-binary==2.9.13 pydantic-settings==2.16.4 pynamodb==6.1.0 sqlmodel==0.0.53 structlog==26.1.0 tenacity==9.2.1' # that handlers use
cpp_runtime=aws-lambda-ric@3.3.0 # AWS's package that contains the source of aws-lambda-cpp 0.2.8
cpp_sdk=aws-sdk-cpp=1.11.833 # 150 MB
debugpy=debugpy==1.8.23
delve=delve=1.26.0
code_server=code-server=4.114.0 # VS Code 1.114
chalice=chalice==1.34.0
xray='aws-xray-sdk==2.16.0 wrapt==2.5.2'
node_sdks='aws-sdk@2.1693.0 aws-xray-sdk-core@3.12.0'
node_early='@aws-sdk/client-s3@3.54.0 @aws-sdk/client-kinesis@3.53.0 @aws-sdk/s3-request-presigner@3.54.0 @aws-sdk/s3-presigned-post@3.54.0'
old_boto3=boto3==1.20.54 # like those, it ignores AWS_ENDPOINT_URL
toolkit='@aws-sdk/client-sts@3.693.0 @aws-sdk/client-cloudwatch-logs@3.682.0 @aws-sdk/client-lambda@3.975.0 adm-zip@0.5.10' # as in the AWS Toolkit for VS Code
sam_cli=aws-sam-cli==1.170.0 # 340 MB, a minute
s3_server=minio-server=2025.01.20.14.49.07
mongo_server=mongodb=8.0.23 # 130 MB, half a minute
tofu=opentofu=1.11.5
terraform_provider=terraform-provider-aws=6.46.0 # 1.3 GB unpacked, 15 seconds
frameworks='aws-cdk@2.1149.0 aws-cdk-lib@2.278.0 constructs@10.8.1 serverless@3.40.0' # 280 MB, 30 CPU seconds
serverless_plugins='serverless-esbuild@1.57.2 esbuild@0.28.2'
node_needs="@aws-sdk/client-lambda@3.1184.0 @aws-sdk/client-sqs@3.1193.0 @aws-sdk/client-sns@3.1183.0 puppeteer-core@24.8.2
typescript@7.1.2 @types/node@26.6.12 $kinesis_server
@aws/durable-execution-sdk-js@2.6.0 vitest@3.2.7 jest@30.5.2 esbuild@0.28.2 @middy/core@6.4.5 @types/aws-lambda@8.10.165 aws-sdk-client-mock@4.1.0
@aws-sdk/client-dynamodb@3.1189.0 @aws-sdk/client-eventbridge@3.1178.0 @aws-sdk/client-kinesis@3.1186.0 @aws-sdk/client-s3@3.1194.0
@middy/util@6.4.5 @aws-sdk/client-secrets-manager@3.1189.0 @aws-lambda-powertools/parameters@2.35.0 @aws-lambda-powertools/metrics@2.35.0 dynalite@4.0.0 nock@14.0.9
@aws-sdk/lib-dynamodb@3.1186.0 @aws-lambda-powertools/idempotency@2.35.0 @aws-sdk/s3-request-presigner@3.1184.0 @aws-sdk/s3-presigned-post@3.1184.0
@aws-sdk/util-dynamodb@3.996.10"
node_libraries='@aws-lambda-powertools/logger@2.35.0 @opentelemetry/api@1.9.1 @opentelemetry/sdk-trace-node@2.12.2 ajv@8.21.0 axios@1.23.0 dayjs@1.11.23
dotenv@18.0.10 drizzle-orm@0.45.4 express@5.3.0 graphql@16.15.0 ioredis@6.2.0 joi@18.3.2 jsonwebtoken@9.0.3 knex@3.3.0 lodash@4.18.1
mongoose@9.13.7 msw@2.15.0 mysql2@3.27.0 pg@8.23.1 pino@10.4.0 prom-client@15.1.3 sequelize@6.37.8 serverless-http@4.0.0
@middy/util@7.9.2 typeorm@1.1.4 uuid@14.0.3 winston@3.19.0 zod@4.6.7' # that handlers use
go_module=github.com/aws/aws-lambda-go go_version=v1.55.1
go_sdk='github.com/aws/aws-sdk-go-v2/service/lambda@v1.118.0 github.com/aws/aws-sdk-go-v2/credentials@v1.22.2'

row() # a table, a package: prints the rest of its line
{
    printf '%s\n' "$1" | sed -n "s/^$2  *//p"
}

without_apt() # the missing packages: says what is left out, and fails if one of them is required
{
    if command -v dnf >/dev/null; then install='dnf install' column=1
    elif command -v apk >/dev/null; then install='apk add' column=2
    elif command -v pacman >/dev/null; then install='pacman -S' column=3
    else install=; fi
    known='' unknown=''
    for package in $1; do
        feature=$(row "$optional" "$package")
        names=$(row "$other_names" "$package" | tr -s ' ')
        if [ -n "$feature" ]; then echo "left out: $feature (Debian calls the missing package $package)"
        elif [ -n "$install" ] && [ -n "$names" ]; then known="$known $(echo "$names" | cut -d ' ' -f $column)"
        else unknown="$unknown $package"; fi
    done
    [ -z "$known" ] || echo "please run as root: $install$known" >&2
    [ -z "$unknown" ] || echo "please install what Debian calls:$unknown" >&2
    [ -z "$known$unknown" ] || exit 1
}

packages() # a list as above
{
    missing=$(printf '%s\n' "$1" | while read -r package probe; do
        [ -z "$package" ] || sh -c "$probe" >/dev/null 2>&1 </dev/null || echo "$package"
    done | sort -u | tr '\n' ' ')
    [ -n "$missing" ] || return 0
    command -v apt-get >/dev/null || { without_apt "$missing"; return; }
    install="apt-get install -y --no-install-recommends $missing"
    if [ "$(id -u)" = 0 ]; then as=
    elif sudo -n true 2>/dev/null || { [ -t 0 ] && command -v sudo >/dev/null; }; then as=sudo
    else echo "please run as root: $install" >&2; exit 1; fi
    echo "installing: $missing"
    $as apt-get update -q
    # shellcheck disable=SC2086  # a command and its arguments
    $as env DEBIAN_FRONTEND=noninteractive $install
}

python_pins() # names, separated by |: prints those entries of python_needs
{
    printf '%s\n' "$python_needs" | tr ' ' '\n' | grep -E "^($1)[=[]"
}

wheel_tests()
{
    python_pins 'boto3|pytest|pytest-cov|pytest-xdist|aws-lambda-powertools|cffi|moto|time-machine|greenlet|freezegun|mangum|pyyaml|attrs|aws-durable-execution-sdk-python'
}

python_packages()
{
    [ -x "$VENV/bin/pip" ] || "${PYTHON:-python3}" -m venv "$VENV"
    there=$("$VENV/bin/pip" freeze --all --disable-pip-version-check | tr _ -)
    missing=
    for pin in $python_needs; do
        printf '%s\n' "$there" | grep -qixF "$(printf '%s' "$pin" | sed 's/\[.*\]//')" || missing="$missing $pin"
    done
    [ -n "$missing" ] || return 0
    echo "adding to $VENV:$missing"
    # shellcheck disable=SC2086  # a list
    "$VENV/bin/pip" install -q --disable-pip-version-check $missing
}

durable_package() # AWS's requirements of durable functions: a test is skipped without them
{
    [ ! -d "$VENV/durable" ] || return 0
    echo "adding to $VENV: $durable_requirements"
    wheel=$(mktemp -d)
    if "$VENV/bin/pip" download -q --disable-pip-version-check --no-deps --python-version 3.14 --only-binary=:all: -d "$wheel" "$durable_requirements"; then
        "$VENV/bin/python" -m zipfile -e "$wheel"/*.whl "$VENV/durable"
    fi
    rm -rf "$wheel"
}

python_program() # command, package: in an environment of its own, since it wants other versions; tests are skipped without it
{
    [ ! -x "$VENV/$1/bin/$1" ] || return 0
    echo "adding to $VENV: $2"
    "${PYTHON:-python3}" -m venv "$VENV/$1" && "$VENV/$1/bin/pip" install -q --disable-pip-version-check "$2" ||
        { rm -rf "${VENV:?}/$1"; echo "left out: $2"; }
}

conda_program() # folder, command (or a directory that the package has), package of conda-forge: tests are skipped without it
{
    ! command -v "$2" >/dev/null && [ ! -x "$VENV/$1/bin/$2" ] && [ ! -d "$VENV/$1/$2" ] && command -v micromamba >/dev/null || return 0
    echo "adding to $VENV: $3"
    micromamba create -q -y -p "$VENV/$1" -c conda-forge "$3" || echo "left out: $3"
}

node_packages() # folder, packages …: tests are skipped without them
{
    command -v npm >/dev/null || return 0
    prefix=$VENV/$1 missing=
    shift
    for pin in "$@"; do
        grep -qs "\"version\" *: \"${pin##*@}\"" "$prefix/node_modules/${pin%@*}/package.json" || missing="$missing $pin"
    done
    [ -n "$missing" ] || return 0
    echo "adding to $VENV:$missing"
    mkdir -p "$prefix"
    # shellcheck disable=SC2086  # a list
    npm install --silent --no-audit --no-fund --prefix "$prefix" $missing || echo "left out:$missing"
}

maven_packages() # folder, a list of GROUP:ARTIFACT:VERSION: their jars and those of their dependencies; tests are skipped without them
{
    to=$VENV/$1
    case $to in /*) ;; *) to=$PWD/$to ;; esac        # Maven resolves a relative path from the folder of pom.xml
    [ "$(cat "$to/pins" 2>/dev/null)" != "$2" ] || return 0
    echo "adding to $VENV: $1"
    rm -rf "$to"
    mkdir -p "$to"
    {
        echo '<project><modelVersion>4.0.0</modelVersion><groupId>lambdainvoke</groupId><artifactId>jars</artifactId><version>0</version>'
        echo '<dependencies>'
        for pin in $2; do
            echo "$pin" | sed -E 's|(.*):(.*):(.*)|<dependency><groupId>\1</groupId><artifactId>\2</artifactId><version>\3</version></dependency>|'
        done
        echo '</dependencies></project>'
    } >"$to/pom.xml"
    mvn -q -B -f "$to/pom.xml" dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$to" && echo "$2" >"$to/pins" ||
        { rm -rf "$to"; echo "left out: $1"; }
}

launcher_cache() # what `lambdainvoke dev` installs, with its own code; tests have their own Serverless Framework
{
    XDG_CACHE_HOME=$(cd "$VENV" && pwd -P)/cache PYTHONPATH=lib/launcher PIP_QUIET=1 npm_config_loglevel=error "${PYTHON:-python3}" -B -c \
        'from lambdainvoke_dev.cache import *; Installer(has_consent=True).provide(MINISTACK, BOTO3, ESBUILD, SDK_2, SDK_3)'
}

unpack_rabbitmq() # into $VENV, because installing Debian's packages would enable two services that listen on every address
{
    to=$VENV/rabbitmq
    [ ! -d "$to" ] || return 0
    echo "adding to $VENV: RabbitMQ"
    # shellcheck disable=SC2016,SC2086  # erl expands $progdir; a list
    sh lib/packaging/debian-packages.sh "$(dpkg --print-architecture)" "$to.new" $rabbitmq_server &&
        sed -i 's|ROOTDIR=/usr/lib/erlang|ROOTDIR=${progdir%/bin}|' "$to.new/usr/lib/erlang/bin/erl" &&
        mv "$to.new" "$to" || { rm -rf "$to.new"; echo 'left out: RabbitMQ'; }
}

go_module_of() # folder, packages …: a module that can be built without a network from then on
{
    folder=$1
    shift
    [ ! -f "$folder/go.sum" ] || return 0
    echo "making $folder with $*"
    mkdir -p "$folder"
    (
        cd "$folder"
        go mod init check 2>/dev/null
        go get "$@" 2>/dev/null
        for package in "$@"; do go build "${package%@*}"; done
    )
}

go_packages()
{
    grep -qsF "$go_module $go_version" "$GODIR/go.mod" || rm -rf "$GODIR"
    go_module_of "$GODIR" "$go_module/events@$go_version" "$go_module/cfn@$go_version"
    # shellcheck disable=SC2086  # a list
    go_module_of "$GODIR/sdk" $go_sdk
    for module in examples/go examples/go/example tests/packages/isolation/go; do     # downloads what go.sum pins, and changes no file
        go -C $module mod tidy -diff >/dev/null 2>&1 || echo "left out: the Go modules of $module"
    done
}

compiled_functions() # in Java and Rust, with AWS's clients, and Apache Velocity: a test is skipped without them
{
    from=$PWD/tests/integration/runtimes/compiled to=$VENV/runtimes
    case $to in /*) ;; *) to=$PWD/$to ;; esac        # Maven's folders are the project's otherwise
    if [ ! -f "$to/java/Echo.class" ] && command -v mvn >/dev/null && command -v javac >/dev/null; then
        echo "adding to $VENV: a function in Java"
        mvn -q -B -f "$from/pom.xml" dependency:copy-dependencies -DoutputDirectory="$to/java/lib" &&
            javac -cp "$to/java/lib/*" -d "$to/java" "$from/Echo.java" || echo 'left out: a function in Java'
    fi
    if [ ! -d "${to%/*}/velocity" ] && command -v mvn >/dev/null; then
        echo "adding to $VENV: Apache Velocity"
        mvn -q -B -f "$from/../../gateway/apache_velocity/pom.xml" dependency:copy-dependencies -DoutputDirectory="${to%/*}/velocity" || echo 'left out: Apache Velocity'
    fi
    if [ ! -d "${to%/*}/maven" ] && command -v mvn >/dev/null; then
        echo "adding to $VENV: the plugins of \`mvn package\`"
        project=$(mktemp -d)
        cp "$from/pom.xml" "$project"
        mvn -q -B -f "$project" -Dmaven.repo.local="${to%/*}/maven" package -DskipTests || { rm -rf "${to%/*}/maven"; echo 'left out: the plugins of Maven'; }
        rm -rf "$project"
    fi
    if [ ! -d "$to/rust-crates" ] && command -v cargo >/dev/null; then
        echo "adding to $VENV: a function in Rust"
        { cargo build -q --locked --manifest-path "$from/Cargo.toml" --target-dir "$to/target" && mkdir -p "$to/rust" &&
            mv "$to/target/debug/bootstrap" "$to/rust" && mv "$to/target/debug/deps" "$to/rust-crates"; } || echo 'left out: a function in Rust'
        rm -rf "$to/target"
    fi
}

cpp_runtime_library() # aws-lambda-cpp without the package's patches, which change its API: a guide is skipped without it
{
    [ ! -d "$VENV/aws-lambda-cpp" ] || return 0
    echo "adding to $VENV: aws-lambda-cpp"
    work=$(mktemp -d)
    (
        cd "$work" && npm pack --silent "$cpp_runtime" && tar xzf ./*.tgz &&
            tar xzf package/deps/aws-lambda-cpp-*.tar.gz --strip-components=1 &&
            patch -R -p1 <package/deps/patches/aws-lambda-cpp-add-tenant-id.patch &&
            patch -R -p1 <package/deps/patches/aws-lambda-cpp-add-xray-response.patch &&
            sed 's/@[A-Za-z_]*@/0/g' src/version.cpp.in >src/version.cpp &&
            c++ -c -w -Iinclude src/runtime.cpp src/logging.cpp src/version.cpp &&
            mkdir -p out/lib && ar rcs out/lib/libaws-lambda-runtime.a ./*.o && mv include out
    ) >/dev/null && mv "$work/out" "$VENV/aws-lambda-cpp" || echo 'left out: aws-lambda-cpp'
    rm -rf "$work"
}

sysroot() # a Debian architecture, packages: unpacked into $VENV, so that the machine gets no second architecture
{
    architecture=$1
    shift
    [ ! -d "$VENV/sysroot/$architecture/usr" ] || return 0
    echo "adding to $VENV: libraries for $architecture"
    sh lib/packaging/debian-packages.sh "$architecture" "$VENV/sysroot/$architecture" "$@"
}

cross_python() # the headers of Python for each wheel; for Windows all of it
{
    command -v micromamba >/dev/null || { echo 'left out: the Python headers for `make wheels`, because micromamba is missing'; return 0; }
    for platform in linux-64 linux-aarch64 osx-64 osx-arm64 win-64; do
        to=$VENV/cross-python/$platform
        [ ! -d "$to/include" ] || continue
        echo "adding to $VENV: Python for $platform"
        if [ $platform = win-64 ]; then
            micromamba create -q -y --no-pyc -p "$to" --platform $platform -c conda-forge python=3.11
        else
            micromamba create -q -y --no-pyc --no-deps -p "$to" --platform $platform -c conda-forge python=3.11
            find "$to" -mindepth 1 -maxdepth 1 ! -name include -exec rm -rf {} +
        fi
    done
}

windows_packages() # what the tests need under Wine
{
    [ -d "$VENV/cross-python/win-64" ] || return 0
    to=$VENV/cross-python/win-64/packages    # a newer cryptography or pydantic needs a DLL that Wine 8 lacks
    [ ! -d "$to" ] || return 0
    # shellcheck disable=SC2046,SC2086  # lists
    "$VENV/bin/pip" install -q --disable-pip-version-check --no-compile --target "$to" --platform win_amd64 --python-version 3.11 --only-binary=:all: \
        colorama==0.4.6 tzdata==2025.2 cryptography==42.0.5 pydantic==2.6.4 $(wheel_tests)
}

real_extensions() # for `make check-extensions`: two Rust crates, which compile for two minutes, and the web frameworks behind one of them
{
    to=$VENV/crates
    [ -x "$to/observer" ] && return 0
    echo "adding to $VENV: the Lambda Web Adapter, an extension in Rust, FastAPI and Express"
    "${PYTHON:-python3}" -m venv "$to/python"
    "$to/python/bin/pip" install -q --disable-pip-version-check fastapi==0.168.5 uvicorn==0.58.0
    node_packages crates express@5.3.0
    cargo build -q --locked --manifest-path tests/integration/runtimes/crates/Cargo.toml --target-dir "$to/target"
    mv "$to/target/debug/lambda-adapter" "$to/target/debug/observer" "$to"
    rm -rf "$to/target"
}

debian_root() # a minimal Debian with Python, in which the server's wheel is tested
{
    [ ! -d "$VENV/debian-root" ] || return 0
    [ "$(id -u)" = 0 ] || { echo 'left out: a Debian root, because debootstrap needs root'; return 0; }
    echo "adding to $VENV: a Debian root"
    mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian' | head -n 1)
    /usr/sbin/debootstrap --variant=minbase --include=python3-venv bookworm "$VENV/debian-root.new" "$mirror" >/dev/null &&
        mv "$VENV/debian-root.new" "$VENV/debian-root" || echo "left out: a Debian root; see $VENV/debian-root.new/debootstrap/debootstrap.log"
}

webassembly_tools() # the compiler and the third-party sources of the npm package
{
    if [ ! -f "$VENV/third-party/libyaml.license" ] && [ -z "${CJSON_SOURCE:-}" ] && grep -qsx ID=debian /etc/os-release; then
        packages 'dpkg-dev  command -v dpkg-source'
    fi
    sh lib/packaging/third-party.sh "$VENV/third-party" || return
    if ! "$VENV/bin/python" -c 'import ziglang' 2>/dev/null && ! "$VENV/zig/bin/python" -c 'import ziglang' 2>/dev/null; then
        packages "python3-venv  python3 -c 'import ensurepip'"
        echo "adding to $VENV: $zig"
        "${PYTHON:-python3}" -m venv "$VENV/zig" && "$VENV/zig/bin/pip" install -q --disable-pip-version-check --no-compile "$zig" ||
            { rm -rf "${VENV:?}/zig"; return 1; }
    fi
}

python_folder() # a folder for PYTHONPATH, and pip's arguments: tests are skipped without it
{
    folder=$VENV/$1
    shift
    [ ! -d "$folder" ] || return 0
    "$VENV/bin/pip" install -q --disable-pip-version-check --no-warn-conflicts --target "$folder" "$@" || echo "left out: $*"
}

# Installs the most used tools that do not come from apt. Each installer uses one processor at most, so they run side by side.
# shellcheck disable=SC2086  # lists
common_tools()
{
    mkdir -p "$VENV"
    launcher_cache &
    {
        python_packages
        durable_package
        python_folder libraries $libraries
    } &
    python_job=$!
    {
        node_packages node $node_needs
        node_packages prettier "$prettier"
        node_packages eslint $node_linters
        cpp_runtime_library
    } &
    python_program ministack "$aws_server"
    maven_packages kafka "$kafka_server"
    unpack_rabbitmq
    conda_program mongodb mongod "$mongo_server"
    wait $python_job || { wait; exit 1; }
    wait
}

# shellcheck disable=SC2086  # lists
other_python_packages()
{
    { webassembly_tools || echo 'left out: the compiler of the npm package'; } &
    python_program sam "$sam_cli" &
    python_program chalice "$chalice"
    python_program zensical "$zensical"
    python_folder debugpy "$debugpy"
    python_folder aioboto3 "$async_sdk"
    python_folder http-clients $http_clients
    python_folder old-boto3 "$old_boto3"
    python_folder xray --no-deps $xray
    wait
}

# shellcheck disable=SC2086  # lists
other_node_packages()
{
    node_packages node-sdks $node_sdks
    node_packages node-early $node_early
    node_packages node-libraries $node_libraries
    node_packages toolkit $toolkit
    node_packages koffi koffi@3.5.0
    node_packages iam @cloud-copilot/iam-simulate@0.1.173
    node_packages serverless-plugins $serverless_plugins
    node_packages frameworks $frameworks
}

other_conda_programs()
{
    conda_program s3 minio "$s3_server"
    conda_program tofu tofu "$tofu"
    conda_program terraform-aws plugins "$terraform_provider"
    conda_program delve dlv "$delve"
    conda_program aws-sdk-cpp include/aws/sqs "$cpp_sdk"
}

case ${1:-} in
    node) : "${VENV:?}"; webassembly_tools ;;
    crates) : "${VENV:?}"; real_extensions ;;
    vscode) : "${VENV:?}"; conda_program code-server share/code-server "$code_server" ;;
    kafka) : "${VENV:?}"; maven_packages kafka "$kafka_server" ;;
    brokers) : "${VENV:?}"; packages "$build_needs$broker_needs"
        maven_packages kafka "$kafka_server"
        maven_packages activemq "$activemq_server"
        unpack_rabbitmq
        conda_program rabbitmq-newer lib/rabbitmq "$newer_rabbitmq"
        conda_program librdkafka-newer include/librdkafka "$newer_librdkafka"
        conda_program mongodb mongod "$mongo_server"
        python_program ministack "$aws_server"
        node_packages node "$kinesis_server" ;;
    site) : "${VENV:?}"; packages "$site_needs"; python_program zensical "$zensical" ;;
    wheel-tests) wheel_tests ;;
    release) : "${VENV:?}"
        command -v micromamba >/dev/null || { echo 'please install micromamba, which fetches the Python headers for the wheels' >&2; exit 1; }
        packages "$build_needs$release_needs"
        python_needs="$(python_pins 'setuptools|cffi') $zig"; python_packages
        webassembly_tools
        cross_python ;;
    platforms) : "${VENV:?}"; packages "$build_needs$test_needs$release_needs$platform_needs"
        python_needs="$python_needs $zig"; python_packages
        sh lib/packaging/third-party.sh "$VENV/third-party"
        # shellcheck disable=SC2086  # a list
        sysroot arm64 $arm64_libraries
        sysroot s390x libsqlite3-dev
        sysroot i386 libsqlite3-dev
        cross_python
        windows_packages
        [ -d "$VENV/node-windows" ] || ! command -v micromamba >/dev/null ||
            micromamba create -q -y --no-deps -p "$VENV/node-windows" --platform win-64 -c conda-forge nodejs=20
        debian_root
        conda_program glibc x86_64-conda-linux-gnu "$oldest_glibc"
        conda_program actionlint actionlint "$actionlint" ;;
    build) packages "$build_needs" ;;
    test) packages "$build_needs$test_needs" ;;
    lint) : "${VENV:?}"; packages "$build_needs$test_needs$lint_needs"; python_packages; node_packages prettier "$prettier"
        # shellcheck disable=SC2086  # a list
        node_packages eslint $node_linters ;;
    all) : "${VENV:?}" "${GODIR:?}"; packages "$build_needs$test_needs$lint_needs$all_needs$broker_needs"
        # common_tools must end first. Two Mavens must not share a repository, and npm would remove the link that readme-install.sh adds.
        common_tools
        other_python_packages &
        other_node_packages &
        compiled_functions &
        other_conda_programs
        sh .ci/readme-install.sh & # it uses micromamba too
        go_packages
        wait ;;
    *) sed -n '2,8s/^# //p' "$0" >&2; exit 2 ;;
esac
