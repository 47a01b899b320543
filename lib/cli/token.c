/* token.c - lambdainvoke token: asks a running server for a token that its JWT or Cognito authorizers accept. */
#include <stdlib.h>
#include <string.h>

#include "cli/cli.h"
#include "cli/durable.h"
#include "cli/http.h"
#include "json/document.h"

static const char command[] = "token";

static cJSON *split_groups(const char *text)
{
    cJSON *groups = cJSON_CreateArray();

    while (*(text += strspn(text, ","))) {
        char *name = strndup(text, strcspn(text, ","));

        lii_doc_append(groups, name ? cJSON_CreateString(name) : NULL);
        free(name);
        text += strcspn(text, ",");
    }
    return groups;
}

/* words are NAME=VALUE, and end in NULL. */
static int add_claims(cJSON *body, const char *json, const char *groups, char **words)
{
    cJSON *claims;

    json = cli_json(command, "--claims", json);
    if (!json)
        return CLI_USAGE;
    claims = lii_doc_add(body, "Claims", cJSON_Parse(json));
    if (!cJSON_IsObject(claims))
        return cli_usage(command, "--claims must be a JSON object, but is", json);
    if (groups)
        lii_doc_set(claims, "cognito:groups", split_groups(groups));
    for (; *words; words++) {
        char *equals = strchr(*words, '=');

        if (!equals || equals == *words)
            return cli_usage(command, "a claim must be NAME=VALUE, but is", *words);
        *equals = '\0';
        lii_doc_set(claims, *words, cJSON_CreateString(equals + 1));
    }
    return CLI_OK;
}

static int print_token(const cli_reply *reply)
{
    cJSON *document = cJSON_ParseWithLength(reply->body, reply->body_len);
    char *token = cJSON_GetStringValue(cJSON_GetObjectItemCaseSensitive(document, "Token"));
    char message[1000];
    int status;

    if (reply->status == 200 && token) {
        cli_tame(token);
        puts(token);
        status = cli_flush(command);
    } else {
        cli_http_message(reply, message, sizeof message);
        cli_tame(message);
        status = cli_fail(command, "the server made no token (status %d): %s", reply->status, message);
    }
    cJSON_Delete(document);
    return status;
}

static int ask(const cli_server *server, const cJSON *body)
{
    char *text = cJSON_PrintUnformatted(body);
    cli_reply reply;
    int status;

    if (!text)
        return cli_fail(command, "out of memory");
    status = cli_http(command, server, "POST", "/_lambdainvoke/token", NULL, text, strlen(text), &reply);
    cJSON_free(text);
    if (status != CLI_OK)
        return status;
    status = print_token(&reply);
    free(reply.text);
    return status;
}

static int run(int argc, char **argv)
{
    const char *route = "";
    const char *api = "";
    const char *claims = "{}";
    const char *groups = NULL;
    cli_server server = { NULL, NULL };
    const cli_option options[] = { { "route", &route, NULL },   { "api", &api, NULL },      { "claims", &claims, NULL },
                                   { "groups", &groups, NULL }, CLI_SERVER_OPTIONS(server), { NULL, NULL, NULL } };
    int first = cli_read_options(command, options, argc, argv);
    cJSON *body;
    int status;

    if (first < 0)
        return CLI_USAGE;
    for (int i = first; i < argc; i++)
        if (cli_check_text(command, argv[i]) != CLI_OK)
            return CLI_USAGE;
    body = cJSON_CreateObject();
    lii_doc_add_string(body, "Route", route);
    lii_doc_add_string(body, "ApiId", api);
    status = add_claims(body, claims, groups, argv + first);
    if (status == CLI_OK)
        status = ask(&server, body);
    cJSON_Delete(body);
    return status;
}

const cli_command cli_token = {
    command, "[NAME=VALUE ...] [option ...]", "make a token for a JWT or Cognito authorizer",
    "Print a token that the server's JWT and Cognito authorizers accept for 24 hours. Each NAME=VALUE is a claim.\n"
    "The issuer, the audience and the scopes are those that the routes need, unless you give them.\n\n"
    "Example:\n"
    "  curl -H \"Authorization: $(lambdainvoke token sub=ada)\" http://127.0.0.1:3000/me\n\n"
    "  --groups NAME,...     the claim cognito:groups\n"
    "  --claims JSON         claims of any type, as an object; null leaves a claim out\n"
    "  --route ROUTE         make it only for this route, such as 'GET /orders/{id}' (default: all routes)\n"
    "  --api ID              make it only for the routes of this API\n" CLI_SERVER_HELP,
    run
};
