/* bench_single.c - the one source file at -O2 beside the library as it is installed: a call by handle, and an event
 * from its acceptance to its end. The one is compiled into this program, the other is loaded; both are called through
 * pointers. */
#include <dlfcn.h>
#include <lambdainvoke/lambdainvoke.h>
#include <string.h>

#include "bench.h"

typedef struct world {
    li_engine *engine;
    li_clock *clock;
    li_function *function;
    li_invoke_result result;
    li_status (*invoke)(li_function *, const char *, size_t, const li_invoke_options *, li_invoke_result *, li_error *);
    li_status (*submit)(li_engine *, const char *, size_t, const char *, size_t, const li_invoke_options *,
                        li_event_accepted, void *, li_error *);
    li_status (*advance)(li_clock *, uint64_t, uint64_t *);
} world;

static const char payload[] = "{\"order\":123456}";

static int32_t handler(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation;
    (void)environment;
    (void)user;
    return LI_DONE;
}

static void *named(void *library, const char *name)
{
    void *found = library ? dlsym(library, name) : NULL;

    if (found == NULL) {
        fprintf(stderr, "bench_single: %s\n", dlerror());
        exit(1);
    }
    return found;
}

/* POSIX lets a pointer to data be one to a function; ISO C has no cast for it. */
#define TAKE(function, library, name) do { void *found = named(library, name); memcpy(&(function), &found, sizeof found); } while (0)

static void make(world *w, const char *folder, const char *file)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_invoke_result result = LI_INVOKE_RESULT_INIT;
    li_status (*clock_new)(const li_allocator *, const li_clock_virtual_options *, li_clock **);
    li_status (*engine_new)(li_engine **, const li_engine_options *, li_error *);
    li_status (*function_register)(li_engine *, const li_function_spec *, li_function **, li_error *);
    char path[4096];
    void *library;

    snprintf(path, sizeof path, "%s/%s", folder ? folder : "", file);
    library = dlopen(folder ? path : NULL, RTLD_NOW | RTLD_LOCAL);
    TAKE(clock_new, library, "li_clock_virtual_new");
    TAKE(engine_new, library, "li_engine_new");
    TAKE(function_register, library, "li_function_register");
    TAKE(w->invoke, library, "li_function_invoke");
    TAKE(w->submit, library, "li_event_submit");
    TAKE(w->advance, library, "li_clock_advance");
    spec.name.ptr = "orders";
    spec.name.len = 6;
    spec.handler = handler;
    w->result = result;
    if (clock_new(NULL, NULL, &w->clock) != LI_OK ||
        (options.clock = w->clock, engine_new(&w->engine, &options, NULL)) != LI_OK ||
        function_register(w->engine, &spec, &w->function, NULL) != LI_OK)
        exit(1);
}

static void calls(void *arg, size_t n)
{
    world *w = arg;

    while (n-- > 0)
        if (w->invoke(w->function, payload, sizeof payload - 1, NULL, &w->result, NULL) != LI_OK)
            exit(1);
}

static void events(void *arg, size_t n)
{
    world *w = arg;
    size_t i;

    for (; n > 0; n -= 64) {
        for (i = 0; i < 64; i++)
            if (w->submit(w->engine, "orders", 6, payload, sizeof payload - 1, NULL, NULL, NULL, NULL) != LI_OK)
                exit(1);
        w->advance(w->clock, 0, NULL);
    }
}

int main(int argc, char **argv)
{
    const char *end = strrchr(argv[0], '/');
    char folder[2048];
    world installed, single;
    int rounds;

    (void)argc;
    snprintf(folder, sizeof folder, "%.*s", end ? (int)(end - argv[0]) : 1, end ? argv[0] : ".");
    make(&installed, folder, "../liblambdainvoke.so");
    make(&single, NULL, "");
    {
        bench_case cases[] = { { "installed library", calls, &installed, 200000, BENCH_CPU, { 0 }, NULL },
                               { "one file", calls, &single, 200000, BENCH_CPU, { 0 }, NULL },
                               { "installed library", events, &installed, 64000, BENCH_CPU, { 0 }, NULL },
                               { "one file", events, &single, 64000, BENCH_CPU, { 0 }, NULL } };

        rounds = bench_run(cases, 4);
        bench_compare_row("SF", "single file at -O2: a call by handle", &cases[1], &cases[0], rounds, 1.0);
        bench_compare_row("SF", "single file at -O2: an event", &cases[3], &cases[2], rounds, 1.0);
    }
    return 0;
}
