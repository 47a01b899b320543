/* references.c - allocation and reference counts of runtimes, which the engine, the server and open requests all
 * hold. */
#include "api/runtime/extension.h"

li_runtime *lii_runtime_new(li_runtimes *runtimes)
{
    li_runtime *runtime = lii_calloc(&lii_malloc_allocator, 1, sizeof *runtime);

    if (!runtime)
        return NULL;
    runtime->runtimes = runtimes;
    atomic_init(&runtime->refs, 1);
    lii_buf_init(&runtime->log, &lii_malloc_allocator);
    atomic_fetch_add(&runtimes->refs, 1);
    return runtime;
}

void li_runtime_retain(li_runtime *runtime)
{
    atomic_fetch_add_explicit(&runtime->refs, 1, memory_order_relaxed);
}

void li_runtime_release(li_runtime *runtime)
{
    /* release pairs with the acquire of the last one */
    if (!runtime || atomic_fetch_sub_explicit(&runtime->refs, 1, memory_order_acq_rel) != 1)
        return;
    lii_extensions_free(runtime->extensions);
    li_runtime_release(runtime->host);
    lii_free(&lii_malloc_allocator, runtime->shared);
    lii_buf_fini(&runtime->log);
    lii_free(&lii_malloc_allocator, runtime->function);
    lii_runtimes_release(runtime->runtimes);
    lii_free(&lii_malloc_allocator, runtime);
}

void lii_runtimes_release(li_runtimes *runtimes)
{
    if (atomic_fetch_sub_explicit(&runtimes->refs, 1, memory_order_acq_rel) != 1)
        return;
    pthread_mutex_destroy(&runtimes->lock);
    lii_free(&lii_malloc_allocator, runtimes);
}
