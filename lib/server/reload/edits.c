/* edits.c - tells the files that a person has saved from those that the commands of --build write, for commands.c.
 *
 * A file that changes while a command runs is taken for its output, unless it is a source. That is a file with the
 * extension of source code, or a text file that git tracks, that the first build has left alone, or that was saved
 * between two builds. A generated source is recognized by changing during several builds in a row. */
#include <stdio.h>
#include <unistd.h>

#include "server/reload/pipeline.h"

/* A source that changes during so many rounds in a row is generated. More are needed if a person seems to edit it. */
enum { GENERATED_ROUNDS = 3, GENERATED_ROUNDS_IF_EDITED = 10 };
enum { REPEATS_MAX = 20 }; /* of rounds in a row; a generated source may have a new name each time */
enum { FILES_MAX = 100000, PATHS_PER_GIT_CALL = 500, TRACKED_BYTES_MAX = 8 << 20 };

typedef struct source_file {
    int is_known;      /* it is a source, whatever its extension */
    int is_edited;     /* it has changed while no command ran */
    unsigned n_rounds; /* in a row, during which it has changed */
    unsigned last_round;
    uint64_t content; /* a hash, as of its last change during that round */
    char path[];
} source_file;

/* Returns NULL if there are too many files, or if memory runs out. */
static source_file *find_or_add_file(edits *e, const char *path)
{
    size_t len = strlen(path);
    source_file *file = lii_table_get(&e->files, path, len);

    if (file || e->files.count >= FILES_MAX || lii_table_reserve(&e->files, 1) != LI_OK)
        return file;
    file = calloc(1, sizeof *file + len + 1);
    if (file)
        lii_table_put(&e->files, memcpy(file->path, path, len), len, file, NULL);
    return file;
}

/* The extension of source code says as much, so only other files take a place in the table. */
static void add_known(edits *e, const char *path)
{
    source_file *file = sources_is_source(path, SOURCES_ALL) ? NULL : find_or_add_file(e, path);

    if (file)
        file->is_known = 1;
}

/* ---- git. Without it, or outside a repository, no file is tracked or ignored. */

/* Returns git's output, which the caller frees, or NULL. git quotes a path with a control character, which is
 * therefore not recognized. */
static char *run_git(const char *subcommand, char *const *paths, size_t size)
{
    char git[PATH_TEXT];
    machine_program program;
    char **arguments;
    char *lines;

    if (!machine_find("git", git))
        return NULL;
    arguments = list_add(list_add(list_add(list_new(), "%s", git), "-c"), "core.quotePath=false");
    arguments = list_add_all(list_add(arguments, "%s", subcommand), paths);
    lines = malloc(size);
    if (lines)
        lines[0] = '\0';
    if (arguments && lines && machine_start(arguments, &program) == 0)
        machine_wait_for_lines(&program, lines, size);
    list_free(arguments);
    return lines;
}

static void add_tracked(edits *e)
{
    char *const none[] = { NULL };
    char *lines = run_git("ls-files", none, TRACKED_BYTES_MAX);
    char *rest = lines;
    char path[2 * PATH_MAX];
    const char *line;

    while ((line = strsep(&rest, "\n")) != NULL && rest) {
        snprintf(path, sizeof path, "%s/%.4000s", e->folder, line);
        add_known(e, path);
    }
    free(lines);
}

static void add_ignored(char *const *paths, text_set *ignored)
{
    size_t size = PATH_TEXT; /* for warnings */
    char *lines, *rest;
    const char *line;

    for (size_t i = 0; paths[i]; i++)
        size += strlen(paths[i]) + 1;
    rest = lines = run_git("check-ignore", paths, size);
    while ((line = strsep(&rest, "\n")) != NULL)
        set_add(ignored, line);
    free(lines);
}

/* git stops at a path outside its repository, so it is asked only about those in the working directory. Projects
 * have git ignore .env because of its secrets, and not because it is output. */
static void find_ignored(const edits *e, const text_set *paths, text_set *ignored)
{
    char *batch[PATHS_PER_GIT_CALL + 1];
    size_t index = 0;
    size_t n = 0;
    char *path;

    do {
        path = table_next(&paths->table, &index);
        if (path && file_is_in_folder(path, e->folder) && !sources_is_dotenv(path))
            batch[n++] = path;
        if (n == PATHS_PER_GIT_CALL || (!path && n > 0)) {
            batch[n] = NULL;
            add_ignored(batch, ignored);
            n = 0;
        }
    } while (path);
}

/* ---- what is known */

void edits_init(edits *e, const char *folder)
{
    e->folder = folder;
    lii_table_init(&e->files, &lii_malloc_allocator);
    add_tracked(e);
}

static void learn_source(void *user, const char *path, const struct stat *info)
{
    edits *e = user;

    if (file_time_ns(&info->st_ctim) < e->first_ns)
        add_known(e, path);
}

void edits_learn_sources(edits *e)
{
    sources_each(e->folder, learn_source, e);
}

void edits_begin_round(edits *e, int is_repeat)
{
    e->round++;
    e->n_repeats = is_repeat ? e->n_repeats + 1 : 0;
    if (e->n_repeats == REPEATS_MAX)
        log_line(LI_LOG_WARN,
                 "--build: sources have changed during %d builds in a row, so changes during this one are ignored. "
                 "If a command generates them, add them to .gitignore",
                 REPEATS_MAX);
}

/* ---- changes during a command */

static int is_binary(const char *path)
{
    char start[4096];
    int64_t len = lii_file_read_start(path, start, sizeof start);

    return len > 0 && memchr(start, '\0', (size_t)len) != NULL;
}

/* Some tools write a source for a moment only, so a missing file counts only if it is known. */
static int may_be_source(const edits *e, const char *path)
{
    const source_file *file = lii_table_get(&e->files, path, strlen(path));

    if (file && file->is_known)
        return !is_binary(path);
    return sources_is_source(path, SOURCES_ALL) && access(path, F_OK) == 0;
}

typedef struct candidate_search {
    const edits *edits;
    text_set *candidates;
} candidate_search;

static void consider_file_in_folder(void *user, const char *path, const struct stat *info)
{
    const candidate_search *search = user;

    if (file_time_ns(&info->st_ctim) >= search->edits->last_ns && may_be_source(search->edits, path))
        set_add(search->candidates, path);
}

/* The files of a new folder were written before it was watched. */
static void find_candidates(const edits *e, const text_set *changed, text_set *candidates)
{
    candidate_search search = { e, candidates };
    const char *path;
    size_t index = 0;
    struct stat info;

    while ((path = set_next(changed, &index)) != NULL) {
        if (stat(path, &info) == 0 && S_ISDIR(info.st_mode))
            sources_each(path, consider_file_in_folder, &search);
        else if (may_be_source(e, path))
            set_add(candidates, path);
    }
}

static uint64_t hash_content(const char *path)
{
    const char *why;
    size_t len = 0;
    char *text = lii_file_read(path, &len, &why);
    uint64_t hash = text ? lii_hash(text, len) : 0;

    free(text);
    return hash;
}

/* A tool writes the same text again during the next build. That is no change, even if a person has edited the file. */
static int is_generated(const edits *e, source_file *file)
{
    unsigned limit = file->is_edited ? GENERATED_ROUNDS_IF_EDITED : GENERATED_ROUNDS;
    uint64_t previous = file->content;
    int is_rewritten;

    if (file->n_rounds >= limit)
        return 1;
    file->content = hash_content(file->path);
    if (file->last_round == e->round)
        return 0;
    if (file->last_round + 1 != e->round)
        file->n_rounds = 0;
    file->last_round = e->round;
    file->n_rounds++;
    is_rewritten = file->n_rounds > 1 && file->content == previous;
    if (is_rewritten && file->is_edited)
        return 1;
    if (is_rewritten)
        file->n_rounds = limit;
    if (file->n_rounds < limit)
        return 0;
    log_line(LI_LOG_WARN, "%s changes during every build, so it no longer starts another one", file->path);
    return 1;
}

static int is_edit(edits *e, const char *path, int may_be_output)
{
    source_file *file = find_or_add_file(e, path);

    if (may_be_output)
        return e->n_repeats < REPEATS_MAX && (!file || !is_generated(e, file));
    if (file) {
        file->is_edited = 1;
        file->is_known = access(path, F_OK) == 0;
        file->n_rounds = 0;
    }
    return 1;
}

void edits_find(edits *e, const text_set *changed, int may_be_output, text_set *saved)
{
    text_set candidates = TEXT_SET_EMPTY;
    text_set ignored = TEXT_SET_EMPTY;
    const char *path;
    size_t index = 0;

    if (may_be_output) {
        find_candidates(e, changed, &candidates);
        changed = &candidates;
    }
    find_ignored(e, changed, &ignored);
    while ((path = set_next(changed, &index)) != NULL)
        if (!set_has(&ignored, path) && is_edit(e, path, may_be_output))
            set_add(saved, path);
    set_clear(&candidates);
    set_clear(&ignored);
}
