#!/bin/sh
# unwind.sh - the stack can be unwound through the library, also when it is stripped: backtrace() in a handler reaches main, and
# pthread_cancel in a handler runs the C++ destructors of the caller.
command -v "${CXX:-c++}" >/dev/null || { echo 'no C++ compiler'; exit 77; }
[ -z "${SAN:-}" ] || { echo 'the library needs the runtime of the sanitizers'; exit 77; }
echo '#include <execinfo.h>' | "${CC:-cc}" -E - >/dev/null 2>&1 || { echo 'this C library has no backtrace()'; exit 77; }
tmp=$(mktemp -d) || exit 1
trap 'rm -rf "$tmp"' EXIT
strip -o "$tmp/liblambdainvoke.so.0" "$BUILD/liblambdainvoke.so" || exit 1
cat >"$tmp/unwind.cc" <<'END'
#include <lambdainvoke/lambdainvoke.hpp>

#include <cstdio>
#include <cstring>
#include <dlfcn.h>
#include <execinfo.h>
#include <pthread.h>
#include <unistd.h>

static std::string reaches_main(std::string_view)
{
    void *frames[100];
    Dl_info found;

    for (int n = backtrace(frames, 100); n-- > 0;)
        if (dladdr(frames[n], &found) && found.dli_sname && std::strcmp(found.dli_sname, "main") == 0)
            return "true";
    return "false";
}

static void *call_and_be_cancelled(void *engine)
{
    struct guard {
        ~guard() { std::printf("destructor"); }
    } guard;

    static_cast<lambdainvoke::engine *>(engine)->invoke("cancel");
    return nullptr;
}

int main()
{
    lambdainvoke::engine engine;
    pthread_t thread;
    void *result;

    engine.function("trace", reaches_main);
    engine.function("event", [](std::string_view) { std::printf("%s ", reaches_main("").c_str()); });
    engine.function("cancel", [](std::string_view) {
        pthread_cancel(pthread_self());
        pthread_testcancel();
    });
    std::printf("%s ", engine.invoke("trace").c_str());
    engine.send("event");
    engine.advance(std::chrono::seconds(1));
    if (pthread_create(&thread, nullptr, call_and_be_cancelled, &engine) != 0 || pthread_join(thread, &result) != 0)
        return 1;
    std::fflush(stdout);
    _exit(result != PTHREAD_CANCELED);   /* the cancelled invocation never ends, so the engine cannot be freed */
}
END
"${CXX:-c++}" -std=c++17 -Iinclude -rdynamic -pthread "$tmp/unwind.cc" -o "$tmp/unwind" "$tmp/liblambdainvoke.so.0" -ldl || exit 1
said=$(LD_LIBRARY_PATH=$tmp "$tmp/unwind") && [ "$said" = 'true true destructor' ] || { echo "the program printed: $said"; exit 1; }
echo 'a call and an event reach main, and a cancelled caller runs its destructors'
