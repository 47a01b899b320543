/* reload.h - builds a project's code, and implements hot reload. This folder uses project/ and the folders below it.
 * Only the main thread calls it. pipeline.h describes the way from a save to new code. */
#ifndef SERVER_RELOAD_H
#define SERVER_RELOAD_H

#include "server/project/project.h"

typedef struct pipeline pipeline;

pipeline *reload_new(project *proj); /* NULL: the error is logged */

/* These two wait for builds, with the signals blocked and wake_fd open. They return -1 to continue, or an exit status.
 * The first runs the commands without an ID until the templates exist. The second runs all other builds, after the
 * templates are loaded and before their first deployment. */
int reload_make_templates(pipeline *p);
int reload_prepare(pipeline *p);

void reload_watch_code(pipeline *p); /* after the first deployment, and before any client can learn of it */

int reload_has_esbuild(const project *proj, const char *source); /* as project.has_esbuild */

/* For the main loop. */
int reload_begin(pipeline *p);      /* returns a descriptor to poll, or -1 */
void reload_read(pipeline *p);      /* when that descriptor is readable */
int reload_wait(const pipeline *p); /* milliseconds until reload_work is due; -1: not before the loop is woken */
void reload_work(pipeline *p);

#endif
