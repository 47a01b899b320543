/* work.c - the handlers' work and the disk, which worker.c shares with the services of listings.py. See work.h. */
#include "work.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include <lambdainvoke/activemq.h>
#include <lambdainvoke/amqp.h>
#include <lambdainvoke/aws.h>
#include <lambdainvoke/kafka.h>
#include <lambdainvoke/mongo.h>
#include <lambdainvoke/postgres.h>
#include <lambdainvoke/sqlite.h>

enum { POLL_US = 200000, LONG_S = 3, SLOW_SYNC_S = 3 };

void note(const char *event, const char *text)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    dprintf(STDOUT_FILENO, "%lld.%06ld %s %s\n", (long long)now.tv_sec, now.tv_nsec / 1000, event, text);
}

const char *setting(const char *name)
{
    const char *text = getenv(name);

    return text && text[0] ? text : NULL;
}

const li_part *find_part(const char *uri)
{
    const struct {
        const char *scheme;
        const li_part *part;
    } parts[] = {
        { "sqlite:", li_part_sqlite() }, { "postgresql:", li_part_postgres() }, { "http:", li_part_aws() },
        { "kafka:", li_part_kafka() },   { "amqp:", li_part_amqp() },           { "activemq:", li_part_activemq() },
        { "mongodb:", li_part_mongo() },
    };

    for (size_t i = 0; uri && i < sizeof parts / sizeof parts[0]; i++) {
        if (strncmp(uri, parts[i].scheme, strlen(parts[i].scheme)) == 0)
            return parts[i].part;
    }
    return NULL;
}

/* ---- handlers */

int exists(const char *path)
{
    return access(path, F_OK) == 0;
}

void find_item(li_slice data, char item[NAME_SIZE])
{
    const char *start = memmem(data.ptr, data.len, "item-", strlen("item-"));

    if (!start)
        abort();
    snprintf(item, NAME_SIZE, "%.*s", (int)(data.ptr + data.len - start), start);
    item[strcspn(item, "\"\\")] = '\0';
}

int must_fail(const char *item, uint32_t attempt)
{
    if (strstr(item, "bad") || exists("failing"))
        return 1;
    if (strstr(item, "stuck"))
        return exists("stuck");
    return strstr(item, "flaky") && attempt == 1;
}

int must_crash(const char *item)
{
    return strstr(item, "crashing") && exists("crash");
}

void begin_item(const char *item)
{
    unsigned delay_ms;

    note("begin", item);
    if (!must_crash(item))
        return;
    if (sscanf(item, "item-bad_crashing_%ums", &delay_ms) == 1)
        usleep(delay_ms * 1000);
    raise(SIGKILL);
}

int32_t work(const li_invocation *job, li_slice data, uint32_t attempt)
{
    char item[NAME_SIZE];
    unsigned delay_ms;

    find_item(data, item);
    begin_item(item);
    if (strstr(item, "slowly"))
        sleep(LONG_S);
    if (must_fail(item, attempt)) {
        note("failed", item);
        return LI_FAILED;
    }
    if (strstr(item, "long") || strstr(item, "late"))
        sleep(LONG_S);
    if (strstr(item, "second"))
        sleep(1);
    while (strstr(item, "held") && exists("hold")) {
        if (job && li_invocation_is_cancelled(job)) {
            note("cancelled", item);
            return LI_FAILED;
        }
        usleep(POLL_US);
    }
    while (strstr(item, "stalling") && exists("stall"))
        usleep(POLL_US);
    if (job && strstr(item, "stalling") && li_invocation_is_cancelled(job))
        return LI_FAILED;
    if (sscanf(item, "item-held_%ums", &delay_ms) == 1)
        usleep(delay_ms * 1000);
    note("end", item);
    return LI_DONE;
}

/* ---- the disk. These functions replace libc's, also for SQLite. */

static void wait_for_disk(void)
{
    if (exists("slow-disk")) {
        note("delayed", "-");
        sleep(SLOW_SYNC_S);
    }
    while (exists("silent-disk"))
        usleep(POLL_US);
}

__attribute__((visibility("default"))) int fsync(int fd)
{
    wait_for_disk();
    return (int)syscall(SYS_fsync, fd);
}

__attribute__((visibility("default"))) int fdatasync(int fildes)
{
    wait_for_disk();
    return (int)syscall(SYS_fdatasync, fildes);
}
