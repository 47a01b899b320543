/* messaging.h - the calls for queues, topics, event buses and streams, and for what delivers to them. */
#ifndef LII_TEMPLATE_MESSAGING_H
#define LII_TEMPLATE_MESSAGING_H

#include "template/types.h"

/* Create all queues, topics and event buses. Functions and triggers come later, because these can be their
 * destinations. */
void lii_messaging_calls(li_template *t);
/* Create a topic that SAM generates for a resource, and return its ARN. */
const char *lii_generated_topic(li_template *t, lii_resource *r, const lii_node *at, const char *name);

void lii_make_stream(li_template *t, lii_resource *r);
void lii_make_rule(li_template *t, lii_resource *r);
void lii_make_schedule(li_template *t, lii_resource *r);
void lii_make_subscription(li_template *t, lii_resource *r);
void lii_make_topic_subscriptions(li_template *t, lii_resource *r);
/* Send a bucket's events to the default event bus if its NotificationConfiguration says so. */
void lii_bucket_to_bus(li_template *t, lii_resource *r, const char *bucket, const lii_node *configuration);

#endif
