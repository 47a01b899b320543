/* fuzz_prelude.c - what a function streams behind its URL: metadata, eight zero bytes and a body, in pieces of the
 * length that the first byte says. With 0 it does not stream. */
#include "ask.h"
#include "json/scan.h"

static struct {
    const char *text;
    size_t len, piece;
} says;

static int32_t answer(li_invocation *invocation, void *environment, void *user)
{
    size_t at, n;

    (void)environment, (void)user;
    if (says.piece == 0)
        return li_invocation_respond(invocation, says.text, says.len) == LI_OK ? LI_DONE : LI_FAILED;
    li_invocation_set_content_type(invocation, "application/vnd.awslambda.http-integration-response", LI_Z);
    for (at = 0; at < says.len; at += n) {
        n = says.len - at < says.piece ? says.len - at : says.piece;
        if (li_invocation_stream(invocation, says.text + at, n) != LI_OK)
            return LI_DONE; /* it is refused, and nobody listens any more */
    }
    return LI_DONE;
}

/* A body comes behind metadata that are an object, and is the same bytes. */
static void check(const asked *a)
{
    const char *mark = says.len >= 8 ? memmem(says.text, says.len, "\0\0\0\0\0\0\0\0", 8) : NULL;
    size_t len = mark ? (size_t)(mark - says.text) : 0;

    if (a->status == 502 || says.piece == 0)
        return;
    MUST(mark && lii_json_check(says.text, len, LII_JSON_DEPTH, NULL) == 0);
    MUST(a->len == says.len - len - 8 && memcmp(a->body, mark + 8, a->len) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static asked a;
    static char target[100];
    li_api_request request = { .size = sizeof request,
                               .method = li_z("POST"),
                               .target = li_z("/2021-10-31/functions/f/url"),
                               .body = li_z("{\"AuthType\":\"NONE\",\"InvokeMode\":\"RESPONSE_STREAM\"}") };
    const char *at;

    if (!a.api) {
        ask_begin(&a, NULL, "f", answer, NULL);
        ask(&a, &request);
        at = strstr(a.body, "/_aws/lambda-url/");
        MUST(at);
        snprintf(target, sizeof target, "%.*s", (int)strcspn(at, "\""), at);
    }
    if (size < 2)
        return 0;
    says.text = (const char *)data + 1;
    says.len = size - 1;
    says.piece = data[0];
    request.method = li_z("GET");
    request.target = li_z(target);
    request.body = li_z("");
    ask(&a, &request);
    check(&a);
    return 0;
}
