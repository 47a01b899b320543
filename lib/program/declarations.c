/* declarations.c - what this process has declared (program.h). Nothing here is stored. */
#include <stdarg.h>

#include "base/sha256.h"
#include "program/program.h"

/* An entry of lii_program.declarations. Its texts follow it. */
typedef struct own_declaration {
    lii_declaration declaration;
    unsigned closings; /* lii_engine_closings at its call */
} own_declaration;

/* ---- maps */

#define KEY_OF(number) (const char *)&(number), sizeof(uint64_t)

uint64_t lii_map_get(const lii_table *map, uint64_t key)
{
    const uint64_t *pair = lii_table_get(map, KEY_OF(key));

    return pair ? pair[1] : 0;
}

li_status lii_map_put(lii_table *map, uint64_t key, uint64_t number)
{
    uint64_t *pair = lii_table_get(map, KEY_OF(key));

    if (!pair && lii_table_reserve(map, 1) == LI_OK)
        pair = lii_alloc(map->allocator, 2 * sizeof *pair);
    if (!pair)
        return LI_E_NOMEM;
    pair[0] = key;
    pair[1] = number;
    return lii_table_put(map, KEY_OF(pair[0]), pair, NULL);
}

/* Names are stored, so this formula must not change. They have 56 bits, which JSON's integers can hold. */
uint64_t lii_program_name(const char *format, ...)
{
    uint8_t digest[LII_SHA256_SIZE];
    uint64_t name = 0;
    char text[2048];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    lii_sha256(text, strlen(text), digest);
    for (int i = 0; i < 7; i++)
        name = name << 8 | digest[i];
    return name;
}

/* ---- the registry */

static void *program_new(li_engine *engine)
{
    lii_program *p = lii_zalloc(lii_engine_allocator(engine), sizeof *p);

    if (!p)
        return NULL;
    p->engine = engine;
    pthread_mutex_init(&p->lock, NULL);
    pthread_mutex_init(&p->reviewing, NULL);
    lii_table_init(&p->declarations, lii_engine_allocator(engine));
    lii_table_init(&p->slots, lii_engine_allocator(engine));
    lii_table_init(&p->outdated, lii_engine_allocator(engine));
    lii_table_init(&p->renewals, lii_engine_allocator(engine));
    return p;
}

static void program_free(void *registry)
{
    lii_program *p = registry;

    lii_table_free_values(&p->declarations);
    lii_table_free_values(&p->slots);
    lii_table_free_values(&p->outdated);
    lii_table_free_values(&p->renewals);
    pthread_mutex_destroy(&p->lock);
    pthread_mutex_destroy(&p->reviewing);
    lii_free(lii_engine_allocator(p->engine), p);
}

lii_program *lii_program_of(li_engine *engine)
{
    return lii_engine_registry(engine, LII_REGISTRY_PROGRAM, program_new, program_free);
}

lii_program *lii_program_find(li_engine *engine)
{
    return lii_engine_registry(engine, LII_REGISTRY_PROGRAM, NULL, NULL);
}

/* ---- declaring */

/* Returns NULL if memory runs out. */
static own_declaration *copy_declaration(li_engine *engine, const lii_declaration *d)
{
    own_declaration *own = lii_zalloc(lii_engine_allocator(engine), sizeof *own + d->key.len + d->value.len + 2);
    char *texts;

    if (!own)
        return NULL;
    texts = (char *)(own + 1);
    own->declaration = *d;
    own->declaration.key.ptr = memcpy(texts, d->key.ptr, d->key.len);
    own->declaration.value.ptr = memcpy(texts + d->key.len + 1, d->value.ptr, d->value.len);
    own->closings = lii_engine_closings(engine);
    return own;
}

/* Only the first call of a slot says which triggers are outdated. */
static li_status note_slot_locked(lii_program *p, const lii_declaration *d, uint64_t outdated)
{
    if (d->slot == d->name || lii_map_get(&p->slots, d->slot))
        return LI_OK;
    if (outdated > 0 && lii_map_put(&p->outdated, d->slot, outdated) != LI_OK)
        return LI_E_NOMEM;
    atomic_store(&p->has_outdated, p->outdated.count > 0);
    return lii_map_put(&p->slots, d->slot, 1);
}

/* An engine that runs already waits a second for the program's next line, and then reconciles. */
li_status lii_program_declare(li_engine *engine, const lii_declaration *d, uint64_t outdated, li_error *err)
{
    lii_program *p = lii_program_of(engine);
    own_declaration *own = p ? copy_declaration(engine, d) : NULL;
    void *replaced = NULL;
    li_status status;

    if (!own)
        return lii_no_memory(err, "a declaration");
    pthread_mutex_lock(&p->lock);
    status = note_slot_locked(p, d, outdated);
    if (status == LI_OK)
        status = lii_table_put(&p->declarations, KEY_OF(own->declaration.name), own, &replaced);
    pthread_mutex_unlock(&p->lock);
    lii_free(lii_engine_allocator(engine), status == LI_OK ? replaced : own);
    if (status == LI_OK && !d->is_kept && atomic_load(&p->is_running)) {
        atomic_store(&p->is_due, 1);
        status = lii_timer_set(engine, &p->late, lii_engine_now_ns(engine) + LI_SECOND_NS);
    }
    return status == LI_OK ? LI_OK : lii_no_memory(err, "a declaration");
}

void lii_program_withdraw(li_engine *engine, uint64_t name)
{
    lii_program *p = lii_program_find(engine);
    const own_declaration *own;

    if (!p)
        return;
    pthread_mutex_lock(&p->lock);
    own = lii_table_get(&p->declarations, KEY_OF(name));
    if (own && own->declaration.is_kept)
        lii_free(lii_engine_allocator(engine), lii_table_remove(&p->declarations, KEY_OF(name)));
    pthread_mutex_unlock(&p->lock);
}

void lii_program_note_stored(lii_program *p, uint64_t name)
{
    own_declaration *own;

    pthread_mutex_lock(&p->lock);
    own = lii_table_get(&p->declarations, KEY_OF(name));
    if (own)
        own->declaration.is_kept = 0;
    pthread_mutex_unlock(&p->lock);
}

void lii_program_touch(li_engine *engine)
{
    lii_program *p = lii_program_find(engine);

    if (p)
        atomic_store(&p->is_due, 1);
}

/* ---- asking */

int lii_program_declares(li_engine *engine, uint64_t name)
{
    lii_program *p = lii_program_find(engine);
    int is_declared;

    if (!p)
        return 0;
    pthread_mutex_lock(&p->lock);
    is_declared = lii_table_get(&p->declarations, KEY_OF(name)) || lii_map_get(&p->slots, name);
    pthread_mutex_unlock(&p->lock);
    return is_declared;
}

int lii_program_runs(li_engine *engine, const char *function, uint64_t name)
{
    return lii_program_declares(engine, name) || lii_function_stage(engine, function) == LII_FUNCTION_FAILED;
}

int lii_program_skips(lii_program *p, uint64_t name, uint64_t slot, uint64_t sequence)
{
    int is_skipped;

    pthread_mutex_lock(&p->lock);
    is_skipped = sequence <= lii_map_get(&p->outdated, slot) && !lii_table_get(&p->declarations, KEY_OF(name));
    pthread_mutex_unlock(&p->lock);
    return is_skipped;
}

void lii_program_unskip(lii_program *p, uint64_t slot)
{
    pthread_mutex_lock(&p->lock);
    lii_free(p->outdated.allocator, lii_table_remove(&p->outdated, KEY_OF(slot)));
    atomic_store(&p->has_outdated, p->outdated.count > 0);
    pthread_mutex_unlock(&p->lock);
}

size_t lii_program_count(lii_program *p)
{
    size_t n;

    pthread_mutex_lock(&p->lock);
    n = p->declarations.count;
    pthread_mutex_unlock(&p->lock);
    return n;
}

li_status lii_program_visit(lii_program *p, uint64_t name, lii_declaration_visitor visit, void *user)
{
    const own_declaration *own;
    own_declaration *copy;
    li_status status;
    int is_closed;

    pthread_mutex_lock(&p->lock);
    own = lii_table_get(&p->declarations, KEY_OF(name));
    is_closed = own && (!own->declaration.is_kept || own->closings != lii_engine_closings(p->engine));
    copy = is_closed ? copy_declaration(p->engine, &own->declaration) : NULL;
    pthread_mutex_unlock(&p->lock);
    if (!is_closed)
        return LI_OK;
    status = copy ? visit(user, &copy->declaration) : LI_E_NOMEM;
    lii_free(lii_engine_allocator(p->engine), copy);
    return status;
}

li_status lii_program_each(lii_program *p, lii_declaration_visitor visit, void *user)
{
    const lii_table_slot *slot;
    li_status status;
    lii_buf names;

    lii_buf_init(&names, lii_engine_allocator(p->engine));
    pthread_mutex_lock(&p->lock);
    for (size_t i = 0; (slot = lii_table_next(&p->declarations, &i)) != NULL; i++)
        lii_buf_add(&names, slot->key, slot->key_len);
    pthread_mutex_unlock(&p->lock);
    status = names.status;
    for (size_t i = 0; status == LI_OK && i < names.len / sizeof(uint64_t); i++)
        status = lii_program_visit(p, ((const uint64_t *)(const void *)names.data)[i], visit, user);
    lii_buf_fini(&names);
    return status;
}
