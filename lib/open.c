/* open.c - li_engine_new: an engine, and the registries above it that keep what they have in its store. */
#include "mapping/mapping.h"
#include "trigger/mark.h"

static const lii_stored stored[] = {
    { "policy", NULL, lii_policy_follow, NULL, NULL },
    { "trigger", lii_triggers_live, NULL, lii_triggers_follow, lii_triggers_store_lost },
    { LII_MARK_TABLE, NULL, NULL, lii_marks_follow, NULL },
    { "mapping", lii_mappings_live, lii_mapping_follow, NULL, NULL },
    { NULL, NULL, NULL, NULL, NULL },
};

li_status li_engine_new(li_engine **engine, const li_engine_options *options, li_error *err)
{
    return lii_engine_new(engine, options, stored, err);
}
