/* presence.c - lets the engines of a shared store see which programs run, and what they declare (program.h).
 *
 * Each running engine that has registered or declared anything has a row in "program-seen", with its rank and the time of its last
 * renewal. Without declarations its rank is 0, and the row only shows it whether renewals work. Each other rank
 * has a row in LII_PROGRAM_TABLE, with the names and slots of its declarations. Engines with equal
 * declarations share a rank, so an old process that restarts during a rollout does not become the newest. */
#include <stdlib.h>

#include "base/random.h"
#include "program/program.h"

static const char seen_table[] = "program-seen";

/* The engines that run, apart from this one. */
typedef struct running_engines {
    lii_table ranks;    /* a map */
    lii_table renewals; /* the next value of lii_program.renewals */
    uint64_t digest;
    uint64_t highest_rank;
    uint64_t equal_rank; /* of one with the wanted checksum, or 0 */
    int has_own_row;
    lii_rows changes; /* the removals of lapsed rows */
} running_engines;

/* This process's row of LII_PROGRAM_TABLE. */
typedef struct own_list {
    lii_buf names;
    uint32_t checksum;
} own_list;

int lii_presence_is_needed(li_engine *engine)
{
    return li_settings_is_shared(engine) && !li_clock_is_virtual(li_engine_get_clock(engine));
}

/* What has kept this engine from the store may have kept the others too, so they get time to renew. */
static int is_patient(lii_program *p)
{
    uint64_t now_ns = lii_engine_now_ns(p->engine);

    if (p->renewed_ns != 0 && now_ns > p->renewed_ns + LII_LAPSE_MS / 2 * LI_MS_NS)
        p->patient_until_ns = now_ns + LII_LAPSE_MS * LI_MS_NS;
    return now_ns < p->patient_until_ns;
}

/* When the row was written, in this engine's steady time. The writer's clock may differ, but a row that has changed was
 * written since the last look. */
static uint64_t renewal_ms(const lii_program *p, uint64_t version, uint64_t seen_ms)
{
    uint64_t now_ms = lii_engine_steady_ms(p->engine);

    if (lii_map_get(&p->renewals, version) != 0)
        return lii_map_get(&p->renewals, version);
    if (seen_ms < p->looked_ms)
        return p->looked_ms;
    return seen_ms < now_ms ? seen_ms : now_ms;
}

static li_status note_engine(lii_program *p, running_engines *all, const li_store_change *row, uint32_t checksum)
{
    lii_json_value seen = lii_row_object(row->value);
    uint64_t rank = lii_row_u64(seen, "rank");
    uint64_t version = lii_program_name("%s %.*s", row->key.ptr, LII_TEXT(row->value));
    uint64_t renewed_ms = renewal_ms(p, version, lii_row_u64(seen, "seen_ms"));

    if (lii_map_put(&all->renewals, version, renewed_ms) != LI_OK)
        return LI_E_NOMEM;
    if (strcmp(row->key.ptr, p->id) == 0) {
        all->has_own_row = 1;
        return LI_OK;
    }
    if (!is_patient(p) && renewed_ms + LII_LAPSE_MS <= lii_engine_steady_ms(p->engine)) {
        lii_rows_remove(&all->changes, seen_table, row->key);
        return LI_OK;
    }
    if (rank == 0)
        return LI_OK;
    all->digest += lii_program_name("%s %llu", row->key.ptr, (unsigned long long)rank);
    if (rank > all->highest_rank)
        all->highest_rank = rank;
    if ((uint32_t)rank == checksum)
        all->equal_rank = rank;
    return lii_map_put(&all->ranks, rank, 1);
}

/* forget_engines must follow, also after an error. */
static li_status read_engines(lii_program *p, uint32_t checksum, running_engines *all, li_error *err)
{
    uint64_t now_ms = lii_engine_steady_ms(p->engine);
    li_status status;
    lii_rows seen;

    if (!p->id[0]) /* not from the engine's generator, because all processes may have the same seed */
        snprintf(p->id, sizeof p->id, "%016llx", (unsigned long long)lii_random_system_seed());
    *all = (running_engines){ .digest = 0 };
    lii_table_init(&all->ranks, lii_engine_allocator(p->engine));
    lii_table_init(&all->renewals, lii_engine_allocator(p->engine));
    lii_rows_init(&all->changes, p->engine);
    lii_rows_init(&seen, p->engine);
    status = lii_rows_read(&seen, seen_table, err);
    for (size_t i = 0; status == LI_OK && i < seen.n; i++)
        status = note_engine(p, all, &seen.all[i], checksum);
    lii_rows_fini(&seen);
    lii_table_free_values(status == LI_OK ? &p->renewals : &all->renewals);
    if (status != LI_OK)
        return status;
    p->renewals = all->renewals;
    p->looked_ms = now_ms;
    return LI_OK;
}

static void forget_engines(running_engines *all)
{
    lii_table_free_values(&all->ranks);
    lii_rows_fini(&all->changes);
}

/* Writes this engine's row together with the other changes. */
static li_status write_renewal(lii_program *p, lii_rows *changes, li_error *err)
{
    li_status status;

    lii_buf_addf(lii_rows_add(changes, seen_table, lii_slice(p->id, LI_Z)), "{\"rank\":%llu,\"seen_ms\":%llu}",
                 (unsigned long long)p->rank, (unsigned long long)lii_engine_steady_ms(p->engine));
    status = lii_rows_write(changes, err);
    if (status != LI_OK)
        return status;
    is_patient(p); /* notes a gap that ends here */
    p->renewed_ns = lii_engine_now_ns(p->engine) | 1;
    return LI_OK;
}

/* Lapsed rows are removed only under the settings lock, together with their lists. */
li_status lii_presence_renew(lii_program *p)
{
    running_engines all;
    li_status status = read_engines(p, 0, &all, NULL);
    lii_rows own;

    if (status == LI_OK && (all.digest != p->digest || !all.has_own_row))
        atomic_store(&p->is_due, 1);
    forget_engines(&all);
    lii_rows_init(&own, p->engine);
    if (status == LI_OK)
        status = write_renewal(p, &own, NULL);
    lii_rows_fini(&own);
    return status;
}

/* If the write fails, the row lapses. */
void lii_presence_leave(void *program)
{
    lii_program *p = program;

    pthread_mutex_lock(&p->reviewing);
    if (p->renewed_ns != 0)
        lii_store_put(p->engine, LII_S(seen_table), lii_slice(p->id, LI_Z), lii_piece(NULL, 0), NULL);
    p->rank = 0;
    p->renewed_ns = 0;
    pthread_mutex_unlock(&p->reviewing);
}

/* ---- joining */

static li_status list_declaration(void *user, const lii_declaration *d)
{
    own_list *list = user;

    list->checksum += (uint32_t)lii_program_name("%llu %u", (unsigned long long)d->name, d->checksum);
    return lii_buf_addf(&list->names, "%s%llu,%llu", list->names.len > 0 ? "," : "", (unsigned long long)d->name,
                        (unsigned long long)d->slot);
}

static li_status note_list(lii_review *review, uint64_t rank, li_slice row)
{
    lii_json_value names = lii_json_get(lii_row_object(row), "names", LI_Z);
    lii_json_value name;
    size_t at = 0;

    while (names.type == LII_JSON_ARRAY && lii_json_next(names, &at, NULL, &name)) {
        int64_t number = 0;

        lii_json_i64(name, &number);
        if (rank <= lii_map_get(&review->others, (uint64_t)number))
            continue;
        if (lii_map_put(&review->others, (uint64_t)number, rank) != LI_OK)
            return LI_E_NOMEM;
    }
    return LI_OK;
}

/* Reads the lists of the running programs, and plans the removal of the others and the addition of its own. */
static li_status exchange_lists(lii_review *review, const own_list *own, running_engines *all)
{
    uint64_t own_rank = review->program->rank;
    int needs_own = own_rank != 0;
    li_status status;
    lii_rows lists;
    char key[24];

    lii_rows_init(&lists, review->engine);
    status = lii_rows_read(&lists, LII_PROGRAM_TABLE, review->err);
    for (size_t i = 0; status == LI_OK && i < lists.n; i++) {
        uint64_t rank = strtoull(lists.all[i].key.ptr, NULL, 10);

        if (rank == own_rank)
            needs_own = 0;
        else if (lii_map_get(&all->ranks, rank))
            status = note_list(review, rank, lists.all[i].value);
        else
            lii_rows_remove(&all->changes, LII_PROGRAM_TABLE, lists.all[i].key);
    }
    lii_rows_fini(&lists);
    snprintf(key, sizeof key, "%llu", (unsigned long long)own_rank);
    if (needs_own)
        lii_buf_addf(lii_rows_add(&all->changes, LII_PROGRAM_TABLE, lii_slice(key, LI_Z)), "{\"names\":[%.*s]}",
                     (int)own->names.len, own->names.data);
    return status;
}

static li_status join_with(lii_review *review, const own_list *own)
{
    lii_program *p = review->program;
    int needs_rank = own->names.len > 0 && (p->rank == 0 || (uint32_t)p->rank != own->checksum);
    running_engines all;
    li_status status = read_engines(p, own->checksum, &all, review->err);

    if (status == LI_OK && needs_rank)
        p->rank = all.equal_rank ? all.equal_rank : ((all.highest_rank >> 32) + 1) << 32 | own->checksum;
    if (status == LI_OK)
        status = exchange_lists(review, own, &all);
    if (status == LI_OK)
        status = write_renewal(p, &all.changes, review->err);
    p->digest = all.digest;
    forget_engines(&all);
    return status;
}

li_status lii_presence_join(lii_review *review)
{
    lii_program *p = review->program;
    own_list own = { .checksum = 0 };
    li_status status;

    if (!lii_presence_is_needed(p->engine))
        return LI_OK;
    lii_buf_init(&own.names, lii_engine_allocator(p->engine));
    status = lii_program_each(p, list_declaration, &own);
    if (status == LI_OK)
        status = join_with(review, &own);
    lii_buf_fini(&own.names);
    return status;
}
