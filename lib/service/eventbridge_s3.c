/* eventbridge_s3.c - what occurs in a bucket as an event of aws.s3 on the default bus; keys are as the application has them (TRG-39). */
#include "service/eventbridge_bus.h"

#include <stdio.h>

#include "base/random.h"
#include "trigger/services.h"

#define EVENT_VERSION "1.2"      /* of December 2026 */

/* What an object has, and that a rule of its bucket did it, not a request. */
enum { SIZE = 1, ETAG = 2, SEQUENCER = 4, BY_RULE = 8 };

/* The first prefix that the event's name begins with counts. */
static const struct change {
    const char *name, *detail_type, *reason, *deletion;
    uint32_t has;
} changes[] = {
    { "ObjectCreated:Put", "Object Created", "PutObject", NULL, SIZE | ETAG | SEQUENCER },
    { "ObjectCreated:Post", "Object Created", "POST Object", NULL, SIZE | ETAG | SEQUENCER },
    { "ObjectCreated:Copy", "Object Created", "CopyObject", NULL, SIZE | ETAG | SEQUENCER },
    { "ObjectCreated:CompleteMultipartUpload", "Object Created", "CompleteMultipartUpload", NULL, SIZE | ETAG | SEQUENCER },
    { "ObjectCreated:", "Object Created", NULL, NULL, SIZE | ETAG | SEQUENCER },
    { "ObjectRemoved:DeleteMarkerCreated", "Object Deleted", "DeleteObject", "Delete Marker Created", ETAG | SEQUENCER },
    { "ObjectRemoved:", "Object Deleted", "DeleteObject", "Permanently Deleted", SEQUENCER },
    { "LifecycleExpiration:DeleteMarkerCreated", "Object Deleted", "Lifecycle Expiration", "Delete Marker Created",
      ETAG | SEQUENCER | BY_RULE },
    { "LifecycleExpiration:", "Object Deleted", "Lifecycle Expiration", "Permanently Deleted", SEQUENCER | BY_RULE },
    { "ObjectRestore:Post", "Object Restore Initiated", NULL, NULL, SIZE | ETAG },
    { "ObjectRestore:Completed", "Object Restore Completed", NULL, NULL, SIZE | ETAG | BY_RULE },
    { "ObjectRestore:Delete", "Object Restore Expired", NULL, NULL, ETAG | BY_RULE },
    { "LifecycleTransition", "Object Storage Class Changed", NULL, NULL, SIZE | ETAG | BY_RULE },
    { "IntelligentTiering", "Object Access Tier Changed", NULL, NULL, SIZE | ETAG | BY_RULE },
    { "ObjectAcl:Put", "Object ACL Updated", NULL, NULL, ETAG },
    { "ObjectTagging:Put", "Object Tags Added", NULL, NULL, ETAG },
    { "ObjectTagging:Delete", "Object Tags Deleted", NULL, NULL, ETAG },
    { "ObjectRetention:Put", "Object Retention Updated", NULL, NULL, ETAG },
    { "ObjectAnnotation:Put", "Object Annotation Created", "PutObjectAnnotation", NULL, ETAG | SEQUENCER },
    { "ObjectAnnotation:Delete", "Object Annotation Removed", "DeleteObjectAnnotation", NULL, ETAG | SEQUENCER },
};

/* What notifications keep in a block of the family, and details have on their own. */
static const struct more {
    const char *name, *in_notification;
} more[] = {
    { "restore-expiry-time", "glacierEventData.restoreEventData.lifecycleRestorationExpiryTime" },
    { "source-storage-class", "glacierEventData.restoreEventData.lifecycleRestoreStorageClass" },
    { "destination-storage-class", "lifecycleEventData.transitionEventData.destinationStorageClass" },
    { "destination-access-tier", "intelligentTieringEventData.destinationAccessTier" },
};

static const struct change *change_of(li_slice name)
{
    size_t i, n;

    for (i = 0; i < sizeof changes / sizeof *changes; i++) {
        n = strlen(changes[i].name);
        if (name.len >= n && memcmp(name.ptr, changes[i].name, n) == 0)
            return &changes[i];
    }
    return NULL;
}

static void write_object(lii_json_writer *w, const lii_occurrence *o, const struct change *c)
{
    const li_s3_occurrence *s3 = o->state;
    char sequencer[24], etag[32];

    lii_json_open(w, '{');
    lii_json_member_slice(w, "key", s3->key);
    if (c->has & SIZE)
        lii_json_member_u64(w, "size", s3->object_size);
    if (c->has & ETAG)
        lii_json_member_slice(w, "etag", lii_s3_etag(s3, o, etag));
    lii_json_member_slice(w, "version-id", s3->version_id);
    snprintf(sequencer, sizeof sequencer, "%016llX", (unsigned long long)o->sequence);
    if (c->has & SEQUENCER)
        lii_json_member_string(w, "sequencer", sequencer, LI_Z);
    lii_json_close(w, '}');
}

static void write_detail(lii_json_writer *w, const lii_occurrence *o, const struct change *c)
{
    const li_s3_occurrence *s3 = o->state;
    char id[16];
    size_t i;

    lii_id_hex(o->ids[0].bytes, sizeof id / 2, id);
    for (i = 0; i < sizeof id; i++)
        id[i] = (char)(id[i] >= 'a' ? id[i] - 'a' + 'A' : id[i]);
    lii_json_open(w, '{');
    lii_json_member_string(w, "version", "0", 1);
    lii_json_member_string(w, "event-version", EVENT_VERSION, LI_Z);
    lii_json_key(w, "bucket");
    lii_json_open(w, '{');
    lii_json_member_slice(w, "name", s3->bucket);
    lii_json_close(w, '}');
    lii_json_key(w, "object");
    write_object(w, o, c);
    lii_json_member_string(w, "request-id", id, sizeof id);
    lii_json_member_string(w, "requester", c->has & BY_RULE ? "s3.amazonaws.com" : li_engine_get_account(o->engine), LI_Z);
    if (!(c->has & BY_RULE))
        lii_json_member_slice(w, "source-ip-address", s3->source_ip);
    if (c->reason)
        lii_json_member_string(w, "reason", c->reason, LI_Z);
    if (c->deletion)
        lii_json_member_string(w, "deletion-type", c->deletion, LI_Z);
    for (i = 0; i < sizeof more / sizeof *more; i++) {
        lii_json_value value = lii_occurrence_get(o, more[i].in_notification);

        lii_json_member_value(w, more[i].name, value);
    }
    lii_json_close(w, '}');
}

li_status lii_events_of_s3(const lii_occurrence *o, li_trigger_answered done, void *user)
{
    const li_s3_occurrence *s3 = o->state;
    const struct change *c = change_of(s3->event_name);
    li_status status = LI_OK;
    lii_json_writer w;
    lii_buf text, arn;

    if (!c)
        return LI_E_NOTSUP;
    lii_buf_init(&text, lii_engine_allocator(o->engine));
    lii_buf_init(&arn, lii_engine_allocator(o->engine));
    lii_buf_addf(&arn, "arn:%s:s3:::%.*s", li_engine_get_partition(o->engine), (int)s3->bucket.len, s3->bucket.ptr);
    lii_json_begin(&w, &text);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "source", "aws.s3", LI_Z);
    lii_json_member_string(&w, "detailType", c->detail_type, LI_Z);
    lii_json_key(&w, "resources");
    lii_json_open(&w, '[');
    lii_json_string(&w, arn.data, arn.len);
    lii_json_close(&w, ']');
    lii_json_key(&w, "detail");
    write_detail(&w, o, c);
    lii_json_close(&w, '}');
    status = text.status == LI_OK ? arn.status : text.status;
    if (status == LI_OK)
        status = lii_events_begin(o->engine, lii_json_root(text.data, text.len), done, user, NULL, NULL);
    if (status != LI_OK)
        lii_engine_journal(o->engine, LI_STEP_TRIGGER, NULL, "", 0, "bus-not-told");
    lii_buf_fini(&text);
    lii_buf_fini(&arn);
    return status;
}
