/* test_sqlite_shutdown.c - what li_engine_shutdown leaves in a job queue's file (REL-65). A child process shuts down
 * and exits without freeing its engine, and the test then opens the file. */
#include <lambdainvoke/jobs.h>
#include <poll.h>
#include <stdatomic.h>
#include <sys/wait.h>
#include <unistd.h>

#include "support/fixture.h"
#include "support/place.h"
#include "support/wait.h"

enum { N_MAILS = 20 };

static li_engine *jobs;
static atomic_int n_mailed, n_long_starts, long_attempt;

static int32_t mail(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation;
    (void)environment;
    (void)user;
    n_mailed++;
    return LI_DONE;
}

static int32_t never_respond(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation;
    (void)environment;
    (void)user;
    n_long_starts++;
    return LI_PENDING;
}

static int32_t never_return(li_invocation *invocation, void *environment, void *user)
{
    never_respond(invocation, environment, user);
    while (n_long_starts > 0)
        poll(NULL, 0, 100);
    return LI_DONE;
}

static int32_t note_attempt(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    (void)user;
    long_attempt = (int)li_invocation_get_attempt(invocation);
    return LI_DONE;
}

static void open_jobs(li_handler long_handler)
{
    ck_assert_int_eq(li_jobs_open(&jobs, li_part_sqlite(), file_of(0, ""), NULL, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_function_add(jobs, "mail", mail, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_function_add(jobs, "long", long_handler, NULL, NULL), LI_OK);
}

static void send_jobs(const char *name, int n)
{
    for (int i = 0; i < n; i++)
        ck_assert_int_eq(li_invoke_event(jobs, name, LI_Z, "{}", 2, NULL, NULL, NULL), LI_OK);
}

static void run_until_deadline(uint32_t n_workers)
{
    open_jobs(n_workers > 0 ? never_return : never_respond);
    send_jobs("mail", N_MAILS);
    if (n_workers > 0)
        ck_assert_int_eq(li_engine_start(jobs, n_workers, NULL), LI_OK);
    WAIT_WHILE(n_mailed < N_MAILS || n_long_starts == 0) {
        li_engine_step(jobs, NULL);
        poll(NULL, 0, 1);
    }
    _exit(li_engine_shutdown(jobs, 400, NULL, NULL) == LI_E_TIMEOUT ? 0 : 1);
}

/* Three crashes would make the job poison. */
START_TEST(test_rel_65_a_timeout_stores_the_results_and_costs_the_running_job_nothing)
{
    open_jobs(note_attempt);
    send_jobs("long", 1);
    ck_assert_int_eq(li_engine_free(jobs), LI_OK);
    for (int i = 0; i < 4; i++) {
        pid_t child = fork();
        int ending;

        if (child == 0)
            run_until_deadline(2 * (uint32_t)_i);
        ck_assert_int_eq(waitpid(child, &ending, 0), child);
        ck_assert_int_eq(ending, 0);
    }
    open_jobs(note_attempt);
    ck_assert_int_eq(li_engine_run_until_idle(jobs, NULL), LI_OK);
    ck_assert_int_eq(n_mailed, 0);
    ck_assert_int_eq(long_attempt, 1);
    ck_assert_int_eq(li_engine_free(jobs), LI_OK);
}
END_TEST

START_TEST(test_rel_65_stored_jobs_and_messages_wait_for_the_next_start)
{
    uint64_t n_left = 7;

    open_jobs(note_attempt);
    send_jobs("mail", N_MAILS);
    ck_assert_int_eq(li_local_queue_add(jobs, "orders", NULL, 0, NULL), LI_OK);
    ck_assert_int_eq(li_message_send(jobs, "orders", "one book", NULL), LI_OK);
    ck_assert_int_eq(li_engine_shutdown(jobs, 0, &n_left, NULL), LI_OK);
    ck_assert_uint_eq(n_left, 0);
    ck_assert_int_eq(n_mailed, 0);
    ck_assert_int_eq(li_engine_free(jobs), LI_OK);

    open_jobs(note_attempt);
    ck_assert_int_eq(li_engine_run_until_idle(jobs, NULL), LI_OK);
    ck_assert_int_eq(n_mailed, N_MAILS);
    ck_assert_int_eq(li_engine_free(jobs), LI_OK);
}
END_TEST

Suite *suite_sqlite_shutdown(void);

Suite *suite_sqlite_shutdown(void)
{
    Suite *suite = suite_create("sqlite_shutdown");
    TCase *c = tcase_create("sqlite_shutdown");

    tcase_set_timeout(c, 60);
    tcase_add_checked_fixture(c, set_up_place, tear_down_place);
    tcase_add_loop_test(c, test_rel_65_a_timeout_stores_the_results_and_costs_the_running_job_nothing, 0, 2);
    tcase_add_test(c, test_rel_65_stored_jobs_and_messages_wait_for_the_next_start);
    suite_add_tcase(suite, c);
    return suite;
}
