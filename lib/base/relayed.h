/* relayed.h - notes that this process runs handlers for an engine in another process (li_worker_main). They get only the
 * JSON event, so mapping/records/ cannot tell whether their mapping takes a partial batch response. */
#ifndef LII_BASE_RELAYED_H
#define LII_BASE_RELAYED_H

void lii_relayed_begin(void);
int lii_is_relayed(void);

#endif
