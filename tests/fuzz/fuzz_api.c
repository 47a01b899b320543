/* fuzz_api.c - any request to the API: "METHOD TARGET", headers, an empty line, the body. First its head alone, then
 * all of it. */
#include <lambdainvoke/services.h>

#include "ask.h"

static int32_t echo(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);

    (void)environment, (void)user;
    return li_invocation_respond(invocation, payload, len) == LI_OK ? LI_DONE : LI_FAILED;
}

/* Requests to SQS and SNS get further if the queue q and the topic t exist. */
static void add_queue_and_topic(li_engine *engine)
{
    li_local_queue_options queue = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_local_topic_options topic = LI_LOCAL_TOPIC_OPTIONS_INIT;

    queue.name = li_z("q");
    topic.name = li_z("t");
    MUST(li_services_add(engine, NULL) == LI_OK);
    MUST(li_local_queue_new(engine, &queue, NULL, NULL) == LI_OK);
    MUST(li_local_topic_new(engine, &topic, NULL) == LI_OK);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static asked a;
    li_api_options options = LI_API_OPTIONS_INIT;
    li_api_header headers[32];
    li_api_request request;
    uint64_t most;
    char *copy = malloc(size + 1);

    MUST(copy);
    if (size > 0)
        memcpy(copy, data, size);
    if (ask_read(copy, size, headers, 32, &request)) {
        options.flags = LI_API_ADMIN;
        ask_begin(&a, &options, "echo", echo, NULL);
        add_queue_and_topic(a.engine);
        if (li_api_check(a.api, &request, request.body.len, &most, ask_answered, &a) == LI_OK)
            MUST(a.n_answers == 0 && request.body.len <= most);
        else
            MUST(a.n_answers == 1);
        ask(&a, &request);
        ask_end(&a);
    }
    free(copy);
    return 0;
}
