# The programs, symbols, data folders, server and Python binding of release 0.1 work with today's libraries.
. "$(dirname "$0")/../support/wait.sh"
release=0.1
. "$(dirname "$0")/tools/release.sh"

unpack()
{
    rm -rf "$tmp/data"
    mkdir "$tmp/data" && gzip -dc "$frozen/data/written.tar.gz" | tar -x -C "$tmp/data"
}

# read.c prints the settings and events of a data folder, and runs the events.
data() # rebuilt or linked
{
    can_build "$frozen/data/read.c" || { note 'left-out the data folders'; return; }
    compile "$1" read "$frozen/data/read.c" && unpack || { note 'bad read.c or its data'; return; }
    for folder in stopped killed; do
        if prints sort "$frozen/data/$folder.out" "$cache/$1/read" "$tmp/data/$folder"; then note "ok folder $folder"
        else note "bad folder $folder ($1)"; fi
    done
}

ask() # a server: it has the settings of the data folder
{
    unpack
    rm -f "$tmp/port"
    "$1" --listen 127.0.0.1:0 --port-file "$tmp/port" --clock virtual --admin --data "$tmp/data/killed" \
        --handlers "$cache/linked/handlers.so" --handlers "$cache/linked/demo.so" >"$tmp/log" 2>&1 &
    server=$!
    wait_for_port_file "$tmp/port" "$server"
    [ -s "$tmp/port" ] || { cat "$tmp/log"; note "bad $1 does not start"; return; }
    while IFS='	' read -r path answer; do
        if curl -s "http://$(cat "$tmp/port")/$path" >"$tmp/answer" && grep -qF -e "$answer" "$tmp/answer"; then note "ok $path"
        else cat "$tmp/answer"; echo; note "bad $1 answers $path without $answer"; fi
    done <"$frozen/data/answers.tsv"
    kill "$server" && wait "$server"
    server=
}

# The server of 0.1, and today's with the modules of 0.1.
servers()
{
    command -v curl >/dev/null && can_build "$source"/examples/*/*.[ch] || { note 'left-out the servers'; return; }
    compile linked lambdainvoked "$source"/examples/host/*.c '-DHOST_PARTS=li_part_sqlite(),' &&
        compile linked handlers.so "$source"/examples/handlers/*.c -shared -fPIC &&
        compile linked demo.so "$source"/examples/demo/*.c -shared -fPIC ||
        { note 'bad the server of 0.1 does not compile'; return; }
    ask "$cache/linked/lambdainvoked"
    ask "$BUILD/lambdainvoked"
}

binding()
{
    python=${PYTHON:-python3}
    command -v "$python" >/dev/null || { note 'left-out python'; return; }
    # A Python of glibc cannot load a library that musl-gcc has built.
    case ${CC:-} in musl-gcc*) note 'left-out python'; return ;; esac
    export LAMBDAINVOKE_LIBRARY="$BUILD/liblambdainvoke.so" PYTHONPATH="$source/examples/python"
    if [ "$("$python" -m six_lines)" = 'hello world' ] && "$python" -c '
import test_retry
for name, test in vars(test_retry).items():
    if name.startswith("test_"): test()'; then note 'ok python'; else note 'bad python'; fi
}

data rebuilt
[ -n "${SAN:-}" ] || { layout; symbols; programs rebuilt; programs linked; data linked; servers; binding; }
report
