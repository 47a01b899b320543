/* fuzz_signature.c - signatures of clients. An even first byte: a request as it comes. An odd one: the names of signed
 * headers and a query, with a credential and a time that are good, so that the sum is made; its secret is nobody's.
 * None may ever be right. */
#include <time.h>

#include "ask.h"

static int32_t never(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation, (void)environment, (void)user;
    abort();
}

/* Not to be guessed from the source: a fuzzer that signs well would be right. */
static int32_t secret(void *user, li_slice id, char *out, size_t size)
{
    (void)user;
    return id.len == 1 && snprintf(out, size, "%p%ld", (void *)out, (long)time(NULL)) < (int)size;
}

static void ask_signed(asked *a, const char *text, size_t size)
{
    const char *stop = memchr(text, '\n', size);
    char target[5000], authorization[5000], now[32];
    li_api_header headers[4] = { { li_z("Host"), li_z("localhost") },
                                 { li_z("X-Amz-Date"), li_z(now) },
                                 { li_z("Authorization"), li_z(authorization) },
                                 { li_z("X-Two"), li_z("  a   b ") } };
    li_api_request request = {
        .size = sizeof request, .method = li_z("GET"), .target = li_z(target), .headers = headers, .n_headers = 4
    };
    time_t at = time(NULL);

    if (!stop || memchr(text, '\0', size))
        return;
    strftime(now, sizeof now, "%Y%m%dT%H%M%SZ", gmtime(&at));
    snprintf(authorization, sizeof authorization,
             "AWS4-HMAC-SHA256 Credential=K/%.8s/us-east-1/lambda/aws4_request, SignedHeaders=host;x-amz-date;%.*s, "
             "Signature=%064d",
             now, (int)(stop - text), text, 0);
    snprintf(target, sizeof target, "/2015-03-31/functions?%.*s", (int)(size - (size_t)(stop - text) - 1), stop + 1);
    request.body = li_z("");
    ask(a, &request);
    MUST(a->status == 403 || a->status == 400);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static asked a;
    li_api_options options = LI_API_OPTIONS_INIT;
    li_api_header headers[32];
    li_api_request request;
    char *copy = malloc(size + 1);

    MUST(copy);
    if (size > 0)
        memcpy(copy, data, size);
    if (!a.api) { /* it changes nothing: one for all */
        options.secret = secret;
        ask_begin(&a, &options, "f", never, NULL);
    }
    if (size > 4000 || size == 0) {
        free(copy);
        return 0;
    }
    if (copy[0] & 1) {
        ask_signed(&a, copy + 1, size - 1);
    } else if (ask_read(copy + 1, size - 1, headers, 32, &request)) {
        ask(&a, &request);
    }
    free(copy);
    return 0;
}
