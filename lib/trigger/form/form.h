/* form.h - makes a trigger of its options, and reads them. fields.h validates options and documents, and template.h fills templates. */
#ifndef LII_TRIGGER_FORM_FORM_H
#define LII_TRIGGER_FORM_FORM_H

#include "trigger/trigger.h"

/* ---- option_error.c */
li_status lii_option_wrong(const char *member, li_error *err, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
li_status lii_occurrence_wrong(const char *member, li_error *err, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* ---- options.c */
/* A trigger with its options read and its kind's state; not in the registry. */
li_status lii_trigger_make(li_engine *engine, const lii_trigger_kind *kind, li_slice function, li_slice options,
                           li_slice id, li_trigger **out, li_error *err);
/* The same for a spec, with its unique key. */
li_status lii_trigger_make_as(li_engine *engine, const lii_trigger_kind *kind, const li_trigger_spec *spec, li_trigger **out, li_error *err);
void lii_trigger_release(li_trigger *trigger);
/* A zeroed state for kind->code->prepare; NULL: the error says no memory. */
void *lii_state_new(li_trigger *t, size_t size, li_error *err);
int lii_matches(const li_trigger *t, const lii_occurrence *o);
void lii_build(const li_trigger *t, const lii_occurrence *o, lii_buf *event);
void lii_build_template(const li_trigger *t, const lii_occurrence *o, const char *text, lii_buf *event);
int lii_are_rivals(const li_trigger *a, const li_trigger *b);
/* Options by name; an absent one is {NULL, 0}, 0 or type NONE unless the form has a default. */
li_slice lii_option_text(const li_trigger *t, const char *name);
int64_t lii_option_number(const li_trigger *t, const char *name);
lii_json_value lii_option_json(const li_trigger *t, const char *name);
/* Members by name; dots go down. */
lii_json_value lii_occurrence_get(const lii_occurrence *o, const char *path);
lii_firing *lii_firing_of(const li_trigger *t); /* NULL: it does not fire by the clock */
int lii_last_run_is_kept(const li_trigger *t);

#endif
