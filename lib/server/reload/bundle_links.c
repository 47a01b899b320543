/* bundle_links.c - adds links to the folder of a new bundle, for bundles.c: to the packages that it leaves out, and to the
 * other files that the function would have on AWS. */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "server/reload/pipeline.h"

/* The project's own copy of a package or scope stands in, after the layers on NODE_PATH. */
static void link_package(const bundle *b, const char *folder, const char *name, int len)
{
    char below[PATH_TEXT], package[PATH_TEXT], link[2 * PATH_TEXT];

    snprintf(below, sizeof below, "node_modules/%.*s", len, name);
    if (len == 0 || name[0] == '.' || !sources_find_above(b->source, below, package))
        return;
    snprintf(link, sizeof link, "%s" BUNDLE_RUNTIME_FOLDER, folder);
    mkdir(link, 0755);
    snprintf(link, sizeof link, "%s" BUNDLE_SDK_FOLDER, folder);
    mkdir(link, 0755);
    snprintf(link, sizeof link, "%s" BUNDLE_SDK_FOLDER "/%.*s", folder, len, name);
    if (symlink(package, link) != 0 && errno != EEXIST)
        log_line(LI_LOG_WARN, "%s cannot use %s: %s", b->name, package, strerror(errno));
}

static void link_externals(const bundle *b, const char *folder)
{
    static const char option[] = "--external:";

    for (char *const *each = b->arguments; *each; each++) {
        const char *name = *each + strlen(option);

        if (strncmp(*each, option, strlen(option)) == 0)
            link_package(b, folder, name, (int)strcspn(name, "/"));
    }
}

/* A package.json would decide the bundle's format, and another file with the handler's name would be loaded for it. */
static int is_left_out(const bundle *b, const walk *w)
{
    size_t len = strlen(b->module);

    if (w->name[0] == '.' || strcmp(w->name, "package.json") == 0)
        return 1;
    if (strncmp(w->below, b->module, len) != 0 || w->below[len] != '.')
        return 0;
    return strstr(" .js .mjs .cjs .js.map .mjs.map ", w->below + len) != NULL;
}

/* Only the folders on the way to the bundle's file exist already, and are entered. */
static void link_other_files(const bundle *b, const char *folder)
{
    char link[PATH_TEXT + PATH_MAX];
    walk w;

    walk_open(&w, b->beside);
    while (walk_next(&w)) {
        snprintf(link, sizeof link, "%s/%s", folder, w.below);
        if (is_left_out(b, &w) || symlink(w.path, link) == 0)
            continue;
        if (errno != EEXIST)
            log_line(LI_LOG_WARN, "%s cannot read %s: %s", b->name, w.path, strerror(errno));
        else if (S_ISDIR(w.info.st_mode))
            walk_enter(&w);
    }
    walk_close(&w);
}

/* AWS's runtime includes the SDK, so projects leave it out of their bundles. A framework may also install the other
 * packages that it leaves out. */
void bundle_links_add(const bundle *b, const char *folder)
{
    link_package(b, folder, "@aws-sdk", (int)strlen("@aws-sdk"));
    if (b->module[0])
        link_externals(b, folder);
    if (b->beside[0])
        link_other_files(b, folder);
}
