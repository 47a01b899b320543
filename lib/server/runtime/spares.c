/* spares.c - keeps a spare process for each of the functions that were invoked last, while hot reload is on. spare.h
 * describes spares. process.c says which functions are in use and takes their spares, and the main loop does the rest.
 *
 * The main loop checks the spares at an interval, because the API can change or delete a function that has no process,
 * which nothing reports. It starts a spare only after a whole interval without invocations, so that the new process
 * takes no processor time from them. */
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>

#include "server/runtime/spare.h"
#include "server/runtime/versions.h"

enum { SPARE_CHECK_MS = 200 };

static spare_slot *find_slot_locked(spare_list *list, const char *function)
{
    for (size_t i = 0; i < MAX_SPARES; i++)
        if (strcmp(list->slots[i].function, function) == 0)
            return &list->slots[i];
    return NULL;
}

/* ---- for cold starts and responses */

void spares_note_use(runtimes *all, const char *function, const process_code *code)
{
    spare_list *list = &all->spares;
    int was_checking;
    size_t i = 0;

    pthread_mutex_lock(&list->lock);
    while (i + 1 < MAX_SPARES && strcmp(list->recent[i], function) != 0)
        i++;
    memmove(list->recent + 1, list->recent, i * sizeof list->recent[0]);
    memmove(list->ran_copy + 1, list->ran_copy, i * sizeof list->ran_copy[0]);
    strcpy(list->recent[0], function);
    list->ran_copy[0] = code->copy != NULL;
    list->has_new_use = 1;
    was_checking = list->is_checking;
    list->is_checking = 1;
    pthread_mutex_unlock(&list->lock);
    if (!was_checking)
        eventfd_write(all->context->wake_fd, 1);
}

static int has_spare(spare_list *list, const char *function)
{
    const spare_slot *slot;
    int has;

    pthread_mutex_lock(&list->lock);
    slot = find_slot_locked(list, function);
    has = slot && slot->spare;
    pthread_mutex_unlock(&list->lock);
    return has;
}

/* A spare with another key stays, because it may fit another version of the function. */
spare *spares_take(const process_spec *of)
{
    spare_list *list = &of->all->spares;
    spare_slot *slot;
    spare *s = NULL;
    uint64_t key;

    if (!has_spare(list, of->info.name))
        return NULL;
    key = spare_make_key(of);
    pthread_mutex_lock(&list->lock);
    slot = find_slot_locked(list, of->info.name);
    if (slot) {
        slot->is_checked = 0;
        if (slot->key == key) {
            s = slot->spare;
            slot->spare = NULL;
        }
    }
    pthread_mutex_unlock(&list->lock);
    return s;
}

/* ---- on the main loop, which alone changes the function of a slot */

/* Replace the spare of a slot. s may be NULL. */
static void put_spare(spare_list *list, spare_slot *slot, spare *s, uint64_t key)
{
    spare *old;

    pthread_mutex_lock(&list->lock);
    old = slot->spare;
    slot->spare = s;
    slot->key = key;
    pthread_mutex_unlock(&list->lock);
    if (old)
        log_line(LI_LOG_DEBUG, "%s: discarded its spare process", slot->function);
    spare_discard(old);
}

static void assign_slot(spare_list *list, spare_slot *slot, const char *function)
{
    put_spare(list, slot, NULL, 0);
    pthread_mutex_lock(&list->lock);
    strcpy(slot->function, function);
    slot->is_checked = 0;
    pthread_mutex_unlock(&list->lock);
}

static int is_among(spare_name names[MAX_SPARES], const char *function)
{
    for (size_t i = 0; i < MAX_SPARES; i++)
        if (strcmp(names[i], function) == 0)
            return 1;
    return 0;
}

/* Give the slots to the functions that were invoked last. */
static void assign_slots(spare_list *list)
{
    spare_name recent[MAX_SPARES], assigned[MAX_SPARES];
    size_t next = 0;

    pthread_mutex_lock(&list->lock);
    memcpy(recent, list->recent, sizeof recent);
    pthread_mutex_unlock(&list->lock);
    for (size_t i = 0; i < MAX_SPARES; i++)
        strcpy(assigned[i], list->slots[i].function);
    for (size_t i = 0; i < MAX_SPARES; i++) {
        if (assigned[i][0] && is_among(recent, assigned[i]))
            continue;
        while (next < MAX_SPARES && (!recent[next][0] || is_among(assigned, recent[next])))
            next++;
        assign_slot(list, &list->slots[i], next < MAX_SPARES ? recent[next++] : "");
    }
}

static int has_run_copy(spare_list *list, const char *function)
{
    int has = 0;

    pthread_mutex_lock(&list->lock);
    for (size_t i = 0; i < MAX_SPARES; i++)
        if (strcmp(list->recent[i], function) == 0)
            has = list->ran_copy[i];
    pthread_mutex_unlock(&list->lock);
    return has;
}

/* Discard the spare if it no longer fits, and start one if there is none. It is for $LATEST, or for the newest version
 * if the last cold start was of a version. */
static void renew_spare(runtimes *all, spare_slot *slot, const li_function_info *info)
{
    spare_list *list = &all->spares;
    process_spec of = { .address = "", .initialization = "", .log_stream = "", .is_spare = 1, .info = *info };
    process_code code = { .code = NULL };
    li_error err = LI_ERROR_INIT;
    li_engine *engine = all->context->current->engine;
    li_function_info newest;
    cJSON *attributes;
    spare *s = NULL;
    uint64_t key = 0;

    if (has_run_copy(list, info->name) && version_find_newest(engine, info->name, &newest))
        of.info = newest;
    attributes = version_read_attributes(engine, &of.info);
    of.attributes = attributes;
    if (attributes && !process_open_code(all, &of, &code, NULL, &err))
        key = spare_make_key(&of);
    if (key != slot->key)
        put_spare(list, slot, NULL, key);
    if (key != 0 && !has_spare(list, slot->function))
        s = spare_start(&of, &code);
    if (s) {
        put_spare(list, slot, s, key);
        log_line(LI_LOG_DEBUG, "%s: started a spare process", slot->function);
    } else {
        process_close_code(all, &code);
    }
    cJSON_Delete(attributes);
}

/* Returns whether the function has changed since the last call, or a cold start has looked at its spare. */
static int take_check(spare_list *list, spare_slot *slot, const li_function_info *info)
{
    int is_due;

    pthread_mutex_lock(&list->lock);
    is_due = !slot->is_checked || strcmp(slot->revision, info->revision_id) != 0;
    slot->is_checked = 1;
    strcpy(slot->revision, info->revision_id);
    pthread_mutex_unlock(&list->lock);
    return is_due;
}

static void check_slot(runtimes *all, spare_slot *slot, int is_quiet)
{
    li_function_info info = { .size = sizeof info };

    if (!slot->function[0])
        return;
    if (li_function_describe(all->context->current->engine, slot->function, LI_Z, NULL, 0, &info, NULL) != LI_OK)
        assign_slot(&all->spares, slot, "");
    else if (is_quiet && take_check(&all->spares, slot, &info))
        renew_spare(all, slot, &info);
}

static int is_busy(const runtimes *all)
{
    li_metrics metrics = LI_METRICS_INIT;

    if (all->context->build_wait != WAIT_FOR_NO_BUILD)
        return 1;
    if (li_metrics_get(all->context->current->engine, NULL, 0, &metrics) != LI_OK)
        return 1;
    return metrics.concurrent_executions > 0;
}

void spares_discard_all(runtimes *all)
{
    spare_list *list = &all->spares;

    pthread_mutex_lock(&list->lock);
    memset(list->recent, 0, sizeof list->recent);
    list->is_checking = 0;
    pthread_mutex_unlock(&list->lock);
    assign_slots(list);
}

/* Spares are not counted for --programs, but they must not take the room that it leaves to execution environments. */
static int has_room_for_spares(const runtimes *all)
{
    return all->n_runtimes + MAX_SPARES <= all->context->options.max_processes;
}

int spares_wait(runtimes *all)
{
    uint64_t now_ms = clock_ms(CLOCK_MONOTONIC);

    if (!all->spares.is_checking)
        return -1;
    return all->spares.due_ms > now_ms ? (int)(all->spares.due_ms - now_ms) : 0;
}

void spares_work(runtimes *all)
{
    spare_list *list = &all->spares;
    int is_quiet;

    if (!list->is_checking)
        return;
    if (all->context->shutdown_phase || !has_room_for_spares(all)) {
        spares_discard_all(all);
        return;
    }
    if (spares_wait(all) > 0)
        return;
    list->due_ms = clock_ms(CLOCK_MONOTONIC) + SPARE_CHECK_MS;
    is_quiet = !atomic_exchange(&list->has_new_use, 0) && !is_busy(all);
    if (is_quiet)
        assign_slots(list);
    for (size_t i = 0; i < MAX_SPARES; i++)
        check_slot(all, &list->slots[i], is_quiet);
}
