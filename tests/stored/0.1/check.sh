# The library and the server open the data folders of release 0.1. ../check.sh sources this file.
. tests/support/wait.sh
server=
trap '[ -z "$server" ] || kill "$server"; rm -rf "$tmp"' EXIT

fail()
{
    echo "$*"
    exit 1
}

unpack()
{
    rm -rf "$tmp/data"
    mkdir "$tmp/data" || exit 1
    tar -C "$tmp/data" -xzf "$data/written.tar.gz" || exit 1
}

# read.c prints the settings and events of a data folder, and runs the events.
build "${CC:-cc} -std=c11" read.c -llambdainvoke-sqlite
unpack
for folder in stopped killed; do
    timeout 60 "$tmp/reader" "$tmp/data/$folder" >"$tmp/printed" || fail "read.c fails on the folder $folder: $(cat "$tmp/printed")"
    sort "$data/$folder.out" >"$tmp/wanted"
    sort "$tmp/printed" | diff "$tmp/wanted" - || fail "read.c does not print $folder.out"
done

need_server
unpack
"$BUILD/lambdainvoked" --listen 127.0.0.1:0 --port-file "$tmp/port" --clock virtual --admin --data "$tmp/data/killed" \
    --handlers "$BUILD/examples/handlers.so" --handlers "$BUILD/examples/demo.so" >"$tmp/log" 2>&1 &
server=$!
wait_for_port_file "$tmp/port" "$server"
[ -s "$tmp/port" ] || fail "lambdainvoked does not start: $(cat "$tmp/log")"
while IFS='	' read -r path wanted; do
    response=$(curl -s "http://$(cat "$tmp/port")/$path")
    case $response in *"$wanted"*) ;; *) fail "the response to $path lacks $wanted: $response" ;; esac
done <"$data/answers.tsv"
kill "$server"
wait "$server"
server=
echo 'the folders of a stopped and of a killed process of 0.1 open, and their events run'
