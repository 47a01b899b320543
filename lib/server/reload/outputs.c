/* outputs.c - keeps the outputs of successful builds in the server's temporary folder, where no build can touch them.
 * bundles.c, units.c and unit_code.c call it.
 *
 * A new output is written to FOLDER.next, and the two are exchanged in one step. esbuild writes there itself. What a
 * command has written in the project is copied. A copy has the original's whole path below FOLDER, with links to the
 * node_modules and package.json on the way, so Node.js finds the same packages. Within the working directory, the other
 * files on the way get links too. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "server/common/copy.h"
#include "server/reload/pipeline.h"

enum { BATCHES_MAX = 16 }; /* of replaced outputs that are kept while invocations are running */

typedef enum copy_state {
    COPY_NONE,
    COPY_MADE,
    COPY_RETIRED,   /* no unit uses it, so FOLDER is a link */
    COPY_IMPOSSIBLE /* the code runs in place; FOLDER is a link if there has been a copy */
} copy_state;

typedef struct output_copy {
    copy_state state;
    int is_in_use;       /* a deployment may have got its path */
    unsigned used_in;    /* these three are values of n_renewals */
    unsigned renewed_in; /* it was compared with the original */
    unsigned changed_in;
    uint64_t made_ns, names_hash;
    char *folder;
    char *path; /* in that folder */
    char original[];
} output_copy;

/* ---- replacing an output */

static void name_batch(const pipeline *p, unsigned number, char path[PATH_TEXT])
{
    snprintf(path, PATH_TEXT, "%.4000s/replaced-%u", p->proj->runtimes->scratch_folder, number);
}

/* A process keeps its folder open, and may still load files from it. */
static void set_aside(pipeline *p, const char *folder)
{
    char batch[PATH_TEXT], path[PATH_TEXT + 20];

    name_batch(p, p->n_batches, batch);
    mkdir(batch, 0700);
    snprintf(path, sizeof path, "%s/%u", batch, p->n_replaced++);
    if (rename(folder, path) != 0)
        scratch_remove(folder);
}

/* Not every C library has renameat2, and not every file system can exchange. */
int outputs_replace(pipeline *p, const char *folder)
{
    enum { EXCHANGE = 2 };
    char next[PATH_TEXT + 10];

    snprintf(next, sizeof next, "%s.next", folder);
    if (syscall(SYS_renameat2, AT_FDCWD, next, AT_FDCWD, folder, EXCHANGE) == 0) {
        set_aside(p, next);
        return 0;
    }
    if (errno != ENOENT)
        set_aside(p, folder);
    return rename(next, folder);
}

/* ---- copies */

/* Returns NULL if there is no temporary folder, or no memory. */
static output_copy *find_or_add_copy(pipeline *p, const char *original)
{
    size_t len = strlen(original);
    output_copy *c = lii_table_get(&p->copies, original, len);
    const char *scratch;
    size_t folder_size;

    if (c)
        return c;
    scratch = scratch_get(p->proj->runtimes, &(li_error)LI_ERROR_INIT);
    if (!scratch || lii_table_reserve(&p->copies, 1) != LI_OK)
        return NULL;
    folder_size = strlen(scratch) + 40;
    c = calloc(1, sizeof *c + 2 * (len + 1 + folder_size));
    if (!c)
        return NULL;
    lii_table_put(&p->copies, memcpy(c->original, original, len), len, c, NULL);
    c->folder = c->original + len + 1;
    c->path = c->folder + folder_size;
    snprintf(c->folder, folder_size, "%s" SCRATCH_COPY_PREFIX "%zu", scratch, p->copies.count);
    strcpy(stpcpy(c->path, c->folder), original);
    return c;
}

/* The path of the copy then leads to the original. The link is relative, so that bubblewrap can follow it. */
static void replace_by_link(pipeline *p, const output_copy *c)
{
    char next[PATH_TEXT + 10];
    char root[3 * PATH_TEXT] = ".";
    char *end = root + 1;

    for (const char *slash = strchr(c->folder + 1, '/'); slash; slash = strchr(slash + 1, '/'))
        end = stpcpy(end, "/..");
    snprintf(next, sizeof next, "%s.next", c->folder);
    if (symlink(root, next) == 0)
        outputs_replace(p, c->folder);
}

static void give_up(pipeline *p, output_copy *c, int error)
{
    log_line(LI_LOG_WARN, "%s cannot be copied (%s), so its functions run from the files that the next build changes",
             c->original, error == EFBIG ? "it is too large" : strerror(error));
    if (c->is_in_use)
        replace_by_link(p, c);
    c->state = COPY_IMPOSSIBLE;
}

static void renew_copy(pipeline *p, output_copy *c)
{
    char next[PATH_TEXT + 10], to[2 * PATH_TEXT + 10];
    tree_copy copy = { .from = c->original, .to = to, .installed_ns = commands_get_first_start_ns(p) };
    uint64_t now_ns = file_now_ns();
    int error = 0;
    int is_same;

    own_files_add_secrets(&copy.secrets, &p->proj->context->options);
    if (c->state == COPY_MADE) {
        copy.previous = c->path;
        copy.previous_ns = c->made_ns;
    }
    snprintf(next, sizeof next, "%s.next", c->folder);
    snprintf(to, sizeof to, "%s%s", next, c->original);
    if (copy_make_surroundings(next, c->original) != 0 || copy_tree(&copy) != 0)
        error = errno;
    is_same = copy.previous && !copy.has_new_file && copy.names_hash == c->names_hash;
    if (!error && !is_same)
        copy_link_neighbors(next, c->original, commands_get_folder(p));
    if (!error && !is_same && outputs_replace(p, c->folder) != 0)
        error = errno;
    scratch_remove(next);
    if (error)
        give_up(p, c, error);
    if (error || !is_same)
        c->changed_in = p->n_renewals;
    if (error || is_same)
        return;
    c->state = COPY_MADE;
    c->is_in_use = 1;
    c->made_ns = now_ns;
    c->names_hash = copy.names_hash;
}

/* Functions often share a folder, which is copied once for a deployment. */
const char *outputs_keep(pipeline *p, const char *path, int is_touched, int *is_new)
{
    unsigned now = p->n_renewals;
    output_copy *c = access(path, F_OK) == 0 ? find_or_add_copy(p, path) : NULL;
    int is_due;

    if (!c)
        return path;
    c->used_in = now;
    is_due = c->state == COPY_MADE ? is_touched : c->state != COPY_IMPOSSIBLE;
    if (is_due && c->renewed_in != now) {
        c->renewed_in = now;
        renew_copy(p, c);
    }
    if (c->changed_in == now)
        *is_new = 1;
    return c->is_in_use ? c->path : path;
}

void outputs_hold(pipeline *p, const char *path)
{
    const char *original = scratch_find_original(p->proj->runtimes, path);
    output_copy *c = lii_table_get(&p->copies, original, strlen(original));

    if (c)
        c->used_in = p->n_renewals;
}

/* ---- removing old outputs */

static int is_any_invocation_running(const pipeline *p)
{
    const generation *g = p->proj->context->current;
    li_metrics metrics = LI_METRICS_INIT;

    return g && (li_metrics_get(g->engine, NULL, 0, &metrics) != LI_OK || metrics.concurrent_executions > 0);
}

/* CDK gives each version of an asset a new folder. A published version may still run from an old one. */
static void retire_unused_copies(pipeline *p)
{
    output_copy *c;
    size_t index = 0;

    while ((c = table_next(&p->copies, &index)) != NULL) {
        if (c->state != COPY_MADE || c->used_in == p->n_renewals)
            continue;
        replace_by_link(p, c);
        c->state = COPY_RETIRED;
    }
}

void outputs_remove_old(pipeline *p)
{
    char batch[PATH_TEXT];
    unsigned n_kept;

    retire_unused_copies(p);
    if (p->n_replaced == 0)
        return;
    p->n_replaced = 0;
    p->n_batches++;
    n_kept = is_any_invocation_running(p) ? BATCHES_MAX : 1;
    while (p->n_batches - p->first_replaced > n_kept) {
        name_batch(p, p->first_replaced++, batch);
        scratch_remove(batch);
    }
}
