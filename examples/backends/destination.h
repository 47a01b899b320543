/* A destination in memory. man/guide/custom-backends.md explains and tests it. */
#include <lambdainvoke/lambdainvoke.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

enum { MAX_RECORDS = 16 };

typedef struct {
    li_id id;
    char *body;
    size_t len;
} archived;

static archived records[MAX_RECORDS];
static size_t n_records;
static pthread_mutex_t records_lock = PTHREAD_MUTEX_INITIALIZER;

static li_status archive_locked(const li_record *record)
{
    char *body;

    if (n_records == MAX_RECORDS)
        return LI_E_FULL;
    body = calloc(1, record->body.len + 1);
    if (!body)
        return LI_E_NOMEM;
    memcpy(body, record->body.ptr, record->body.len);
    records[n_records] = (archived){ record->id, body, record->body.len };
    n_records++;
    return LI_OK;
}

static li_status archive_put(void *self, const li_record *record, li_destination_done done, void *user, li_error *err)
{
    li_status status;

    (void)self;
    (void)err;
    pthread_mutex_lock(&records_lock);
    status = archive_locked(record);
    pthread_mutex_unlock(&records_lock);
    done(user, status);
    return LI_OK;
}

static const li_destination_ops archive_ops = {
    .size = sizeof archive_ops,
    .version = 1,
    .name = "archive",
    .put = archive_put,
};
