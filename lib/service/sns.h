/* sns.h - what sns.c (subscriptions and messages) and sns_topic.c (the topics) share. */
#ifndef LII_SERVICE_SNS_H
#define LII_SERVICE_SNS_H

#include "trigger/services.h"

extern const lii_trigger_kind lii_sns_kind;

/* ---- sns.c: a local topic as a destination. Its self is the engine. */
extern const li_destination_ops lii_topic_destination;

/* ---- sns_topic.c */
int lii_topic_exists(li_engine *engine, li_slice arn);
li_status lii_topic_follow(void *engine, const li_store_change *change); /* for li_settings_watch */

/* A message for a FIFO topic. */
typedef struct lii_fifo_message {
    li_slice topic, group, text;
    li_slice deduplication_id; /* if it is empty, the topic may derive it from the text */
    char hash[64];
    char id[104]; /* its MessageId; of a duplicate, that of the first message */
    uint64_t sequence;
    int is_duplicate;
} lii_fifo_message;
/* Give a message its deduplication ID and its sequence number. Errors: LI_E_INVALID it needs a deduplication ID;
 * LI_E_NOMEM. */
li_status lii_topic_number(li_engine *engine, lii_fifo_message *message);
/* The subscriptions have stored the message, so its duplicates can be dropped from now on. */
void lii_topic_remember(li_engine *engine, const lii_fifo_message *message);

#endif
