/* local_message.c - messages of local queues, and how they stand in a store.
 *
 * All are rows of the table "message". A message's key is its queue's name, a colon and its place in 16 digits, so that rows come in
 * order; behind it, with a dot, stands what changes with each receive. Numbers have eight bytes, the lowest first. */
#include "backend/queue/local_message.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/slice.h"

enum { PLACE = 16, NUMBER = 8 };

typedef struct text {
    char key[LII_LOCAL_NAME + 1 + PLACE + 2];
    char changed[4 * NUMBER];    /* receives, the first one, and from when until when it is hidden */
} text;

static void put_number(char **at, uint64_t number)
{
    int i;

    for (i = 0; i < NUMBER; i++, number >>= 8)
        *(*at)++ = (char)number;
}

static uint64_t get_number(const char **at)
{
    uint64_t number = 0;
    int i;

    for (i = NUMBER; i-- > 0;)
        number = number << 8 | (unsigned char)(*at)[i];
    *at += NUMBER;
    return number;
}

/* ---- a message */

static void put_text(char **at, li_slice s)
{
    put_number(at, s.len);
    if (s.len > 0)
        memcpy(*at, s.ptr, s.len);
    *at += s.len;
    *(*at)++ = '\0';
}

static li_slice get_text(const char **at)
{
    size_t len = (size_t)get_number(at);
    li_slice s = { *at, len };

    *at += len + 1;
    return s;
}

static lii_local_message *block_new(const li_allocator *allocator, size_t n_attributes, size_t row_len, char **row)
{
    lii_local_message *m = lii_alloc(allocator, sizeof *m + n_attributes * sizeof *m->shown.attributes + row_len);

    if (!m)
        return NULL;
    memset(m, 0, sizeof *m);
    *row = (char *)((li_record_attribute *)(void *)(m + 1) + n_attributes);
    m->row = lii_slice(*row, row_len);
    return m;
}

/* What is shown, from its row. An attribute is three texts. */
static void show(lii_local_message *m, size_t n)
{
    li_record_attribute *attributes = (li_record_attribute *)(void *)(m + 1);
    li_slice *texts = (li_slice *)(void *)attributes, body;
    const char *at = m->row.ptr + sizeof m->shown.id;
    size_t i;

    m->shown.size = sizeof m->shown;
    memcpy(&m->shown.id, m->row.ptr, sizeof m->shown.id);
    m->shown.sent_ms = get_number(&at);
    body = get_text(&at);
    m->shown.body = body.ptr;
    m->shown.body_len = body.len;
    m->shown.attributes = n > 0 ? attributes : NULL;
    for (i = 0; i < 3 * n; i++)
        texts[i] = get_text(&at);
    for (i = 0; i < n; i++)
        m->shown.n_system += (size_t)lii_slice_is(attributes[i].type, LI_ATTRIBUTE_SYSTEM);
    m->shown.n_attributes = n - m->shown.n_system;
}

lii_local_message *lii_local_message_new(const lii_local_host *host, li_slice body, const li_record_attribute *attributes, size_t n)
{
    const li_slice *texts = (const li_slice *)(const void *)attributes;
    size_t size = sizeof(li_id) + NUMBER + NUMBER + body.len + 1, i;
    lii_local_message *m;
    int is_system;
    char *at;

    for (i = 0; i < 3 * n; i++)
        size += lii_measured(texts[i]).len + NUMBER + 1;
    m = block_new(host->allocator, n, size, &at);
    if (!m)
        return NULL;
    host->new_id(host->owner, (li_id *)(void *)at);      /* bytes: anywhere */
    at += sizeof(li_id);
    put_number(&at, host->now_ms(host->owner));
    put_text(&at, body);
    for (is_system = 0; is_system < 2; is_system++)      /* the queue's own come last */
        for (i = 0; i < 3 * n; i++)
            if (lii_slice_is(lii_measured(attributes[i / 3].type), LI_ATTRIBUTE_SYSTEM) == is_system)
                put_text(&at, lii_measured(texts[i]));
    show(m, n);
    return m;
}

li_status lii_local_message_read(const li_allocator *allocator, li_slice row, lii_local_message **message)
{
    size_t left = row.len, n = 0;
    const char *at = row.ptr + sizeof(li_id) + NUMBER;
    char *copy;

    if (left < sizeof(li_id) + NUMBER)
        return LI_E_CORRUPT;
    for (left -= sizeof(li_id) + NUMBER; left > NUMBER; n++) {
        uint64_t len = get_number(&at);

        left -= NUMBER + 1;
        if (len > left)
            return LI_E_CORRUPT;
        left -= (size_t)len;
        at += len + 1;
    }
    if (left > 0 || n % 3 != 1)
        return LI_E_CORRUPT;
    *message = block_new(allocator, n / 3, row.len, &copy);
    if (!*message)
        return LI_E_NOMEM;
    memcpy(copy, row.ptr, row.len);
    show(*message, n / 3);
    return LI_OK;
}

/* ---- rows */

void lii_local_rows_begin(lii_local_rows *rows, const lii_local_host *host)
{
    rows->host = host;
    lii_buf_init(&rows->changes, host->allocator);
    lii_buf_init(&rows->texts, host->allocator);
}

static li_status status_of(const lii_local_rows *rows)
{
    return rows->changes.status != LI_OK ? rows->changes.status : rows->texts.status;
}

/* value: empty, the row goes; without ptr, it is in the text. */
static void add(lii_local_rows *rows, const char *queue, const lii_local_message *m, const char *behind, li_slice value, text *t)
{
    li_store_change change;

    if (!rows->host->store)
        return;
    memset(&change, 0, sizeof change);
    change.key.len = (size_t)snprintf(t->key, sizeof t->key, "%s:%016llx%s", queue, (unsigned long long)m->sequence, behind);
    change.value = value;
    change.is_removal = value.len == 0;
    lii_buf_add(&rows->texts, t, sizeof *t);
    lii_buf_add(&rows->changes, &change, sizeof change);
}

void lii_local_rows_add(lii_local_rows *rows, const char *queue, const lii_local_message *m)
{
    text t;

    add(rows, queue, m, "", m->row, &t);
}

void lii_local_rows_change(lii_local_rows *rows, const char *queue, const lii_local_message *m, uint64_t now_ms)
{
    li_slice value = { NULL, sizeof ((text *)0)->changed };
    text t;
    char *at = t.changed;

    put_number(&at, m->shown.receive_count);
    put_number(&at, m->shown.first_received_ms);
    put_number(&at, now_ms);
    put_number(&at, m->visible_ms);
    add(rows, queue, m, ".", value, &t);
}

void lii_local_rows_remove(lii_local_rows *rows, const char *queue, const lii_local_message *m)
{
    li_slice none = { NULL, 0 };
    text t;

    add(rows, queue, m, "", none, &t);
    if (m->visible_ms > 0)       /* it was received, or sent for later */
        add(rows, queue, m, ".", none, &t);
}

void lii_local_rows_end(lii_local_rows *rows)
{
    lii_buf_fini(&rows->changes);
    lii_buf_fini(&rows->texts);
}

li_status lii_local_rows_write(lii_local_rows *rows, li_destination_done done, void *user)
{
    li_store_change *changes = (li_store_change *)(void *)rows->changes.data;
    const text *texts = (const text *)(const void *)rows->texts.data;
    size_t n = rows->changes.len / sizeof *changes, i;
    const lii_local_host *host = rows->host;
    li_status status = status_of(rows);

    for (i = 0; i < n && status == LI_OK; i++) {         /* texts have stopped moving */
        changes[i].table = LII_S("message");
        changes[i].key.ptr = texts[i].key;
        if (!changes[i].value.ptr)
            changes[i].value.ptr = texts[i].changed;
    }
    if (done) {
        if (status == LI_OK)
            status = host->store->submit(host->store_self, changes, n, done, user);
        if (status == LI_OK)
            host->submitted(host->owner);
        return status;
    }
    if (status == LI_OK && n > 0)
        status = host->store->write(host->store_self, changes, n, NULL);
    lii_local_rows_end(rows);
    return status;
}

uint64_t lii_local_place_read(li_slice key, int *is_change)
{
    char place[PLACE + 1] = "";

    *is_change = key.len > PLACE;
    memcpy(place, key.ptr, *is_change ? PLACE : key.len);
    return strtoull(place, NULL, 16);
}

void lii_local_change_read(li_slice value, uint64_t now_ms, lii_local_message *m)
{
    const char *at = value.ptr;
    uint64_t from_ms;

    if (value.len != sizeof ((text *)0)->changed)
        return;
    m->shown.receive_count = get_number(&at);
    m->shown.first_received_ms = get_number(&at);
    from_ms = get_number(&at);
    m->visible_ms = get_number(&at);
    if (from_ms > now_ms)        /* a clock that was set back prolongs nothing */
        m->visible_ms -= from_ms - now_ms;
}
