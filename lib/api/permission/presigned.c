/* presigned.c - checks the presigned URLs in a function's response, because signing sends no request that check.c could
 * see. The Runtime API calls it on the server, and check.c for the packages of Node.js and Go. */
#include <ctype.h>

#include "api/permission/permission.h"
#include "base/os.h"

enum { PRESIGNED_JUDGED_MAX = 100 }; /* in one response */

/* The names of the access key, in a query or among the fields of a form. */
static const char *const signing_marks[] = { "X-Amz-Credential", "x-amz-credential", "AWSAccessKeyId" };

/* Returns {NULL, 0} if the text does not have the mark. */
static li_slice text_after_mark(li_slice text, const char *mark)
{
    const char *found = text.len > 0 ? lii_memmem(text.ptr, text.len, mark, strlen(mark)) : NULL;

    if (!found)
        return lii_piece(NULL, 0);
    found += strlen(mark);
    return lii_piece(found, (size_t)(text.ptr + text.len - found));
}

int lii_presigned_is_in(li_slice text)
{
    size_t i;

    for (i = 0; i < sizeof signing_marks / sizeof *signing_marks; i++)
        if (text_after_mark(text, signing_marks[i]).ptr)
            return 1;
    return 0;
}

/* A URL does not show its method, but some SDKs name the operation in x-id. Returns NULL if the action is not known. */
static const char *find_presigned_action(li_slice query)
{
    static const char operations[] = "GetObject PutObject UploadPart DeleteObject";
    static const char *const actions[] = { "s3:GetObject", "s3:PutObject", "s3:PutObject", "s3:DeleteObject" };
    li_slice id = text_after_mark(query, "x-id=");
    size_t len = 0;
    int place;

    if (!id.ptr || text_after_mark(query, "versionId=").ptr)
        return NULL;
    while (len < id.len && isalpha((unsigned char)id.ptr[len]))
        len++;
    place = lii_word_place(operations, ' ', lii_piece(id.ptr, len));
    return place < 0 ? NULL : actions[place];
}

/* Returns the action and writes the ARN, or returns NULL. A real access key is not that of a local function. */
static const char *read_presigned_url(li_slice word, char arn[LII_NEED_ARN])
{
    li_slice url = text_after_mark(word, "://");
    int has_real_key = text_after_mark(url, "Credential=AKIA").ptr || text_after_mark(url, "Credential=ASIA").ptr;
    lii_sdk_call call = { .roles = NULL };

    if (!url.ptr || text_after_mark(url, "://").ptr || has_real_key)
        return NULL;
    lii_sdk_call_split_url(&call, url);
    return lii_s3_write_arn(&call, arn) ? find_presigned_action(call.query) : NULL;
}

/* All functions sign with the same key here, and a function may pass on the URL of another. For a bucket outside
 * the template, only the roles are compared. */
static int may_any_function_sign(lii_need need, int is_outside)
{
    const li_private_roles *roles;
    const lii_table_slot *slot;
    size_t i;

    for (roles = need.stacks; roles; roles = roles->older)
        for (i = 0; (slot = lii_table_next(&roles->by_lineage, &i)) != NULL; i++) {
            const lii_entity *function = slot->value;
            lii_judgement judged;

            need.role = function->role;
            judged = lii_need_judge(roles, &need);
            if (!lii_is_refusal(judged.verdict) && !(is_outside && judged.doubt == LII_DOUBT_OUTSIDE_RESOURCE))
                return 1;
        }
    return 0;
}

static int is_presigned_finding(lii_judgement judged)
{
    return lii_is_refusal(judged.verdict) || judged.is_suspect;
}

/* Returns LII_CALL_*. A word that is not a readable URL is listed as not judged. */
static int judge_presigned_locked(li_api *api, const li_private_roles *roles, const lii_entity *function, li_slice word)
{
    lii_need need = { .who = function->id, .role = function->role, .stacks = api->checks.roles };
    lii_judgement judged = { .verdict = LII_IAM_UNKNOWN, .doubt = LII_DOUBT_PRESIGNED };
    char arn[LII_NEED_ARN], subject[LII_SUBJECT_SIZE];
    const char *action = read_presigned_url(word, arn);

    if (action) {
        need.actions = lii_slice(action, LI_Z);
        need.resources[0] = lii_slice(arn, LI_Z);
        judged = lii_need_judge(roles, &need);
    }
    if (is_presigned_finding(judged) && may_any_function_sign(need, judged.is_suspect))
        judged = (lii_judgement){ .verdict = LII_IAM_UNKNOWN, .doubt = LII_DOUBT_SIGNER };
    if (judged.verdict == LII_IAM_ALLOWED)
        return LII_CALL_ALLOWED;
    if (is_presigned_finding(judged))
        lii_need_report(api, roles, &need, judged.verdict, NULL, LII_PRESIGNED_NOTE);
    if (lii_is_refusal(judged.verdict))
        return LII_CALL_REFUSED;
    lii_need_write_subject(&need, judged.cause, subject);
    lii_unjudged_add(&api->checks.unjudged, judged.doubt, subject, 1);
    return LII_CALL_UNJUDGED;
}

/* The response is not parsed, because a URL may be in JSON or HTML within a string. The URLs above the limit count as
 * one that is not judged. */
static void judge_response_locked(li_api *api, const li_private_roles *roles, const lii_entity *function, li_slice text)
{
    size_t at = 0;
    int n = 0;

    while (at < text.len && n <= PRESIGNED_JUDGED_MAX) {
        li_slice word = lii_piece(text.ptr + at, 0);

        while (at + word.len < text.len && !strchr("\"' <>\n", word.ptr[word.len]))
            word.len++;
        at += word.len + 1;
        if (!lii_presigned_is_in(word))
            continue;
        if (n++ == PRESIGNED_JUDGED_MAX)
            word = LII_S("");
        api->checks.n_calls[judge_presigned_locked(api, roles, function, word)]++;
    }
}

void lii_presigned_check(li_api *api, const char *name, li_slice response)
{
    uint32_t lineage = lii_lineage_of_function(api->engine, name);
    const lii_entity *function = NULL;
    const li_private_roles *roles;

    pthread_mutex_lock(&api->checks.lock);
    for (roles = api->checks.roles; roles && !function; roles = roles->older) {
        function = lii_table_get(&roles->by_lineage, (const char *)&lineage, sizeof lineage);
        if (function)
            judge_response_locked(api, roles, function, response);
    }
    pthread_mutex_unlock(&api->checks.lock);
}
