/* kinds.h - the kinds that every engine has. */
#ifndef LII_TRIGGER_KINDS_KINDS_H
#define LII_TRIGGER_KINDS_KINDS_H

#include "trigger/change/change.h"

extern const lii_trigger_kind lii_custom_kind;
extern const lii_trigger_kind lii_s3_kind;
extern const lii_trigger_kind lii_schedule_kind;

/* ---- schedule.c */
void lii_scheduled_event(const li_trigger *t, const lii_occurrence *o, lii_buf *event); /* of a rule (TRG-55) */

/* ---- s3.c: the state of an occurrence is a li_s3_occurrence with all its defaults */

/* ---- s3_events.c: pure */
extern const char lii_s3_choices[];      /* all types: "A|B|C" */
enum { LII_S3_HAS_SIZE = 1, LII_S3_HAS_ETAG = 2, LII_S3_HAS_SEQUENCER = 4 };
int lii_s3_event_find(li_slice name, uint64_t *mask);   /* of a configuration, "s3:…": 0; -1: no such type */
int lii_s3_event_named(li_slice name, uint64_t *mask);  /* of an occurrence: 0; -1: new in a family, -2: none */
uint32_t lii_s3_event_parts(li_slice name);

/* The object's ETag. If the application gave none, this makes one up from the occurrence's random IDs, and writes it to made_up. */
static inline li_slice lii_s3_etag(const li_s3_occurrence *s3, const lii_occurrence *o, char made_up[32])
{
    if (s3->etag.ptr)
        return s3->etag;
    lii_id_hex(o->ids[3].bytes, 16, made_up);
    return (li_slice){ made_up, 32 };
}

#endif
