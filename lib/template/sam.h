/* sam.h - what the files of SAM's function ask of one another. */
#ifndef LII_API_TEMPLATE_SAM_H
#define LII_API_TEMPLATE_SAM_H

#include "template/types.h"

/* An event of a function, with its values. */
typedef struct lii_sam_event {
    lii_resource *function;
    const lii_node *at, *raw; /* all of it; its Properties as written */
    lii_node *p;              /* the same with values */
    const char *name;         /* FunctionEvent */
    lii_target target;
} lii_sam_event;

/* 1: a map with one intrinsic function. */
int lii_is_intrinsic(const lii_node *node);
/* Members that are missing are errors. */
int lii_needs(li_template *t, const lii_node *map, const lii_node *at, const char *words);

void lii_sam_check_function(li_template *t, const lii_resource *r, const lii_node *p);
void lii_sam_check_policies(li_template *t, const lii_node *list); /* as written */

/* Creates a queue that SAM generates for a function, and returns its ARN. */
const char *lii_sam_queue(li_template *t, lii_resource *function, const lii_node *at, const char *id, int is_fifo);
const char *lii_sam_queue_name(li_template *t, const char *id, int is_fifo);

/* Where events go when they have ended. */
void lii_sam_event_config(li_template *t, lii_resource *r, const lii_node *config);

void lii_sam_api_event(li_template *t, const lii_sam_event *e);
void lii_sam_http_event(li_template *t, const lii_sam_event *e);
void lii_sam_polled_event(li_template *t, const lii_sam_event *e);

#endif
