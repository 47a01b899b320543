/* spare.c - one spare process: starts it, and hands it over to an execution environment or discards it. spares.c and
 * process.c call it. The other side is in scripts/spare.cjs and scripts/_lambdainvoke_spare.py.
 *
 * A build replaces the folder of a bundle, and a mount would keep the old one. Each published version has another
 * folder too. So their spares have an empty folder at /var/task, which gets hard links to the files when the spare is
 * handed over. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/runtime/spare.h"

struct spare {
    runtimes *all;
    li_process *process;
    int input; /* our end of its standard input; -1: closed */
    process_code code;
    char folder[PATH_TEXT]; /* for the files of a bundle; "": it needs none */

    pthread_mutex_t lock;     /* guards the following. Nothing else is called under it */
    li_process_options owner; /* has the callbacks of the execution environment; user NULL: it is not handed over */
    int has_printed;          /* that output is lost, so a new process has to print it again */
    int has_ended;
    int is_discarded;
};

void spare_free(spare *s)
{
    if (!s)
        return;
    if (s->input >= 0)
        close(s->input);
    if (s->folder[0])
        scratch_remove(s->folder);
    process_close_code(s->all, &s->code);
    pthread_mutex_destroy(&s->lock);
    free(s);
}

static void free_with_process(spare *s)
{
    li_process_free(s->process);
    spare_free(s);
}

/* Its folders are removed only after its exit, because bubblewrap may still be creating mount points in them. */
void spare_discard(spare *s)
{
    int has_ended;

    if (!s)
        return;
    li_process_end(s->process, 0);
    pthread_mutex_lock(&s->lock);
    s->is_discarded = 1;
    has_ended = s->has_ended;
    pthread_mutex_unlock(&s->lock);
    if (has_ended)
        free_with_process(s);
}

/* ---- the start */

static void on_spare_output(void *user, const char *text, size_t len)
{
    spare *s = user;
    li_process_options owner;

    pthread_mutex_lock(&s->lock);
    s->has_printed = 1;
    owner = s->owner;
    pthread_mutex_unlock(&s->lock);
    if (owner.user)
        owner.on_output(owner.user, text, len);
}

static void on_spare_end(void *user, int32_t status, int32_t is_out_of_memory)
{
    spare *s = user;
    li_process_options owner;
    int is_discarded;

    pthread_mutex_lock(&s->lock);
    s->has_ended = 1;
    owner = s->owner;
    is_discarded = s->is_discarded;
    pthread_mutex_unlock(&s->lock);
    if (owner.user)
        owner.on_end(owner.user, status, is_out_of_memory);
    else if (is_discarded)
        free_with_process(s);
}

/* It waits in the folder of the scripts, because Node.js reads the package.json of its working directory at the start. */
static int start_waiting(spare *s, const process_spec *of, const process_command *command)
{
    li_process_options options = process_options(of, command);
    li_status status;
    int pair[2];

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0)
        return -1;
    s->input = pair[0];
    options.input = pair[1];
    options.directory = of->scripts;
    options.on_output = on_spare_output;
    options.on_end = on_spare_end;
    options.user = s;
    status = li_process_start(s->all->processes, &options, &s->process, NULL);
    close(pair[1]);
    return status == LI_OK ? 0 : -1;
}

static int make_bundle_folder(spare *s)
{
    snprintf(s->folder, sizeof s->folder, "%.4000s/task-XXXXXX", s->all->scratch_folder);
    if (mkdtemp(s->folder))
        return chmod(s->folder, 0755);
    s->folder[0] = '\0';
    return -1;
}

spare *spare_start(const process_spec *of, process_code *code)
{
    spare *s = calloc(1, sizeof *s);
    process_spec own = *of;
    process_command command = { NULL, NULL };
    char why[PATH_TEXT];
    int is_started = 0;

    if (!s)
        return NULL;
    s->all = of->all;
    s->input = -1;
    pthread_mutex_init(&s->lock, NULL);
    own.is_spare = 1;
    if ((of->is_bundle || of->is_copy) && of->temp[0])
        own.spare_folder = s->folder;
    if (!own.spare_folder || make_bundle_folder(s) == 0)
        is_started = command_make(&own, NULL, &command, why, sizeof why) == 0 && start_waiting(s, &own, &command) == 0;
    command_free(&command);
    if (!is_started) {
        spare_free(s);
        return NULL;
    }
    s->code = *code;
    return s;
}

/* ---- handing it over */

/* Returns whether `to` has all of the bundle. Symbolic links stay such. */
static int link_bundle(const char *bundle, const char *to)
{
    char path[2 * PATH_TEXT];
    unsigned n_files = 0;
    walk w;
    int is_linked = walk_open(&w, bundle) >= 0;

    while (is_linked && walk_next(&w)) {
        snprintf(path, sizeof path, "%s/%s", to, w.below);
        if (++n_files > MAX_LINKED_FILES)
            is_linked = 0;
        else if (!w.is_link && S_ISDIR(w.info.st_mode))
            is_linked = mkdir(path, 0755) == 0 && walk_enter(&w) >= 0;
        else
            is_linked = linkat(AT_FDCWD, w.path, AT_FDCWD, path, 0) == 0;
    }
    walk_close(&w);
    return is_linked;
}

/* A build that ends meanwhile would mix the files of two outputs. */
static int fill_bundle_folder(const spare *s, const char *bundle)
{
    struct stat before, after;

    if (stat(bundle, &before) != 0 || !link_bundle(bundle, s->folder))
        return 0;
    return stat(bundle, &after) == 0 && after.st_ino == before.st_ino;
}

static int set_owner(spare *s, const li_process_options *owner)
{
    int is_usable;

    pthread_mutex_lock(&s->lock);
    is_usable = !s->has_printed && !s->has_ended;
    if (is_usable)
        s->owner = *owner;
    pthread_mutex_unlock(&s->lock);
    return is_usable;
}

/* The message is far smaller than the socket's buffer. If it does not arrive, the process exits, and its owner reports
 * that. */
static void wake(spare *s, const lii_buf *message)
{
    while (send(s->input, message->data, message->len, MSG_NOSIGNAL) < 0 && errno == EINTR)
        continue;
    shutdown(s->input, SHUT_WR); /* a child between fork and exec may have a copy of the descriptor */
    close(s->input);
    s->input = -1;
}

li_process *spare_hand_over(spare *s, const process_spec *of, const li_process_options *options, process_code *code)
{
    lii_buf message;
    int is_ready;

    lii_buf_init(&message, &lii_malloc_allocator);
    spare_write_message(of, (char *const *)(uintptr_t)options->environment, &message);
    is_ready = lii_buf_add_byte(&message, '\n') == LI_OK && (!s->folder[0] || fill_bundle_folder(s, of->folder));
    if (!is_ready || !set_owner(s, options)) {
        lii_buf_fini(&message);
        return NULL;
    }
    wake(s, &message);
    lii_buf_fini(&message);
    if (code->temp)
        temp_folder_exchange(code->temp, s->code.temp);
    return s->process;
}
