/* follow.c - in a cluster, the thread that applies the configuration changes of the other servers.
 * generation.c starts it before the engine gets its functions, so that it also renews the cluster's lock meanwhile. */
#include <stdio.h>

#include "server/server.h"

enum { FOLLOW_MS = 50 };

static void *follow(void *user)
{
    follower *f = user;
    li_status status;
    li_status before = LI_OK;

    do {
        li_error err = LI_ERROR_INIT;

        status = li_settings_refresh(f->engine, &err);
        if (status != LI_OK && before == LI_OK)
            log_line(LI_LOG_WARN, "cannot read the cluster's configuration, so this server keeps the one it has: %s",
                     err.text);
        else if (status == LI_OK && before != LI_OK)
            log_line(LI_LOG_INFO, "the cluster's configuration is up to date again");
        before = status;
        nanosleep(&(struct timespec){ 0, FOLLOW_MS * 1000000L }, NULL);
    } while (!f->is_stopping);
    return NULL;
}

li_status follow_start(follower *f, li_engine *engine, li_error *err)
{
    f->engine = engine;
    if (pthread_create(&f->thread, NULL, follow, f) == 0)
        return LI_OK;
    f->engine = NULL;
    snprintf(err->text, sizeof err->text, "cannot start the thread that follows the cluster's configuration");
    return LI_E_NOMEM;
}

void follow_stop(follower *f)
{
    if (!f->engine)
        return;
    f->is_stopping = 1;
    pthread_join(f->thread, NULL);
    f->engine = NULL;
}

li_status follow_lock(li_engine *engine, li_error *err)
{
    li_status status;

    while ((status = li_settings_lock(engine, err)) == LI_E_TIMEOUT)
        log_line(LI_LOG_INFO, "waiting for another server to finish its changes of the configuration");
    return status;
}
