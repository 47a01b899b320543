#include <lambdainvoke/lambdainvoke.h>
#include <stdio.h>

static int32_t mail(li_invocation *job, void *environment, void *user)
{
    (void)environment;
    (void)user;
    printf("attempt %u\n", li_invocation_get_attempt(job));
    return LI_DONE;
}

int main(void)
{
    li_error err = LI_ERROR_INIT;
    li_engine *jobs = NULL;

    /* To keep the jobs in a file, pass li_part_sqlite() and "jobs.db" in place of the first two NULLs. */
    if (li_jobs_open(&jobs, NULL, NULL, li_logger_stderr(), NULL, &err) != LI_OK ||
        li_jobs_register(jobs, "mail", mail, NULL, &err) != LI_OK ||
        li_invoke_event(jobs, "mail", LI_Z, "{}", LI_Z, NULL, NULL, &err) != LI_OK) {
        fprintf(stderr, "%s\n", err.text);
        li_engine_free(jobs);
        return 1;
    }
    li_engine_run_until_idle(jobs, NULL);
    return li_engine_free(jobs) != LI_OK;
}
