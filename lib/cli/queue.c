/* queue.c - lambdainvoke queue: what is in a file or a database of lambdainvoked --queue, looked over, read out, moved and copied. */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/error.h"
#include "base/private.h"
#include "cli/queue.h"

#include <lambdainvoke/postgres.h>
#include <lambdainvoke/sqlite.h>

int queue_is_database(const char *uri)
{
    return strncmp(uri, "postgres:", 9) == 0 || strncmp(uri, "postgresql:", 11) == 0;
}

const char *queue_file_of(const char *uri)
{
    return strncmp(uri, "sqlite:", 7) == 0 ? uri + 7 : uri;
}

static li_status write_text(void *user, const char *text, size_t len)
{
    (void)user;
    return fwrite(text, 1, len, stdout) == len ? LI_OK : LI_E_IO;
}

static int end(li_status status, const li_error *err)
{
    return status == LI_OK ? cli_flush("queue") : cli_fail("queue", "%s", err->text[0] ? err->text : li_strerror(status));
}

#ifdef CLI_SQLITE
static void say_line(void *user, const char *line)
{
    (void)user;
    printf("  %s\n", line);
}

static int check(const char *path)
{
    li_sqlite_report r = LI_SQLITE_REPORT_INIT;
    li_error err = LI_ERROR_INIT;
    li_status status = li_sqlite_check(path, LI_Z, &r, say_line, NULL, &err);

    if (status != LI_OK && status != LI_E_CORRUPT)
        return cli_fail("queue", "%s", err.text);
    if (r.schema > 0)
        printf("%s: %llu events, %llu bytes; %llu settings; %llu damaged, %llu quarantined; %llu uncommitted WAL frames; "
               "schema %u%s\n", path, (unsigned long long)r.events, (unsigned long long)r.bytes, (unsigned long long)r.settings,
               (unsigned long long)r.damaged, (unsigned long long)r.quarantined, (unsigned long long)r.torn_frames, r.schema,
               r.is_virtual ? ", written with a virtual clock" : "");
    return end(status, &err);
}

static int backup(const char *path, const char *to)
{
    li_error err = LI_ERROR_INIT;

    return li_sqlite_backup(path, LI_Z, to, LI_Z, &err) == LI_OK ? CLI_OK : cli_fail("queue", "%s", err.text);
}
#else
static int check(const char *path)
{
    (void)path;
    return cli_fail("queue", "this lambdainvoke was built without SQLite");
}

static int backup(const char *path, const char *to)
{
    (void)to;
    return check(path);
}
#endif

#ifdef CLI_POSTGRES
static int schema(const char *name)
{
    li_error err = LI_ERROR_INIT;

    return end(li_postgres_schema(name, LI_Z, write_text, NULL, &err), &err);
}
#else
static int schema(const char *name)
{
    (void)name;
    return cli_fail("queue", "this lambdainvoke was built without libpq");
}
#endif

li_status queue_open(const char *uri, li_queue *queue, li_store *store, li_error *err)
{
    const li_part *parts[] = {
#ifdef CLI_SQLITE
        li_part_sqlite(),
#endif
#ifdef CLI_POSTGRES
        li_part_postgres(),
#endif
        NULL
    };
    char file[4096];

    snprintf(file, sizeof file, "sqlite:%.4000s", queue_file_of(uri));
    return li_part_open(parts, sizeof parts / sizeof parts[0] - 1, queue_is_database(uri) ? uri : file, LI_Z, NULL, queue, store, err);
}

static li_status lacks_library(const char *uri, li_error *err)
{
    return lii_fail(err, LI_E_NOTSUP, LI_DETAIL_NONE, NULL, 0, "this lambdainvoke was built without %s",
                    queue_is_database(uri) ? "libpq" : "SQLite");
}

#ifdef CLI_SQLITE
/* A FILE-lock that belongs to root would lock the file's owner out. */
static li_status visit_file(const char *path, li_queue *queue, li_store *store, li_error *err)
{
    char lock[PATH_MAX + sizeof "-lock"];
    struct stat file;
    li_status status;
    int had_lock;

    if (!realpath(path, lock) || stat(lock, &file) != 0)
        return lii_fail(err, LI_E_NOT_FOUND, LI_DETAIL_NONE, NULL, 0, "%s: %s", path, strerror(errno));
    if (S_ISREG(file.st_mode) && file.st_size == 0)
        return lii_fail(err, LI_E_NOT_FOUND, LI_DETAIL_NONE, NULL, 0, "%s is empty, and has no queue", path);
    strcat(lock, "-lock");
    had_lock = access(lock, F_OK) == 0;
    status = li_private_sqlite_visit(path, queue, store, err);
    if (status == LI_OK && !had_lock)
        (void)!lchown(lock, file.st_uid, file.st_gid);
    return status;
}
#endif

li_status queue_visit(const char *uri, li_queue *queue, li_store *store, li_error *err)
{
    (void)queue;
    (void)store;
#ifdef CLI_POSTGRES
    if (queue_is_database(uri))
        return li_private_postgres_visit(uri, queue, store, err);
#endif
#ifdef CLI_SQLITE
    if (!queue_is_database(uri))
        return visit_file(queue_file_of(uri), queue, store, err);
#endif
    return lacks_library(uri, err);
}

li_status queue_export(const char *uri, li_status (*write)(void *user, const char *line, size_t len), void *user, li_error *err)
{
    (void)write;
    (void)user;
#ifdef CLI_POSTGRES
    if (queue_is_database(uri))
        return li_postgres_export(uri, LI_Z, write, user, err);
#endif
#ifdef CLI_SQLITE
    if (!queue_is_database(uri))
        return li_sqlite_export(queue_file_of(uri), LI_Z, NULL, write, user, err);
#endif
    return lacks_library(uri, err);
}

static int export(const char *uri)
{
    li_error err = LI_ERROR_INIT;

#ifdef CLI_SQLITE
    if (!queue_is_database(uri)) {
        li_sqlite_report r = LI_SQLITE_REPORT_INIT;
        li_status status = li_sqlite_export(queue_file_of(uri), LI_Z, &r, write_text, NULL, &err);

        if (r.quarantined > 0)
            fprintf(stderr, "The export leaves out %llu quarantined events; see `lambdainvoke jobs FILE quarantine`.\n",
                    (unsigned long long)r.quarantined);
        return end(status, &err);
    }
#endif
    return end(queue_export(uri, write_text, NULL, &err), &err);
}

static int run(int argc, char **argv)
{
    if (argc == 3 && strcmp(argv[1], "check") == 0)
        return check(queue_file_of(argv[2]));
    if (argc == 3 && strcmp(argv[1], "export") == 0)
        return export(argv[2]);
    if (argc >= 3 && strcmp(argv[1], "import") == 0)
        return queue_import(argv[2], argv + 3, argc - 3);
    if (argc == 4 && strcmp(argv[1], "backup") == 0)
        return backup(queue_file_of(argv[2]), argv[3]);
    if ((argc == 2 || argc == 3) && strcmp(argv[1], "schema") == 0)
        return schema(argc == 3 ? argv[2] : NULL);
    return cli_usage("queue", "expected a subcommand", "check FILE, export URI, import URI, backup FILE TO or schema");
}

const cli_command cli_queue = {
    "queue", "SUBCOMMAND [argument ...]",
    "check, back up, export and import a server's database",
    "Works directly on the database of lambdainvoked --data or --queue. FILE is an SQLite file, such as\n"
    "DIR/lambdainvoke.db. URI is such a file or postgresql://HOST/DATABASE.\n"
    "\n"
    "  check FILE             verify the structure, the write-ahead log and every row, without changing the file\n"
    "  backup FILE TO         copy a consistent snapshot to the new file TO; unlike cp, this is safe while the server runs\n"
    "  export URI             print all readable events and settings as JSON lines\n"
    "  import URI [INPUT ...] import such lines from files or standard input; existing events and settings are skipped\n"
    "  schema [NAME]          print the SQL that creates the PostgreSQL tables in the schema NAME, for an\n"
    "                         administrator to run if the server's role may not create tables\n"
    "\n"
    "Example, which moves events and settings from SQLite to PostgreSQL:\n"
    "  lambdainvoke queue export data/lambdainvoke.db | lambdainvoke queue import postgresql://localhost/lambda\n"
    "\n"
    "Exit status: 0 on success, 1 on failure or if check or export finds damaged data, 2 for a usage error.\n"
    "Intact events in the quarantine are no damage: check reports them, and `lambdainvoke jobs` restores them.\n",
    run
};
