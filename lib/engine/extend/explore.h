/* explore.h - the faults of exploring, and how a layer above the engine asks for them. */
#ifndef LII_ENGINE_EXTEND_EXPLORE_H
#define LII_ENGINE_EXTEND_EXPLORE_H

#include <lambdainvoke/lambdainvoke.h>

/* The faults that lambdainvoke/explore.h does not list, because only the library offers them. */
enum {
    LII_EXPLORE_DUPLICATE = 64,
    LII_EXPLORE_OVERLAP = 128,
    LII_EXPLORE_BATCHING = 512,
    LII_EXPLORE_SCATTER = 2048, /* the halves of a batch run at the same time */
    LII_EXPLORE_REPLAY = 1024, /* the invocation of a durable function ends after a checkpoint */
    LII_EXPLORE_STALE_READ = 1 << 13,
    LII_EXPLORE_LATE_DUPLICATE = 1 << 14,
    LII_EXPLORE_TOPIC_DUPLICATE = 1 << 15,
    LII_EXPLORE_PARTIAL_ENTRY = 1 << 16, /* LI_EXPLORE_ENTRY_ERROR at the calls that only partial_failure covers */
    LII_EXPLORE_CANCELLED = 1 << 17,     /* a transaction */
    LII_EXPLORE_FUNCTION_ERROR = 1 << 18,
    LII_EXPLORE_HTTP_CRASH = 1 << 19,
    LII_EXPLORE_HTTP_DELAY = 1 << 20,
    LII_EXPLORE_STALE_CHECK = 1 << 21, /* a stale read that counts only if it makes its invocation change something */
    LII_EXPLORE_HTTP_ERROR = 1 << 22,
    LII_EXPLORE_STALE_ALL = 1 << 23, /* a stale read that misses all recent writes */
    LII_EXPLORE_STALE_ALL_CHECK = 1 << 24,
    LII_EXPLORE_STALE_READS = LII_EXPLORE_STALE_READ | LII_EXPLORE_STALE_ALL,
    LII_EXPLORE_STALE_CHECKS = LII_EXPLORE_STALE_CHECK | LII_EXPLORE_STALE_ALL_CHECK,
    LII_EXPLORE_EXTRA = 1 << 30 /* no fault: tokens number this point apart, so that stored ones keep their meaning */
};
/* Flags of a call that delivers a batch, which only an engine that explores accepts. */
enum {
    LII_INVOKE_BATCH = 1 << 17,
    LII_INVOKE_UNORDERED = 1 << 18, /* it may be delivered twice at once */
    LII_INVOKE_TIGHT = 1 << 19,     /* a delay would let its visibility timeout expire */
    LII_INVOKE_WHOLE = 1 << 20,     /* it gets no crash and no error */
    LII_INVOKE_OF_BATCH = LII_INVOKE_BATCH | LII_INVOKE_UNORDERED | LII_INVOKE_TIGHT | LII_INVOKE_WHOLE
};
int lii_engine_explores(const li_engine *engine);
/* Ask the explorer about a delivery, such as "a batch". Returns one of the possible faults, or 0. Only while the engine explores. */
uint32_t lii_explore_delivery(li_engine *engine, const char *function, const char *what, uint32_t possible);
/* li_explore_call, which also takes the faults above. It returns a variant of a fault as that fault. */
uint32_t lii_explore_announce(li_invocation *invocation, const char *what, const char *where, uint32_t possible);
int lii_explore_awaits(li_engine *engine, uint32_t faults); /* the current scenario will still inject one of them */
int lii_explore_has_injected(li_engine *engine);            /* the current scenario has had a fault */
/* A place for the state of lib/explore/, which the engine frees with release. It holds NULL at first. */
void **lii_explore_state(li_engine *engine, void (*release)(void *state));
void lii_explore_note_left_out(li_engine *engine); /* a fault would let a visibility timeout expire. Only while it explores */
void lii_explore_note_expiry(li_engine *engine);   /* a batch has succeeded after its visibility timeout */
void lii_explore_note_dead_letters(li_engine *engine, size_t n); /* events or records in a dead-letter queue or failure destination */
void lii_explore_note_failure(li_engine *engine, const char *function); /* an attempt of an event or a batch has failed */

#endif
