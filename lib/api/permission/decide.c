/* decide.c - judges a need by the policies of its role and of its resource. The names here are not those on AWS, so this
 * file also says when a pattern that does not match may do so there. */
#include <ctype.h>
#include <stdio.h>

#include "api/permission/permission.h"
#include "base/crc.h"
#include "base/format/names.h"
#include "base/glob.h"
#include "base/os.h"

/* ---- patterns that may match on AWS */

static int has_text(li_slice text, li_slice part)
{
    return part.len > 0 && lii_memmem(text.ptr, text.len, part.ptr, part.len) != NULL;
}

static li_slice before_wildcard(li_slice pattern)
{
    size_t n = 0;

    while (n < pattern.len && pattern.ptr[n] != '*' && pattern.ptr[n] != '?')
        n++;
    return lii_piece(pattern.ptr, n);
}

static int begin_alike(li_slice a, li_slice b)
{
    return memcmp(a.ptr, b.ptr, a.len < b.len ? a.len : b.len) == 0;
}

static int has_placeholder(const li_private_roles *roles, li_slice name)
{
    return has_text(name, roles->placeholder) || has_text(name, LII_S("000000000000")) ||
           has_text(name, lii_slice(roles->region, LI_Z));
}

/* Whether a pattern begins with the name of a resource in the templates, as it does if it was built with Ref. */
static int names_declared(const li_private_roles *roles, li_slice text, const lii_arn *arn, li_slice literal)
{
    char named[LII_NEED_ARN];

    snprintf(named, sizeof named, "%.*s%.*s", (int)(arn->resource.ptr - text.ptr), text.ptr, (int)literal.len,
             literal.ptr);
    return lii_entity_find(roles, lii_arn_owner(lii_slice(named, LI_Z))) != NULL;
}

/* The number of letters and digits after a name's last hyphen, or 0 if the name does not end like that. */
static size_t random_suffix_len(li_slice name)
{
    size_t n = 0;

    while (n < name.len && isalnum((unsigned char)name.ptr[name.len - 1 - n]))
        n++;
    return n < name.len && name.ptr[name.len - 1 - n] == '-' ? n : 0;
}

/* Secrets Manager adds a hyphen and six random characters to the name of a secret. */
static int is_deployed_secret(const lii_arn *given, const lii_arn *arn)
{
    enum { RANDOM_LEN = 6 };

    return lii_slice_is(arn->service, "secretsmanager") && random_suffix_len(given->resource) == RANDOM_LEN &&
           given->resource.len == arn->resource.len + 1 + RANDOM_LEN && begin_alike(given->resource, arn->resource);
}

/* CloudFormation would call the resource STACK-LOGICALID-RANDOM. A wildcard within the name may match that, and so may a
 * name that was copied from a deployment. */
static int may_match_generated(const li_private_roles *roles, li_slice text, const lii_arn *arn, li_slice pattern,
                               const lii_arn *given)
{
    enum { RANDOM_LEN_MIN = 12 };
    li_slice literal = before_wildcard(given->resource);
    li_slice owner = lii_arn_owner(text);
    const lii_entity *entity = lii_entity_find(roles, owner);
    const char *name = owner.ptr + owner.len;
    li_slice type;

    if (!entity || !entity->is_generated)
        return 0;
    while (name > arn->resource.ptr && name[-1] != '/' && name[-1] != ':')
        name--;
    type = lii_piece(arn->resource.ptr, (size_t)(name - arn->resource.ptr));
    if (!begin_alike(literal, type))
        return 0;
    if (random_suffix_len(lii_arn_owner(pattern)) >= RANDOM_LEN_MIN)
        return 1;
    if (literal.len == given->resource.len)
        return 0;
    return literal.len <= type.len || !memchr(literal.ptr + type.len, '/', literal.len - type.len);
}

/* A principal may name a role with its path, as in role/PATH/NAME, or by a session, as in assumed-role/NAME/SESSION. */
static int may_name_role(li_slice principal, li_slice role)
{
    const char *name = role.ptr + role.len;
    char segment[LII_NEED_ARN], segments[LII_NEED_ARN];

    while (name > role.ptr && name[-1] != '/')
        name--;
    snprintf(segment, sizeof segment, "/%.*s/", (int)(role.ptr + role.len - name), name);
    snprintf(segments, sizeof segments, "%.*s/", (int)principal.len, principal.ptr);
    return strstr(segments, segment) != NULL;
}

/* IAM does not document whether ? takes a byte or a character. */
static int may_count_characters(li_slice pattern, li_slice text)
{
    size_t i;

    if (!has_text(pattern, LII_S("?")) || !begin_alike(before_wildcard(pattern), text))
        return 0;
    for (i = 0; i < text.len; i++)
        if ((unsigned char)text.ptr[i] >= 0x80)
            return 1;
    return 0;
}

/* An action without a resource may also be allowed by a pattern for all resources of a type. */
static int may_match_all(li_slice pattern)
{
    lii_arn given;

    if (lii_arn_parse(pattern.ptr, pattern.len, &given) != 0 || before_wildcard(given.resource).len == 0)
        return 1;
    return lii_word_place("table/* stream/* secret:*", ' ', given.resource) >= 0;
}

/* The partition, the region and the account are not compared, because a literal one may be the user's own. */
static int may_match_arn(const li_private_roles *roles, li_slice pattern, li_slice text)
{
    lii_arn given, arn;
    li_slice literal;

    if (lii_arn_parse(text.ptr, text.len, &arn) != 0)
        return 0;
    if (lii_arn_parse(pattern.ptr, pattern.len, &given) != 0) /* as in arn:aws:sqs:eu-west-1:* */
        return has_text(pattern, LII_S("*")) && has_text(pattern, arn.service);
    if (lii_slice_is(arn.service, "iam") && may_name_role(given.resource, arn.resource))
        return 1;
    if (!lii_glob_is(given.service, arn.service))
        return 0;
    if (lii_glob_is(given.resource, arn.resource) || is_deployed_secret(&given, &arn))
        return 1;
    if (may_count_characters(given.resource, arn.resource))
        return 1;
    literal = before_wildcard(given.resource);
    if (text.ptr[text.len - 1] == '*' && begin_alike(literal, before_wildcard(arn.resource)))
        return 1;
    if (names_declared(roles, text, &arn, literal))
        return 0;
    if (has_placeholder(roles, given.resource) || has_placeholder(roles, lii_arn_owner(arn.resource)))
        return 1;
    return may_match_generated(roles, text, &arn, pattern, &given);
}

static int may_match_on_aws(const void *user, li_slice pattern, li_slice text)
{
    static const li_slice domain = { ".amazonaws.com", sizeof ".amazonaws.com" - 1 };
    const li_private_roles *roles = user;
    int has_variable = has_text(pattern, LII_S("${"));

    if (has_variable || lii_slice_is(text, roles->account))
        return 1;
    if (lii_slice_is(text, "*"))
        return may_match_all(pattern);
    if (lii_looks_like_arn(text.ptr, text.len))
        return may_match_arn(roles, pattern, text);
    if (!has_text(text, domain)) /* the value of a condition's key */
        return has_placeholder(roles, text) || has_placeholder(roles, pattern) || has_text(text, LII_S("{{resolve:"));
    /* logs.eu-west-1.amazonaws.com is logs.amazonaws.com */
    return begin_alike(pattern, lii_piece(text.ptr, text.len - domain.len + 1));
}

/* For an action that is checked alone, and so has no resource. */
static int may_match_anything(const void *user, li_slice pattern, li_slice text)
{
    (void)user;
    (void)pattern;
    (void)text;
    return 1;
}

/* ---- the statements */

const lii_entity *lii_role_each_statement(const lii_entity *role, void (*each)(void *user, lii_json_value statement),
                                          void *user)
{
    const lii_grant_item *item, *inner;
    const lii_entity *unknown = NULL;

    for (item = role->first; item; item = item->next) {
        if (!item->policy) {
            each(user, item->statement);
            continue;
        }
        if (!lii_entity_is_known(item->policy))
            unknown = item->policy;
        for (inner = item->policy->first; inner; inner = inner->next)
            each(user, inner->statement);
    }
    return unknown;
}

typedef struct need_tally {
    lii_iam_request request;
    lii_iam_tally tally;
    lii_doubt of_allow, of_deny; /* of the first statement with that effect that may apply */
} need_tally;

/* Finds why a statement only may apply, by leaving out one source of doubt after the other. */
static lii_doubt find_doubt(lii_json_value statement, lii_iam_request request)
{
    lii_iam_tally ignored = { LII_IAM_NO, LII_IAM_NO, 0 };

    request.has = LII_IAM_NO_CONDITIONS;
    if (lii_iam_add(&ignored, statement, &request) == LII_IAM_YES)
        return request.service.len > 0 ? LII_DOUBT_SOURCE : LII_DOUBT_CONDITION;
    request.may_match = NULL;
    if (lii_iam_add(&ignored, statement, &request) == LII_IAM_MAYBE)
        return LII_DOUBT_VALUE;
    return request.resource.len > 0 ? LII_DOUBT_NAME : LII_DOUBT_ONLY_ACTION;
}

static void tally_statement(void *user, lii_json_value statement)
{
    need_tally *sum = user;

    if (lii_iam_add(&sum->tally, statement, &sum->request) != LII_IAM_MAYBE)
        return;
    if (sum->tally.allows == LII_IAM_MAYBE && !sum->of_allow)
        sum->of_allow = find_doubt(statement, sum->request);
    if (sum->tally.denies == LII_IAM_MAYBE && !sum->of_deny)
        sum->of_deny = find_doubt(statement, sum->request);
}

/* Unlike lii_entity_find, this also finds one whose statements are not all known. */
static const lii_entity *find_mentioned(const li_private_roles *roles, li_slice arn)
{
    return arn.len > 0 ? lii_table_get(&roles->entities, arn.ptr, arn.len) : NULL;
}

/* entity may be NULL. */
static int may_allow(const lii_entity *entity, const lii_iam_request *request)
{
    need_tally sum = { .request = *request };

    if (!entity)
        return 0;
    if (lii_role_each_statement(entity, tally_statement, &sum) || entity->n_items > LII_GRANT_ITEMS_MAX)
        return 1;
    return sum.tally.allows != LII_IAM_NO;
}

/* ---- grants that the role and the resource do not show */

/* Whether the Names of a fact have the last segment of an ARN. */
static int is_among_names(lii_json_value names, li_slice arn)
{
    size_t at = arn.len;
    char key[9];

    while (at > 0 && arn.ptr[at - 1] != '/' && arn.ptr[at - 1] != ':')
        at--;
    snprintf(key, sizeof key, "%08x", (unsigned)lii_crc32(arn.ptr + at, arn.len - at));
    return lii_json_get(names, key, LI_Z).type != LII_JSON_NONE;
}

/* A stack can know a generated name only from its parameters. */
static int is_known_to_unread_stack(const li_private_roles *roles, const lii_entity *entity)
{
    const lii_entity *stacks = find_mentioned(roles, LII_S(LII_UNREAD_STACKS));
    const lii_grant_item *item;

    if (!stacks || !entity)
        return 0;
    for (item = stacks->first; item; item = item->next)
        if (is_among_names(item->statement, entity->arn))
            return 1;
    return !entity->is_generated || stacks->n_items > LII_GRANT_ITEMS_MAX;
}

/* Stacks that are applied one after the other have separate indexes. */
static int may_other_stack_allow(const li_private_roles *roles, const lii_need *need, const lii_iam_request *request)
{
    const li_private_roles *other;

    for (other = need->stacks; other; other = other->older) {
        const lii_entity *role = find_mentioned(other, need->role);

        if (other == roles)
            continue;
        if (role && !role->is_declared && may_allow(role, request))
            return 1;
        if (may_allow(find_mentioned(other, lii_arn_owner(need->resources[0])), request))
            return 1;
    }
    return 0;
}

static int can_have_policy(li_slice arn)
{
    if (arn.len == 0 || lii_slice_is(arn, "*"))
        return 0;
    return !lii_arn_is_of(arn.ptr, arn.len, "ssm") && !lii_arn_is_of(arn.ptr, arn.len, "states") &&
           !lii_arn_is_of(arn.ptr, arn.len, "execute-api");
}

/* For a request that no known statement allows. */
static lii_doubt find_hidden_grant(const li_private_roles *roles, const lii_need *need, const lii_iam_request *request)
{
    const lii_entity *role = lii_entity_find(roles, need->role);
    const lii_entity *resource = find_mentioned(roles, lii_arn_owner(need->resources[0]));
    int is_of_function = lii_arn_is_of(need->resources[0].ptr, need->resources[0].len, "lambda");

    if (is_known_to_unread_stack(roles, role ? role : resource))
        return LII_DOUBT_UNREAD;
    if (role && may_allow(find_mentioned(roles, LII_S(LII_ANY_ROLE)), request))
        return LII_DOUBT_GRANTEE;
    if (is_of_function && may_allow(find_mentioned(roles, LII_S(LII_ANY_FUNCTION)), request))
        return LII_DOUBT_GRANTEE;
    if (may_other_stack_allow(roles, need, request))
        return LII_DOUBT_OTHER_STACK;
    if (!can_have_policy(need->resources[0]) || (resource && lii_entity_is_known(resource)))
        return LII_DOUBT_NONE;
    return resource && resource->is_declared ? LII_DOUBT_SIZE : LII_DOUBT_OUTSIDE_RESOURCE;
}

/* ---- resources outside the templates */

typedef struct naming_search {
    lii_arn owner;
    int is_named;
} naming_search;

/* A pattern for all resources of a type names none. */
static void search_statement(void *user, lii_json_value statement)
{
    naming_search *search = user;
    lii_json_value resources = lii_json_get(statement, "Resource", LI_Z);
    lii_json_value each;
    size_t at = 0;

    if (!lii_slice_is(lii_fact_text(statement, "Effect"), "Allow"))
        return;
    while (lii_iam_next(resources, &at, &each)) {
        li_slice pattern;
        lii_arn given;

        if (each.type != LII_JSON_STRING)
            continue;
        pattern = lii_arn_owner(lii_piece(each.ptr + 1, each.len - 2));
        if (lii_arn_parse(pattern.ptr, pattern.len, &given) != 0 || may_match_all(pattern))
            continue;
        if (lii_slice_equal(given.service, search->owner.service) &&
            lii_glob_is(given.resource, search->owner.resource))
            search->is_named = 1;
    }
}

/* Whether the role names the resource, and so is evidently meant to give the access. A role that does not may rightly
 * rely on the resource's own policy, as for a public bucket. */
static int is_suspect(const li_private_roles *roles, const lii_need *need, const lii_iam_request *request)
{
    const lii_entity *role = lii_entity_find(roles, need->role);
    li_slice owner = lii_arn_owner(need->resources[0]);
    naming_search search = { .is_named = 0 };

    if (!role || lii_arn_parse(owner.ptr, owner.len, &search.owner) != 0)
        return 0;
    if (may_allow(find_mentioned(roles, owner), request))
        return 0;
    lii_role_each_statement(role, search_statement, &search);
    return search.is_named;
}

/* ---- the verdict */

static lii_judgement in_doubt(lii_doubt doubt, li_slice cause)
{
    return (lii_judgement){ .verdict = LII_IAM_UNKNOWN, .doubt = doubt, .cause = cause };
}

/* Within one account, either the role or the resource may allow a request, and either may deny it. */
static lii_judgement judge_one(const li_private_roles *roles, const lii_need *need, const lii_iam_request *request)
{
    const lii_entity *role = lii_entity_find(roles, need->role);
    const lii_entity *resource = lii_entity_find(roles, lii_arn_owner(need->resources[0]));
    need_tally sum = { .request = *request };
    const lii_entity *policy = role ? lii_role_each_statement(role, tally_statement, &sum) : NULL;
    lii_judgement result = { .doubt = LII_DOUBT_NONE };

    if (resource)
        lii_role_each_statement(resource, tally_statement, &sum);
    result.verdict = lii_iam_conclude(&sum.tally);
    if (result.verdict == LII_IAM_ALLOWED)
        return resource && resource->has_key ? in_doubt(LII_DOUBT_KEY, LII_S("")) : result;
    if (result.verdict == LII_IAM_UNKNOWN)
        return in_doubt(sum.tally.allows == LII_IAM_YES ? sum.of_deny : sum.of_allow, LII_S(""));
    if (roles->is_partial || result.verdict == LII_IAM_INVALID)
        return in_doubt(LII_DOUBT_UNREAD, LII_S(""));
    if (result.verdict == LII_IAM_DENIED)
        return result;
    if (policy)
        return in_doubt(policy->is_declared ? LII_DOUBT_SIZE : LII_DOUBT_POLICY, policy->arn);
    result.doubt = find_hidden_grant(roles, need, request);
    if (result.doubt)
        result.verdict = LII_IAM_UNKNOWN;
    result.is_suspect = result.doubt == LII_DOUBT_OUTSIDE_RESOURCE && is_suspect(roles, need, request);
    return result;
}

/* Of two ways to be allowed, the more promising one counts. */
static lii_judgement better_judgement(lii_judgement a, lii_judgement b)
{
    if (b.verdict == LII_IAM_ALLOWED || lii_is_refusal(a.verdict))
        return b;
    return a.doubt == LII_DOUBT_OUTSIDE_RESOURCE && b.doubt && !b.is_suspect ? b : a;
}

/* Tries each form of the resource and of the source. On AWS, the SDKs and the services use TLS. */
static lii_judgement judge_action(const li_private_roles *roles, const lii_need *need, li_slice action)
{
    li_slice account = lii_slice(need->service.len > 0 ? roles->account : NULL, LI_Z);
    lii_iam_key keys[] = { { "aws:SourceArn", { NULL, 0 } },
                           { "aws:SourceAccount", account },
                           { "aws:SourceOwner", account },
                           { "aws:SecureTransport", LII_S("true") },
                           { "events:source", need->event_source },
                           { "events:detail-type", need->detail_type },
                           { NULL, { NULL, 0 } } };
    lii_iam_request request = { .action = action, .service = need->service, .role = need->role };
    lii_judgement best = { .verdict = LII_IAM_NOT_ALLOWED };
    int i;

    request.has = LII_IAM_SOME_KEYS;
    request.keys = keys;
    request.may_match = need->resources[0].len > 0 ? may_match_on_aws : may_match_anything;
    request.user = roles;
    for (i = 0; i < 2 && best.verdict != LII_IAM_ALLOWED; i++) {
        if (i > 0 && need->resources[i].len == 0 && need->sources[i].len == 0)
            break;
        if (i == 0 || need->resources[i].len > 0)
            request.resource = need->resources[i];
        if (need->sources[i].len > 0)
            keys[0].value = need->sources[i];
        best = better_judgement(best, judge_one(roles, need, &request));
    }
    return best;
}

lii_judgement lii_need_judge(const li_private_roles *roles, const lii_need *need)
{
    const lii_entity *role = find_mentioned(roles, need->role);
    lii_judgement best = { .verdict = LII_IAM_NOT_ALLOWED };
    li_slice rest = need->actions;

    if (need->actions.len == 0)
        return in_doubt(LII_DOUBT_SERVICE, LII_S(""));
    if (need->service.len == 0 && !lii_entity_find(roles, need->role))
        return in_doubt(role && role->is_declared ? LII_DOUBT_SIZE : LII_DOUBT_OUTSIDE_ROLE, need->role);
    for (;;) {
        li_slice action = lii_first_word(rest);

        best = better_judgement(best, judge_action(roles, need, action));
        if (best.verdict == LII_IAM_ALLOWED || action.len == rest.len)
            return best;
        rest = lii_piece(rest.ptr + action.len + 1, rest.len - action.len - 1);
    }
}
