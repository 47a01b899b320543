/* busy.c - the handlers, the queue and the standard error of the rows in busy.py. worker.c calls it; see busy.h. */
#include "busy.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { SENDER_S = 3, RECORD_TIMEOUT_MS = 10000, WINDOW_MS = 1000, RECEIVES = 3 };

/* ---- jobs */

/* A retry sends the same item again, and the ledger has it only once. */
static void send_successor(li_engine *engine, const char *sender, uint32_t attempt)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    char item[NAME_SIZE];
    char payload[TEXT_SIZE];
    li_status status;

    snprintf(item, sizeof item, "item-successor%s", strrchr(sender, '-'));
    snprintf(payload, sizeof payload, "\"%s\"", item);
    options.unique_key = li_z("chain");
    status = li_invoke_event(engine, "work", LI_Z, payload, LI_Z, &options, NULL, NULL);
    if (attempt == 1) {
        note("sent", item);
        note(status == LI_OK ? "accepted" : "refused", item);
    }
    sleep(SENDER_S);
}

/* The shell's wait needs SIGCHLD, timeout needs SIGALRM and SIGTERM, and the loop needs SIGPIPE. */
static void run_commands(void)
{
    FILE *shell = popen("sleep 0.1 & sleep 0.1 & wait; timeout 0.2 sleep 60; "
                        "while :; do echo x; done 2>/dev/null | head -n 1 >/dev/null",
                        "r");

    if (!shell || pclose(shell) != 0)
        note("broken", "1 the commands have failed");
}

/* Another handler's child may briefly have the other end too, so closing it would not be enough. */
static void write_to_closed_socket(void)
{
    int ends[2];

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
        abort();
    shutdown(ends[0], SHUT_RDWR);
    if (write(ends[1], "x", 1) >= 0 || errno != EPIPE)
        note("broken", "1 a write to a closed socket has not failed with EPIPE");
    close(ends[0]);
    close(ends[1]);
}

void do_busy_work(li_engine *engine, const char *item, uint32_t attempt)
{
    if (strstr(item, "chained"))
        send_successor(engine, item, attempt);
    if (strstr(item, "commands")) {
        run_commands();
        write_to_closed_socket();
    }
}

/* ---- records */

static int32_t note_dead_message(li_invocation *invocation, const li_batch_record *record, void *user)
{
    char item[NAME_SIZE];

    (void)invocation;
    (void)user;
    find_item(record->value, item);
    note("dead", item);
    return LI_DONE;
}

/* The batching window gathers the messages that the drill sends at once. */
li_status add_orders(li_engine *engine, li_record_handler handler, li_error *err)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_status status = li_local_queue_add(engine, "orders", "dead-orders", RECEIVES, err);

    spec.window_ms = WINDOW_MS;
    if (status == LI_OK)
        status = li_function_add_records(engine, "ship", handler, NULL, err);
    if (status == LI_OK)
        status = li_function_set_option(engine, "ship", LI_OPTION_TIMEOUT_MS, RECORD_TIMEOUT_MS, NULL, err);
    if (status == LI_OK)
        status = li_function_on_queue(engine, "ship", "orders", &spec, err);
    if (status == LI_OK)
        status = li_function_add_records(engine, "bury", note_dead_message, NULL, err);
    if (status == LI_OK)
        status = li_function_set_option(engine, "bury", LI_OPTION_TIMEOUT_MS, RECORD_TIMEOUT_MS, NULL, err);
    if (status == LI_OK)
        status = li_function_on_queue(engine, "bury", "dead-orders", NULL, err);
    return status;
}

/* ---- the standard error */

static int stderr_reader = -1;

void stall_stderr(void)
{
    int ends[2];

    if (pipe2(ends, O_NONBLOCK) != 0)
        abort();
    while (write(ends[1], "x", 1) == 1)
        continue;
    fcntl(ends[1], F_SETFL, 0);
    dup2(ends[1], STDERR_FILENO);
    close(ends[1]);
    stderr_reader = ends[0];
}

/* This runs on the main thread, where SIGPIPE would end the process. */
void end_stderr(void)
{
    static const char text[] = "the reader has ended";
    const li_logger *logger = li_logger_stderr();

    close(stderr_reader);
    logger->ops->line(logger->self, LI_LOG_WARN, text, strlen(text));
}
