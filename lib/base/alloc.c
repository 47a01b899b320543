/* alloc.c - malloc as a table of functions, and the checked forms that the library calls. */
#include "base/cold.h"
#include "base/alloc.h"

#include <stdlib.h>
#include <string.h>

#include "base/error.h"
#include "base/slice.h"

static void *plain_alloc(void *self, size_t size)
{
    (void)self;
    return malloc(size);
}

static void *plain_realloc(void *self, void *block, size_t size)
{
    (void)self;
    return realloc(block, size);
}

static void plain_free(void *self, void *block)
{
    (void)self;
    free(block);
}

static const li_allocator_ops plain_ops = {
    sizeof(li_allocator_ops), 1, 0, "malloc", plain_alloc, plain_realloc, plain_free
};

const li_allocator lii_malloc_allocator = { &plain_ops, NULL };

static const li_allocator_ops *ops_of(const li_allocator *allocator)
{
    return allocator && allocator->ops ? allocator->ops : &plain_ops;
}

static void *self_of(const li_allocator *allocator)
{
    return allocator ? allocator->self : NULL;
}

LII_COLD li_status lii_allocator_read(const li_allocator *given, li_allocator *out, li_error *err)
{
    const li_allocator_ops *ops = given ? given->ops : NULL;
    const char *missing;

    if (ops == NULL) {
        *out = lii_malloc_allocator;
        return LI_OK;
    }
    if (ops->size < offsetof(li_allocator_ops, free) + sizeof ops->free || ops->size > 4096)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_OPTIONS_SIZE, "li_allocator_ops",
                         "li_allocator_ops.size is %zu, but must be %zu", ops->size, sizeof *ops);
    missing = ops->alloc == NULL ? "alloc" : ops->realloc == NULL ? "realloc" : ops->free == NULL ? "free" : NULL;
    if (missing)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_BACKEND_METHOD, missing,
                         "li_allocator_ops.%s is NULL; alloc, realloc and free are required", missing);
    *out = *given;
    return LI_OK;
}

void *lii_alloc(const li_allocator *allocator, size_t size)
{
    return ops_of(allocator)->alloc(self_of(allocator), size ? size : 1);
}

void *lii_calloc(const li_allocator *allocator, size_t count, size_t size)
{
    void *block;
    size_t total = count * size;

    if (size != 0 && count > SIZE_MAX / size)
        return NULL;
    block = lii_alloc(allocator, total);
    if (block)
        memset(block, 0, total);
    return block;
}

void *lii_zalloc(const li_allocator *allocator, size_t size)
{
    return lii_calloc(allocator, 1, size);
}

void *lii_realloc(const li_allocator *allocator, void *block, size_t size)
{
    return ops_of(allocator)->realloc(self_of(allocator), block, size ? size : 1);
}

void *lii_grow(const li_allocator *allocator, void *array, size_t *cap, size_t n, size_t item_size)
{
    size_t new_cap = *cap ? *cap : 16;
    char *grown;

    if (array && n <= *cap)
        return array;
    if (n > SIZE_MAX / 2 / item_size)
        return NULL;
    while (new_cap < n)
        new_cap *= 2;
    grown = lii_realloc(allocator, array, new_cap * item_size);
    if (!grown)
        return NULL;
    memset(grown + *cap * item_size, 0, (new_cap - *cap) * item_size);
    *cap = new_cap;
    return grown;
}

void lii_free(const li_allocator *allocator, void *block)
{
    if (block)
        ops_of(allocator)->free(self_of(allocator), block);
}

LII_COLD char *lii_copy_text(const li_allocator *allocator, const char *text, size_t len)
{
    size_t n = lii_len(text, len);
    char *copy;

    if (n == SIZE_MAX)
        return NULL;
    copy = lii_alloc(allocator, n + 1);
    if (copy == NULL)
        return NULL;
    if (n > 0)
        memcpy(copy, text, n);
    copy[n] = '\0';
    return copy;
}
