#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/services.h>
#include <stdio.h>

static int32_t hello(li_invocation *invocation, void *environment, void *user)
{
    static const char answer[] = "{\"statusCode\":200,\"headers\":{\"content-type\":\"text/plain\"},\"body\":\"hello\"}";

    (void)environment, (void)user;
    li_invocation_respond(invocation, answer, sizeof answer - 1);
    return LI_DONE;
}

static void show(void *user, const li_trigger_answer *answer)
{
    (void)user;
    printf("%d %s: %.*s\n", (int)answer->status, answer->verdict, (int)answer->body_len, answer->body ? answer->body : "");
}

int main(void)
{
    li_http_occurrence request = LI_HTTP_OCCURRENCE_INIT;
    li_engine *engine;

    if (li_engine_new(&engine, NULL, NULL) != LI_OK || li_function_add(engine, "hello", hello, NULL, NULL) != LI_OK ||
        li_function_on_http(engine, "hello", "GET /greet/{name}", NULL) != LI_OK)
        return 1;
    request.method = li_z("GET");
    request.target = li_z("/greet/ada?lang=en");
    li_http_occur_begin(engine, "apigw-http", LI_Z, &request, show, NULL, NULL);
    request.target = li_z("/elsewhere");
    li_http_occur_begin(engine, "apigw-http", LI_Z, &request, show, NULL, NULL);
    li_engine_run_until_idle(engine, NULL);
    return li_engine_free(engine) == LI_OK ? 0 : 1;
}
