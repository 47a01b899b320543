/* sam_event.c - the events of a SAM function, as the triggers and mappings that AWS's translator makes of them. */
#include "base/slice.h"
#include "template/properties.h"
#include "template/sam.h"
#include "template/skipped.h"

typedef void make(li_template *t, const lii_sam_event *e);

/* A map of some members by other names: "EventPattern=Pattern Description". */
static lii_node *renamed(li_template *t, const lii_sam_event *e, const char *words)
{
    lii_node *out = lii_tree_new(&t->tree, LII_MAP, NULL, e->at);
    const char *word, *mark, *end;

    for (word = words; *word; word = *end ? end + 1 : end) {
        const char *as = NULL;

        end = word + strcspn(word, " ");
        mark = memchr(word, '=', (size_t)(end - word));
        if (mark)
            as = lii_tree_copy(&t->tree, word, (size_t)(mark - word));
        if (mark)
            word = mark + 1;
        lii_copy(t, out, as, e->p, lii_tree_copy(&t->tree, word, (size_t)(end - word)));
    }
    return out;
}

/* What rules and schedules share. */
static void check_rule(li_template *t, const lii_sam_event *e)
{
    const lii_node *dead = lii_tree_get(e->p, "DeadLetterConfig");

    if (lii_tree_get(e->p, "State") && lii_tree_get(e->p, "Enabled"))
        lii_wrong_at(t, lii_tree_get(e->p, "State"), "State and Enabled cannot both be set");
    if (!lii_tree_is_map(dead))
        return;
    if (!lii_tree_get(dead, "Arn") == !lii_tree_get(dead, "Type"))
        lii_wrong_at(t, dead, "DeadLetterConfig must have either Arn or Type");
    else if (lii_tree_get(dead, "Type") && !lii_tree_is(lii_tree_get(dead, "Type"), "SQS"))
        lii_wrong_at(t, lii_tree_get(dead, "Type"), "the Type of DeadLetterConfig must be SQS");
    else if (lii_tree_is_map(lii_tree_get(lii_tree_get(e->raw, "DeadLetterConfig"), "QueueLogicalId")))
        lii_wrong_at(t, lii_tree_get(dead, "QueueLogicalId"),
                     "QueueLogicalId must be a string, not an intrinsic function");
}

/* With Type: SQS, SAM generates the queue. */
static void make_dead_letter_queue(li_template *t, const lii_sam_event *e, lii_node *with)
{
    lii_node *dead = lii_tree_get(with, "DeadLetterConfig");
    const char *id = lii_tree_text(dead, "QueueLogicalId");

    if (!lii_tree_get(dead, "Type"))
        return;
    if (!id)
        id = lii_tree_format(&t->tree, "%sQueue", e->name);
    lii_tree_put_text(&t->tree, dead, "Arn", lii_sam_queue(t, e->function, e->at, id, 0));
}

static void make_rule(li_template *t, const lii_sam_event *e)
{
    lii_node *rule =
        renamed(t, e, "EventPattern=Pattern EventBusName ScheduleExpression=Schedule Description State Enabled");
    const char *name = lii_tree_text(e->p, "Name");
    lii_node *with = renamed(t, e, "Input InputPath InputTransformer RetryPolicy DeadLetterConfig");
    const char *id = lii_tree_text(lii_tree_get(e->p, "Target"), "Id");

    check_rule(t, e);
    if (!id)
        id = lii_shorten(t, lii_tree_format(&t->tree, "%sLambdaTarget", e->name), 64);
    lii_tree_put_text(&t->tree, with, "Id", id);
    make_dead_letter_queue(t, e, with);
    if (!name)
        name = lii_tree_text(e->p, "RuleName");
    if (!name)
        name = lii_shorten(t, e->name, 64);
    lii_rule(t, e->function, e->at, name, rule, &e->target, with);
}

static void make_schedule(li_template *t, const lii_sam_event *e)
{
    const char *name = lii_tree_text(e->p, "Name");
    lii_node *with = renamed(t, e, "Input RetryPolicy DeadLetterConfig");

    check_rule(t, e);
    if (name && lii_tree_is_true(lii_tree_get(e->p, "OmitName")))
        lii_wrong_at(t, lii_tree_get(e->p, "Name"), "Name cannot be set together with OmitName");
    make_dead_letter_queue(t, e, with);
    lii_schedule(t, e->function, e->at, name ? name : lii_shorten(t, e->name, 64), e->p, &e->target, with);
}

/* The resource of the template that a property refers to. */
static lii_resource *referred(li_template *t, const lii_sam_event *e, const char *key, const char *type)
{
    const lii_node *raw = lii_tree_get(e->raw, key);
    const lii_node *ref = lii_tree_get(raw, "Ref");
    lii_resource *r = lii_tree_is_scalar(ref) ? lii_resource_find(t, ref->text) : NULL;

    if (r && strcmp(r->type, type) == 0)
        return r;
    lii_wrong_at(t, raw, "%s must be a !Ref to an %s in this template", key, type);
    return NULL;
}

static void make_bucket(li_template *t, const lii_sam_event *e)
{
    lii_resource *bucket = referred(t, e, "Bucket", "AWS::S3::Bucket");

    if (bucket)
        lii_bucket(t, e->function, e->at, lii_resource_name(t, bucket), lii_tree_get(e->p, "Events"),
                   lii_tree_get(lii_tree_get(lii_tree_get(e->p, "Filter"), "S3Key"), "Rules"), &e->target);
}

static void make_user_pool(li_template *t, const lii_sam_event *e)
{
    lii_resource *pool = referred(t, e, "UserPool", "AWS::Cognito::UserPool");
    const lii_node *triggers = lii_tree_get(e->p, "Trigger");
    const lii_node *each;

    if (!pool)
        return;
    for (each = lii_tree_first_of(triggers); each; each = lii_tree_next_of(triggers, each)) {
        if (!lii_tree_is_scalar(each))
            continue;
        if (!lii_first(t, "trigger %s of %s", each->text, pool->id))
            lii_wrong_at(t, each, "%s already has a %.100s trigger", pool->id, each->text);
        lii_user_pool(t, e->function, e->at, lii_user_pool_arn(t, pool), each->text,
                      lii_value_get(t, pool->properties, "LambdaConfig"), &e->target);
        lii_skipped_add_trigger(t, pool, each->text, &e->target);
    }
}

/* By way of a queue the function gets messages of SQS. */
static void make_topic(li_template *t, const lii_sam_event *e)
{
    const lii_node *by = lii_tree_get(e->p, "SqsSubscription");
    lii_node *mapping;
    const char *queue = lii_tree_text(by, "QueueArn");
    const char *topic = lii_tree_text(e->p, "Topic");
    const char *batch_size = lii_tree_text(by, "BatchSize");
    lii_target feed = { 0 };
    int is_fifo = lii_is_fifo_name(lii_slice(topic, LI_Z));

    if (!by || by->kind == LII_NULL || (by->kind == LII_BOOL && !lii_tree_is_true(by))) {
        lii_subscription(t, e->function, e->at,
                         renamed(t, e, "TopicArn=Topic FilterPolicy FilterPolicyScope RedrivePolicy"), &e->target);
        return;
    }
    if (lii_is_intrinsic(lii_tree_get(e->raw, "SqsSubscription")) ||
        (!lii_tree_is_true(by) && (!queue || !lii_tree_get(by, "QueueUrl")))) {
        lii_wrong_at(t, by, "SqsSubscription must be true, or have QueueArn and QueueUrl");
        return;
    }
    mapping = lii_tree_new(&t->tree, LII_MAP, NULL, e->at);
    if (!queue)
        queue = lii_sam_queue(t, e->function, e->at, lii_tree_format(&t->tree, "%sQueue", e->name), is_fifo);
    lii_tree_put_text(&t->tree, mapping, "EventSourceArn", queue);
    if (!batch_size)
        batch_size = "10";
    lii_tree_put(&t->tree, mapping, "BatchSize", lii_tree_new(&t->tree, LII_NUMBER, batch_size, by));
    if (lii_tree_is(lii_tree_get(by, "Enabled"), "false"))
        lii_warn_at(t, lii_tree_get(by, "Enabled"), "AWS ignores Enabled here, so the event source is enabled");
    lii_tree_put(&t->tree, mapping, "Enabled", lii_tree_new(&t->tree, LII_BOOL, "true", by));
    feed.place = lii_tree_text(mapping, "EventSourceArn");
    lii_subscription(t, e->function, e->at,
                     renamed(t, e, "TopicArn=Topic FilterPolicy FilterPolicyScope RedrivePolicy"), &feed);
    lii_mapping(t, e->function, e->at, &e->target, mapping);
}

static void make_logs(li_template *t, const lii_sam_event *e)
{
    lii_log_filter(t, e->function, e->at, e->name, e->p, &e->target);
}

static void make_topic_rule(li_template *t, const lii_sam_event *e)
{
    lii_topic_rule(t, e->function, e->at, lii_topic_rule_name(t, e->name), e->p, &e->target);
}

static void make_skill(li_template *t, const lii_sam_event *e)
{
    lii_node *o = lii_trigger(t, e->function, e->at, "alexa", &e->target);

    if (o && lii_tree_text(e->p, "SkillId"))
        lii_tree_put_text(&t->tree, o, "skillId", lii_tree_text(e->p, "SkillId"));
    else if (o)
        lii_tree_put_text(&t->tree, o, "skillIdVerification", "disable");
}

static const struct kind {
    const char *type;
    make *make;
    const char *needs; /* its required properties */
} kinds[] = {
    { "Api", lii_sam_api_event, "Path Method" },
    { "HttpApi", lii_sam_http_event, "" },
    { "SQS", lii_sam_polled_event, "Queue" },
    { "Schedule", make_rule, "Schedule" },
    { "ScheduleV2", make_schedule, "ScheduleExpression" },
    { "EventBridgeRule", make_rule, "" },
    { "CloudWatchEvent", make_rule, "" },
    { "S3", make_bucket, "Bucket Events" },
    { "SNS", make_topic, "Topic" },
    { "Kinesis", lii_sam_polled_event, "Stream StartingPosition" },
    { "DynamoDB", lii_sam_polled_event, "Stream StartingPosition" },
    { "MSK", lii_sam_polled_event, "Stream StartingPosition" },
    { "MQ", lii_sam_polled_event, "Broker" },
    { "SelfManagedKafka", lii_sam_polled_event, "" },
    { "DocumentDB", lii_sam_polled_event, "Cluster DatabaseName" },
    { "CloudWatchLogs", make_logs, "LogGroupName FilterPattern" },
    { "IoTRule", make_topic_rule, "Sql" },
    { "Cognito", make_user_pool, "UserPool Trigger" },
    { "AlexaSkill", make_skill, "" },
};
#define KINDS "Api HttpApi SQS Schedule ScheduleV2 EventBridgeRule CloudWatchEvent S3 SNS Kinesis DynamoDB MSK MQ SelfManagedKafka DocumentDB " \
    "CloudWatchLogs IoTRule Cognito AlexaSkill"

static void make_event(li_template *t, lii_resource *r, const lii_node *at, lii_target target)
{
    const char *type = lii_tree_text(at, "Type");
    const char *section;
    lii_sam_event e = { r,
                        at,
                        lii_tree_get(at, "Properties"),
                        NULL,
                        lii_tree_format(&t->tree, "%s%s", lii_unique_id(t, r->id), at->key),
                        target };
    const struct kind *kind = NULL;
    size_t i;

    if (!type) {
        if (at->kind == LII_MAP)
            lii_wrong_at(t, at, "Type is required");
        else
            lii_wrong_at(t, at, "an event must be a map with Type and Properties");
        return;
    }
    for (i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        if (strcmp(type, kinds[i].type) == 0)
            kind = &kinds[i];
    if (!kind) {
        lii_wrong_at(t, lii_tree_get(at, "Type"), "unknown event type \"%.100s\"%s", type,
                     lii_mean(t, type, KINDS, NULL));
        return;
    }
    if (e.raw && e.raw->kind != LII_MAP) {
        lii_wrong_at(t, e.raw, "Properties must be a map");
        return;
    }
    if (!e.raw)
        e.raw = lii_tree_new(&t->tree, LII_MAP, NULL, at);
    e.p = lii_value(t, e.raw);
    section = lii_tree_format(&t->tree, "Event::%s", type);
    if (!target.is_function && strcmp(type, "Schedule") == 0)
        section = "Event::StateMachineSchedule";
    if (lii_tree_is_map(e.p) &&
        lii_properties_check_names(t, section, e.raw, lii_tree_format(&t->tree, "an event of type %s", type)) &&
        lii_needs(t, e.raw, at, kind->needs))
        kind->make(t, &e);
    lii_properties_warn(t, section, e.raw);
}

void lii_sam_events(li_template *t, lii_resource *r)
{
    const lii_node *events = lii_tree_get(r->properties, "Events");
    const lii_node *config = lii_value_get(t, r->properties, "EventInvokeConfig");
    const lii_node *each;

    if (lii_tree_is_map(config))
        lii_sam_event_config(t, r, config);
    if (events && events->kind != LII_MAP && events->kind != LII_NULL)
        lii_wrong_at(t, events, "Events must be a map from event names to their definitions");
    for (each = lii_tree_first_member(events); each; each = each->next) {
        t->where = lii_tree_format(&t->tree, "%s: event %s", r->id, each->key);
        make_event(t, r, each, lii_target_of(t, r));
    }
}

/* A template runs without the parameters that only its state machines use, but their placeholders are no schedules. */
static int has_unknown_schedule(li_template *t, const lii_node *event)
{
    const lii_node *properties = lii_value_get(t, event, "Properties");
    const lii_node *schedule = lii_tree_get(properties, "Schedule");

    if (!schedule)
        schedule = lii_tree_get(properties, "ScheduleExpression");
    return schedule && schedule->is_unknown;
}

/* Returns the name of a property that is a parameter without a value, or NULL. Its placeholder is empty. */
static const char *find_unset_property(li_template *t, const lii_node *event)
{
    static const char dispensable[] = "Description PermissionsBoundary RoleArn";
    const lii_node *properties = lii_value_get(t, event, "Properties");

    for (const lii_node *each = lii_tree_first_member(properties); each; each = each->next) {
        int is_unset = each->is_unknown && lii_tree_is(each, "");

        if (is_unset && !lii_is_listed(dispensable, each->key))
            return each->key;
    }
    return NULL;
}

/* api_warn.c warns of an event of the type Api. */
void lii_sam_state_machine_events(li_template *t, lii_resource *r, const char *arn)
{
    static const char types[] = "Schedule ScheduleV2 EventBridgeRule CloudWatchEvent";
    const lii_node *events = lii_tree_get(r->properties, "Events");

    for (const lii_node *each = lii_tree_first_member(events); each; each = each->next) {
        const char *type = lii_tree_text_or(lii_tree_get(each, "Type"), "");
        const char *unset;

        if (strcmp(type, "Api") == 0)
            continue;
        t->where = lii_tree_format(&t->tree, "%s: event %s", r->id, each->key);
        unset = find_unset_property(t, each);
        if (unset)
            lii_warn_at(
                t, each,
                "the event does not start the state machine, because its %.100s uses a parameter that has no value; "
                "pass %s NAME=VALUE",
                unset, lii_parameter_option(t));
        else if (has_unknown_schedule(t, each))
            lii_warn_at(t, each, "the event does not start the state machine, because its schedule has no value here");
        else if (lii_is_listed(types, type))
            make_event(t, r, each, (lii_target){ .place = arn });
        else
            lii_warn_at(t, each, "the event does not start the state machine, because its Type must be one of: %s",
                        types);
    }
    t->where = r->id;
}
