/* tenants.c - a service that sends one job. rolling_tenants.py builds it with today's library.
 *
 *     tenants URI plain|tenant|order
 *
 * It prints "sent", or the error of the send. */
#include <stdio.h>
#include <string.h>

#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/postgres.h>

int main(int argc, char **argv)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    li_error err = LI_ERROR_INIT;
    li_engine *engine;
    li_status status;

    if (argc != 3)
        return 2;
    if (li_jobs_open(&engine, li_part_postgres(), argv[1], li_logger_stderr(), NULL, &err) != LI_OK) {
        fprintf(stderr, "%s\n", err.text);
        return 1;
    }
    if (strcmp(argv[2], "tenant") == 0)
        options.tenant = li_z("acme");
    if (strcmp(argv[2], "order") == 0)
        options.order_key = li_z("order-7");
    status = li_invoke_event(engine, "hook", LI_Z, "{}", LI_Z, &options, NULL, &err);
    puts(status == LI_OK ? "sent" : err.text);
    return li_engine_free(engine) == LI_OK ? 0 : 1;
}
