/* trial.c - follows the scenario that is running (search.h): counts its points, hands out its faults, and notes the
 * scenarios that have one fault more. */
#include <stdio.h>

#include "base/hash.h"
#include "base/private.h"
#include "base/slice.h"
#include "engine/base/search.h"

enum {
    FIRST_LATER_FAULT = LI_EXPLORE_LOST_RESPONSE,
    FIRST_NEWEST_FAULT = LII_EXPLORE_HTTP_ERROR,
    POINT_TEXT_SIZE = 208
};

static int is_current(const li_explorer *x, uint32_t serial)
{
    return x->is_running && x->serial == serial;
}

/* A mapping's name for its function has the qualifier. */
static li_slice without_qualifier(const char *function)
{
    return lii_slice(function, strcspn(function, ":"));
}

static uint64_t hash_function_name(const char *function)
{
    return lii_fnv(LII_FNV_START, without_qualifier(function));
}

/* ---- the scenarios that follow from this one */

static void add_scenario(li_explorer *x, const lii_scenario *scenario)
{
    if (x->scenarios.len / sizeof *scenario < x->max_scenarios)
        lii_buf_add(&x->scenarios, scenario, sizeof *scenario);
    else
        x->n_noted++;
}

static size_t count_later(const li_explorer *x)
{
    return x->later.len / sizeof(lii_later_scenario);
}

static lii_later_scenario *get_later(const li_explorer *x, size_t i)
{
    return (lii_later_scenario *)(void *)x->later.data + i;
}

static void add_later(li_explorer *x, const lii_scenario *scenario, const lii_point *reader)
{
    lii_later_scenario later = { .scenario = *scenario, .needs_write = reader != NULL };

    if (reader) {
        later.reader = *reader->id;
        later.function = hash_function_name(reader->function);
    }
    if (count_later(x) < 2 * (size_t)x->max_scenarios)
        lii_buf_add(&x->later, &later, sizeof later);
    else
        x->n_noted++;
}

/* Each possible fault at this point makes a scenario of its own. */
static void add_scenarios(li_explorer *x, const lii_point *p, lii_injection choice, uint32_t possible)
{
    lii_scenario scenario = x->trial.scenario;

    scenario.n++;
    for (choice.fault = 1; choice.fault < LII_EXPLORE_EXTRA; choice.fault <<= 1) {
        if (!(possible & choice.fault))
            continue;
        scenario.choices[scenario.n - 1] = choice;
        if ((choice.fault & LII_EXPLORE_STALE_READS) && p->may_only_answer)
            add_later(x, &scenario, p);
        else if (choice.is_extra || choice.fault >= FIRST_LATER_FAULT)
            add_later(x, &scenario, NULL);
        else
            add_scenario(x, &scenario);
    }
}

static int is_writer(const lii_trial *t, uint64_t function)
{
    uint32_t i;

    for (i = 0; i < t->n_writers; i++)
        if (t->writers[i] == function)
            return 1;
    return 0;
}

void lii_search_note_write(li_explorer *x, uint32_t serial, const char *function, const li_id *id)
{
    uint64_t hash = hash_function_name(function);
    lii_trial *t = &x->trial;
    size_t i;

    pthread_mutex_lock(&x->lock);
    if (is_current(x, serial) && t->n_writers < LII_WRITERS_MAX && !is_writer(t, hash))
        t->writers[t->n_writers++] = hash;
    for (i = 0; is_current(x, serial) && i < count_later(x); i++)
        if (memcmp(&get_later(x, i)->reader, id, sizeof *id) == 0)
            get_later(x, i)->needs_write = 0;
    pthread_mutex_unlock(&x->lock);
}

/* ---- the first difference from the first run */

static int is_first_run(const li_explorer *x)
{
    return x->phase == LII_SEARCH_TRYING && x->n_tried == 0;
}

/* text describes a point or the end of the run. After a fault, differences are expected. */
static void compare_with_first_run(li_explorer *x, const char *text)
{
    lii_trial *t = &x->trial;
    const char *first;

    if (is_first_run(x)) {
        lii_buf_add(&x->first_points, text, strlen(text) + 1);
        return;
    }
    if (t->n_injected > 0 || t->difference[0] || t->compared == x->first_points.len)
        return;
    first = x->first_points.data + t->compared;
    t->compared += strlen(first) + 1;
    if (strcmp(first, text) != 0)
        snprintf(t->difference, sizeof t->difference, "Where at first %s, now %s.", first, text);
}

/* An invocation that has changed nothing may have refused to, as with a second sign-up. If its function writes at other
 * times, the stale read is tried to see whether it then does. */
static void add_waiting_scenario(li_explorer *x, lii_later_scenario *later)
{
    uint32_t *fault = &later->scenario.choices[later->scenario.n - 1].fault;

    if (later->needs_write) {
        x->has_spared_answer = 1;
        if (!is_writer(&x->trial, later->function))
            return;
        *fault = *fault == LII_EXPLORE_STALE_ALL ? LII_EXPLORE_STALE_ALL_CHECK : LII_EXPLORE_STALE_CHECK;
    }
    add_scenario(x, &later->scenario);
}

static int ends_with_newest_fault(const lii_scenario *scenario)
{
    return scenario->choices[scenario->n - 1].fault >= FIRST_NEWEST_FAULT;
}

/* The newest faults come last, so that the others keep their share of the budget. They are at most half of the list. */
void lii_trial_end_locked(li_explorer *x)
{
    size_t i;

    compare_with_first_run(x, "the test ended");
    for (i = 0; i < count_later(x); i++)
        if (!ends_with_newest_fault(&get_later(x, i)->scenario))
            add_waiting_scenario(x, get_later(x, i));
    for (i = 0; i < count_later(x); i++)
        if (ends_with_newest_fault(&get_later(x, i)->scenario))
            add_waiting_scenario(x, get_later(x, i));
}

/* ---- points */

static uint64_t hash_point(uint64_t hash, const lii_point *p)
{
    return lii_fnv(lii_fnv(hash, lii_slice(p->function, LI_Z)), lii_slice(p->what, LI_Z));
}

static lii_injection count_point(li_explorer *x, const lii_point *p, uint32_t possible)
{
    lii_trial *t = &x->trial;
    char text[POINT_TEXT_SIZE + 16];

    snprintf(text, sizeof text, "%.100s %s %.100s", p->function, p->is_call ? "called" : "got", p->what);
    compare_with_first_run(x, text);
    t->extra_hash = hash_point(t->extra_hash, p);
    if (possible & LII_EXPLORE_EXTRA)
        return (lii_injection){ .point = t->n_extra_points++, .hash = (uint16_t)(t->extra_hash >> 32), .is_extra = 1 };
    t->hash = hash_point(t->hash, p);
    return (lii_injection){ .point = t->n_points++, .hash = (uint16_t)(t->hash >> 32) };
}

static uint32_t ask_locked(li_explorer *x, const lii_point *p, uint32_t possible, uint32_t *index)
{
    lii_trial *t = &x->trial;
    lii_injection here = count_point(x, p, possible);
    const lii_injection *next;

    if (t->n_injected == t->scenario.n) {
        if (x->phase == LII_SEARCH_TRYING && t->scenario.n < x->max_faults)
            add_scenarios(x, p, here, possible & x->faults);
        return 0;
    }
    next = &t->scenario.choices[t->n_injected];
    if (next->point != here.point || next->is_extra != here.is_extra)
        return 0;
    if (possible & LII_EXPLORE_STALE_READ)
        possible |= LII_EXPLORE_STALE_CHECKS;
    t->has_strayed = next->hash != here.hash || !(next->fault & possible);
    if (t->has_strayed)
        return 0;
    *index = t->n_injected++;
    return next->fault;
}

uint32_t lii_search_ask(li_explorer *x, uint32_t serial, const lii_point *p, uint32_t possible, uint32_t *choice)
{
    uint32_t fault = 0;

    pthread_mutex_lock(&x->lock);
    if (is_current(x, serial))
        fault = ask_locked(x, p, possible, choice);
    pthread_mutex_unlock(&x->lock);
    return fault;
}

/* These share their name with a fault that needs another fix, so accepting one must not hide the other. */
static const char *qualify_finding(uint32_t fault)
{
    if (fault == LII_EXPLORE_OVERLAP)
        return ", at once";
    return fault == LI_EXPLORE_ENTRY_ERROR ? ", one entry" : "";
}

/* The victim is the function whose attempt the fault may fail. With a caller, that can be any function. */
void lii_search_describe(li_explorer *x, uint32_t choice, const lii_point *p, const char *sentence)
{
    lii_trial *t = &x->trial;
    li_slice function = without_qualifier(p->function);
    uint32_t fault;

    pthread_mutex_lock(&x->lock);
    t->victims[choice] = hash_function_name(p->has_caller ? "" : p->function);
    snprintf(t->texts.sentences[choice], LII_SENTENCE_SIZE, "%s", sentence);
    fault = t->scenario.choices[choice].fault;
    snprintf(t->texts.parts[choice], LII_FINDING_PART_SIZE, "%s: %.*s: %.100s%s", lii_fault_name(fault),
             (int)function.len, function.ptr, p->what, qualify_finding(fault));
    t->texts.parts[choice][strcspn(t->texts.parts[choice], "\r\n")] = '\0';
    snprintf(t->texts.lines[choice], LII_CALL_LINE_SIZE, "%s", p->where ? p->where : "");
    if (p->id)
        t->overlapping[choice] = *p->id;
    pthread_mutex_unlock(&x->lock);
}

int lii_search_overlaps(li_explorer *x, uint32_t serial, const li_id *id)
{
    int overlaps = 0;
    uint32_t i;

    pthread_mutex_lock(&x->lock);
    for (i = 0; is_current(x, serial) && i < x->trial.n_injected; i++) {
        uint32_t fault = x->trial.scenario.choices[i].fault;
        int is_twice = fault == LII_EXPLORE_OVERLAP && memcmp(&x->trial.overlapping[i], id, sizeof *id) == 0;

        if (is_twice || fault == LII_EXPLORE_SCATTER)
            overlaps = 1;
    }
    pthread_mutex_unlock(&x->lock);
    return overlaps;
}

int lii_search_awaits(li_explorer *x, uint32_t serial, uint32_t faults)
{
    int awaits = 0;
    uint32_t i;

    pthread_mutex_lock(&x->lock);
    for (i = x->trial.n_injected; is_current(x, serial) && i < x->trial.scenario.n; i++)
        if (x->trial.scenario.choices[i].fault & faults)
            awaits = 1;
    pthread_mutex_unlock(&x->lock);
    return awaits;
}

int lii_search_has_injected(li_explorer *x, uint32_t serial)
{
    int has_injected;

    pthread_mutex_lock(&x->lock);
    has_injected = is_current(x, serial) && x->trial.n_injected > 0;
    pthread_mutex_unlock(&x->lock);
    return has_injected;
}

/* ---- what else happens in a run */

void lii_search_note_dead_letters(li_explorer *x, uint32_t serial, size_t n)
{
    pthread_mutex_lock(&x->lock);
    if (is_current(x, serial))
        x->trial.counts.n_dead_letters += n;
    pthread_mutex_unlock(&x->lock);
}

/* Each fault explains one failed attempt. */
static void note_failure_locked(lii_trial *t, const char *function)
{
    uint32_t i;

    for (i = 0; i < t->n_injected; i++) {
        if (t->victims[i] == hash_function_name(function) || t->victims[i] == hash_function_name("")) {
            t->victims[i] = 0;
            return;
        }
    }
    t->counts.n_own_failures++;
}

void lii_search_note_failure(li_explorer *x, uint32_t serial, const char *function)
{
    pthread_mutex_lock(&x->lock);
    if (is_current(x, serial))
        note_failure_locked(&x->trial, function);
    pthread_mutex_unlock(&x->lock);
}

void lii_search_note_left_out(li_explorer *x)
{
    pthread_mutex_lock(&x->lock);
    x->has_left_out = 1;
    pthread_mutex_unlock(&x->lock);
}

void lii_search_note_expiry(li_explorer *x, uint32_t serial)
{
    pthread_mutex_lock(&x->lock);
    if (is_current(x, serial))
        x->trial.counts.n_expiries++;
    pthread_mutex_unlock(&x->lock);
}

void lii_search_note_told(li_explorer *x, uint32_t serial)
{
    pthread_mutex_lock(&x->lock);
    if (is_current(x, serial))
        x->trial.has_told_caller = 1;
    pthread_mutex_unlock(&x->lock);
}

void li_private_explorer_message(li_explorer *x, const char *message)
{
    size_t len = strlen(message);

    if (len >= LII_TEST_MESSAGE_SIZE)
        len = LII_TEST_MESSAGE_SIZE - 1;
    while (len > 0 && ((unsigned char)message[len] & 0xC0) == 0x80) /* inside a character */
        len--;
    pthread_mutex_lock(&x->lock);
    memcpy(x->trial.message, message, len);
    x->trial.message[len] = '\0';
    pthread_mutex_unlock(&x->lock);
}

int li_private_explorer_random(li_explorer *x, unsigned char *bytes, size_t n)
{
    int repeats;
    size_t i;

    pthread_mutex_lock(&x->lock);
    repeats = x->is_running && !x->is_random_real;
    for (i = 0; repeats && i < n; i++)
        bytes[i] = (unsigned char)(lii_random_u64(&x->trial.random) >> 56);
    if (repeats)
        x->trial.has_drawn = 1;
    pthread_mutex_unlock(&x->lock);
    return repeats;
}
