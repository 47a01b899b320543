/* backends.h - a durable queue and a durable store on LMDB. README.md shows how to use them.
 *
 * Each function creates a backend for li_engine_options, whose engine then opens and frees it.
 *   folder     holds the backend's files, and is created if its parent exists. Each backend needs its own folder
 *   max_bytes  the size beyond which new data is refused with LI_E_NOSPC; at least 1 MiB
 * Errors: LI_E_INVALID max_bytes is out of range; LI_E_NOMEM. */
#ifndef EXAMPLES_LMDB_BACKENDS_H
#define EXAMPLES_LMDB_BACKENDS_H

#include <lambdainvoke/lambdainvoke.h>

li_status lmdb_queue_new(const char *folder, size_t max_bytes, li_queue *queue);
li_status lmdb_store_new(const char *folder, size_t max_bytes, li_store *store);

#endif
