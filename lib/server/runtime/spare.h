/* spare.h - spare processes, which make the cold start after a save short.
 *
 * A spare is a Python or Node.js process that has started, and waits on its standard input before it loads anything of
 * the project. It belongs to no execution environment, so the engine knows nothing of it. A cold start takes it in
 * place of a new process if both have the same key, which stands for everything that a process gets when it starts.
 *
 * spare_rules.c says which functions may have one, and makes the key. spare.c is one such process. spares.c keeps one
 * for each of the functions that were invoked last. */
#ifndef SERVER_SPARE_H
#define SERVER_SPARE_H

#include "server/runtime/runtime.h"

enum { MAX_LINKED_FILES = 1000 }; /* for a spare; linking many more would take longer than starting a process */

typedef struct spare spare;

/* ---- spare_rules.c */
int spare_is_possible(const process_spec *of); /* the function would not notice; its code is open */
/* Returns 0 if the function can have no spare. */
uint64_t spare_make_key(const process_spec *of);
/* The lines "NAME=VALUE" that a spare gets when it is taken. variables are those of the execution environment. */
void spare_write_message(const process_spec *of, char *const *variables, lii_buf *message);

/* ---- spare.c */
spare *spare_start(const process_spec *of, process_code *code); /* takes code, unless it returns NULL */
/* Make a spare the runtime's process of an execution environment, with the callbacks of `options`. It brings its /tmp,
 * which replaces that of code. Returns NULL if that is not possible, and the caller then discards it. */
li_process *spare_hand_over(spare *s, const process_spec *of, const li_process_options *options, process_code *code);
void spare_free(spare *s);    /* after it was handed over, and the handle of its process is freed; NULL is allowed */
void spare_discard(spare *s); /* kills and frees one that was not handed over, without waiting; NULL is allowed */

/* ---- spares.c: any thread may call these */
void spares_note_use(runtimes *all, const char *function,
                     const process_code *code); /* it is starting, or has responded */
spare *spares_take(const process_spec *of);     /* NULL: there is none that fits */

#endif
