/* unstored.h - counts and reports the accepted work that is only in memory, which the end of the engine or of the
 * process loses. Any thread may call these functions while handlers run. The caller holds no lock of the engine. */
#ifndef LII_ENGINE_UNSTORED_H
#define LII_ENGINE_UNSTORED_H

#include "engine/base/state.h"

/* The number of events, queued destination records, waiting events of triggers, messages of local queues, and
 * unfinished records of local streams and topics that would be lost if the process exited now. */
uint64_t lii_unstored_count(li_engine *engine);
/* Reports these as lost, and calls lii_loss_flush. It drops nothing, and does not repeat a number it has reported. */
void lii_unstored_report(li_engine *engine);

/* Its steps, which li_engine_free takes as it frees each owner. It counts the events as it drops them. */
void lii_unstored_report_records(li_engine *engine);
void lii_unstored_report_messages(li_engine *engine);
void lii_unstored_report_events(li_engine *engine, uint64_t n);

#endif
