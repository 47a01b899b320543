/* stream_submit.h - the put of a local stream that does not wait, for triggers whose target is a stream. It is declared
 * here because triggers and mappings do not include each other. mapping/local/stream_put.c has the code. */
#ifndef LII_BASE_STREAM_SUBMIT_H
#define LII_BASE_STREAM_SUBMIT_H

#include <lambdainvoke/sources.h>
#include <lambdainvoke/store.h>

/* Like li_local_stream_put. After LI_OK, done is called once when the record is stored, possibly before this returns.
 * Mappings may read the record earlier, so a put that is repeated after a failed commit can deliver it twice. */
li_status lii_stream_submit(li_local_stream *stream, li_slice key, li_slice data, li_store_done done, void *user);

#endif
