/* consumer.h - does for local sources what li_part.open_consumer does for a broker. li_consume calls it. */
#ifndef LII_MAPPING_LOCAL_CONSUMER_H
#define LII_MAPPING_LOCAL_CONSUMER_H

#include <lambdainvoke/part.h>

/* Sets source_arn for the local queue, topic, stream or table of this name or ARN, and opens the dead letters.
 * Errors: LI_E_NOT_FOUND; LI_E_INVALID a name is ambiguous, or dead_letters is the source or a table; LI_E_NOMEM. */
li_status lii_local_open_consumer(li_engine *engine, li_part_consumer *consumer, li_error *err);

/* Sets on_failure and destination, unless dead_letters is NULL. A name with a colon that is not local is taken as a
 * target of li_destination_add, and gets no destination. The errors are the same. */
li_status lii_local_open_dead_letters(li_engine *engine, li_part_consumer *consumer, li_error *err);

#endif
