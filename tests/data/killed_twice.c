/* killed_twice.c - made killed-twice-*.db and their logs, which release 0.7 left after two kills and then refused.
 *
 * It opens a queue, and kills itself before its Nth write. Build it against release 0.7, as schema_file.c shows:
 *   cp schema-1.db FILE; killed_twice FILE 0; killed_twice FILE N; killed_twice FILE 4
 * With SQLite 3.40, N is 6 for "lacking" and 10 for "filling". These are states of the file in lib/storage/sqlite/tie.c. */
#include <signal.h>
#include <stdlib.h>

#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/sqlite.h>

static int n_left;

static int64_t write_or_die(void *self, int32_t file, const void *data, size_t len, uint64_t at)
{
    if (--n_left == 0)
        raise(SIGKILL);
    return li_io_system()->ops->pwrite(self, file, data, len, at);
}

int main(int argc, char **argv)
{
    li_sqlite_options options = LI_SQLITE_OPTIONS_INIT;
    li_io_ops ops = *li_io_system()->ops;
    li_io io = { &ops, NULL };
    li_queue queue;

    if (argc != 3)
        return 2;
    n_left = atoi(argv[2]);
    ops.pwrite = write_or_die;
    options.path = li_z(argv[1]);
    options.io = &io;
    if (li_sqlite_open(&options, &queue, NULL, NULL) != LI_OK)
        return 1;
    queue.ops->free(queue.self);
    return 0;
}
