/* summary.c - says how many calls were checked, and lists what was not judged, with each reason and its remedy. The
 * packages and the web console read that from a route, and the server logs it when it stops. */
#include <stdio.h>

#include "api/findings.h"
#include "api/permission/permission.h"
#include "base/log.h"

enum { SUBJECTS_MAX = 50 }; /* for each doubt */

#define IN_ONE_LOAD "In a test, call load([\"data\", \"app\"]), or LoadAll in Go."

static const char *const doubt_texts[LII_DOUBTS] = {
    [LII_DOUBT_OUTSIDE_RESOURCE] =
        "The role does not allow it, but the resource is outside the template and may have a policy of its own. "
        "Allow it in the role, or load both stacks together. " IN_ONE_LOAD,
    [LII_DOUBT_OUTSIDE_ROLE] = "The role is outside the template. "
                               "Declare it there, or load both stacks together. " IN_ONE_LOAD,
    [LII_DOUBT_POLICY] = "The role has a managed policy that is not known here. "
                         "Declare that policy in the project, or allow the action in the role itself.",
    [LII_DOUBT_VALUE] = "A statement has a value that only AWS can resolve. "
                        "Give that import or parameter a value, or load the stack that exports it. "
                        "Replace a dynamic reference with a parameter.",
    [LII_DOUBT_NAME] = "A statement may match only on AWS, where names, the account and the region differ. "
                       "Build its ARN with !Ref, !GetAtt, AWS::AccountId and AWS::Region.",
    [LII_DOUBT_CONDITION] = "A statement has a condition that is not evaluated here. "
                            "Try it in IAM's policy simulator.",
    [LII_DOUBT_SOURCE] = "A permission is limited to a source that is not fully known here. "
                         "Compare its SourceArn or Condition with the trigger.",
    [LII_DOUBT_GRANTEE] = "A grant could allow it, but only AWS can resolve its role or function. "
                          "Name that with !Ref, or give its import a value.",
    [LII_DOUBT_OTHER_STACK] = "A stack that was loaded separately may allow it. "
                              "Load both stacks as one project.",
    [LII_DOUBT_UNREAD] = "A macro, module, included file or nested stack was not read, and may allow it. "
                         "Load the processed template with local files, or allow it in the template itself.",
    [LII_DOUBT_SIZE] = "A role, policy or resource has more than 200 statements. "
                       "Merge some of them.",
    [LII_DOUBT_ONLY_ACTION] =
        "The role allows the action on some resources, which are not compared for this operation. "
        "Compare the statement's Resource with the call.",
    [LII_DOUBT_KEY] = "The action is allowed, but the resource has a KMS key, whose permissions are not checked. "
                      "Make sure that the caller may use that key.",
    [LII_DOUBT_PASSED_ROLE] = "The call also needs iam:PassRole, which is not checked. "
                              "Make sure that the role allows it.",
    [LII_DOUBT_OPERATION] = "The permissions of this request are not known here. "
                            "Look them up in AWS's Service Authorization Reference.",
    [LII_DOUBT_CREDENTIALS] = "The call has other credentials than the function's. "
                              "Unless it is meant to assume a role, let its client use the default credentials.",
    [LII_DOUBT_MOCK] = "A stub has answered the call before it became a request. "
                       "Let the engine, moto or an emulator answer it.",
    [LII_DOUBT_CALLER] = "The request does not show which function has sent it. "
                         "Use a current AWS SDK, and do not set its application ID.",
    [LII_DOUBT_SERVICE] = "A resource makes calls on AWS that are not checked here. "
                          "Compare them with its role, or with the policy of its target.",
    [LII_DOUBT_UNCERTAIN] = "The role lacks an action that AWS documents, but may not require. "
                            "Allow it in the role.",
    [LII_DOUBT_PRESIGNED] = "A response has a presigned URL or form whose action or signer is not known here. "
                            "Make sure that the signer's role allows its use.",
    [LII_DOUBT_SIGNER] = "A function returns a presigned URL that its role does not allow, but another function's may. "
                         "If it signs that URL itself, allow the action in its role.",
};

const char *lii_doubt_text(lii_doubt doubt)
{
    return doubt_texts[doubt];
}

/* ---- the list, which is sorted by doubt */

struct lii_unjudged {
    lii_unjudged *next;
    lii_doubt doubt;
    uint64_t n_calls; /* 0 for a trigger, a mapping or a destination */
    char subject[LII_SUBJECT_SIZE];
};

/* The subjects above the limit share one item. A subject is lost if memory runs out. */
void lii_unjudged_add(lii_unjudged **list, lii_doubt doubt, const char *subject, uint64_t n_calls)
{
    lii_unjudged *item;
    int n = 0;

    while (*list && (*list)->doubt < doubt)
        list = &(*list)->next;
    for (; *list && (*list)->doubt == doubt; list = &(*list)->next) {
        if (n == SUBJECTS_MAX || strcmp((*list)->subject, subject) == 0) {
            (*list)->n_calls += n_calls;
            return;
        }
        n++;
    }
    item = lii_alloc(&lii_malloc_allocator, sizeof *item);
    if (!item)
        return;
    *item = (lii_unjudged){ .next = *list, .doubt = doubt, .n_calls = n_calls };
    snprintf(item->subject, sizeof item->subject, "%s", n == SUBJECTS_MAX ? "and others" : subject);
    *list = item;
}

void lii_unjudged_free(lii_unjudged *list)
{
    while (list) {
        lii_unjudged *next = list->next;

        lii_free(&lii_malloc_allocator, list);
        list = next;
    }
}

/* ---- the summary */

typedef struct call_summary {
    int is_enforced;
    uint64_t n_calls[LII_CALL_RESULTS];
    lii_unjudged *unjudged;
    lii_buf text; /* each line ends in a newline */
} call_summary;

static void copy_unjudged(call_summary *s, const lii_unjudged *item)
{
    for (; item; item = item->next)
        lii_unjudged_add(&s->unjudged, item->doubt, item->subject, item->n_calls);
}

static void write_summary_text(call_summary *s)
{
    unsigned long long n_allowed = s->n_calls[LII_CALL_ALLOWED];
    lii_doubt last = LII_DOUBT_NONE;
    const lii_unjudged *item;

    lii_buf_addf(&s->text, "Permissions: %llu %s allowed", n_allowed, n_allowed == 1 ? "call" : "calls");
    if (s->n_calls[LII_CALL_REFUSED] > 0)
        lii_buf_addf(&s->text, ", %llu not allowed", (unsigned long long)s->n_calls[LII_CALL_REFUSED]);
    lii_buf_addf(&s->text, ", %llu not judged\n", (unsigned long long)s->n_calls[LII_CALL_UNJUDGED]);
    for (item = s->unjudged; item; item = item->next) {
        if (item->doubt != last)
            lii_buf_addf(&s->text, "  %s\n", doubt_texts[item->doubt]);
        last = item->doubt;
        lii_buf_addf(&s->text, "    %s", item->subject);
        if (item->n_calls > 1)
            lii_buf_addf(&s->text, " (%llu times)", (unsigned long long)item->n_calls);
        lii_buf_add_byte(&s->text, '\n');
    }
}

static void call_summary_init(call_summary *s, li_api *api)
{
    const li_private_roles *roles;

    memset(s, 0, sizeof *s);
    lii_buf_init(&s->text, &lii_malloc_allocator);
    pthread_mutex_lock(&api->checks.lock);
    memcpy(s->n_calls, api->checks.n_calls, sizeof s->n_calls);
    copy_unjudged(s, api->checks.unjudged);
    for (roles = api->checks.roles; roles; roles = roles->older) {
        copy_unjudged(s, roles->unjudged);
        if (roles->mode != LII_ROLES_WARN)
            s->is_enforced = 1;
    }
    pthread_mutex_unlock(&api->checks.lock);
    write_summary_text(s);
}

static void call_summary_fini(call_summary *s)
{
    lii_unjudged_free(s->unjudged);
    lii_buf_fini(&s->text);
}

void lii_permissions_summarize(lii_request *request)
{
    const lii_unjudged *item;
    lii_json_writer w;
    call_summary s;

    call_summary_init(&s, request->api);
    lii_reply_list(request, &w, "Unjudged");
    for (item = s.unjudged; item; item = item->next) {
        lii_json_open(&w, '{');
        lii_json_member_string(&w, "Reason", doubt_texts[item->doubt], LI_Z);
        lii_json_member_string(&w, "Subject", item->subject, LI_Z);
        lii_json_member_u64(&w, "Count", item->n_calls);
        lii_json_close(&w, '}');
    }
    lii_json_close(&w, ']');
    lii_json_member_u64(&w, "Allowed", s.n_calls[LII_CALL_ALLOWED]);
    lii_json_member_u64(&w, "NotAllowed", s.n_calls[LII_CALL_REFUSED]);
    lii_json_member_u64(&w, "NotJudged", s.n_calls[LII_CALL_UNJUDGED]);
    lii_json_member_bool(&w, "IsEnforced", s.is_enforced);
    if (s.text.status == LI_OK)
        lii_json_member_string(&w, "Text", s.text.data, s.text.len);
    else
        request->out.status = s.text.status;
    lii_json_close(&w, '}');
    call_summary_fini(&s);
    lii_reply(request, 200);
}

void lii_permissions_log_summary(li_api *api)
{
    size_t begin = 0;
    call_summary s;
    size_t i;

    if (!api->findings.logger)
        return;
    call_summary_init(&s, api);
    for (i = 0; s.is_enforced && i < s.text.len; i++) {
        if (s.text.data[i] != '\n')
            continue;
        lii_log(api->findings.logger, s.unjudged ? LI_LOG_WARN : LI_LOG_INFO, "%.*s", (int)(i - begin),
                s.text.data + begin);
        begin = i + 1;
    }
    call_summary_fini(&s);
}
