/* records.h - the records of an invocation, as lambdainvoke/batch.h shows them. They are copies, because a handler can
 * outlast its timeout, and the source's memory does not. steps/lend.c makes them from a mapping's items, and the files
 * of this folder from a JSON event. */
#ifndef LII_MAPPING_RECORDS_H
#define LII_MAPPING_RECORDS_H

#include "engine/extend.h"

/* A record in one block of memory, which lii_free frees. */
typedef struct lii_record_copy {
    li_batch_record record;
    li_slice identifier; /* its name in a partial batch response */
    li_slice properties; /* as given to li_record_taker */
    int is_failed;
} lii_record_copy;

/* The later records that a failure holds back. */
typedef enum lii_records_order { LII_ORDER_NONE, LII_ORDER_KEY, LII_ORDER_PARTITION } lii_records_order;

/* How a response reports failed records. */
typedef enum lii_records_report {
    LII_REPORT_NOTHING, /* the whole invocation fails */
    LII_REPORT_IDENTIFIERS,
    LII_REPORT_OFFSETS
} lii_records_report;

typedef struct lii_records {
    const li_allocator *allocator;
    lii_buf list; /* of lii_record_copy pointers */
    lii_records_order order;
    lii_records_report report;
} lii_records;

/* The loan of a mapping. */
typedef struct lii_records_loan {
    lii_loan base;
    /* Sets order and report, and adds the records. It is called under the loan's lock. LI_E_NOTSUP: only the JSON event
     * has the records, because a schema registry has decoded them. */
    li_status (*read)(struct lii_records_loan *loan, lii_records *records);
    char error[256]; /* li_batch_fail leaves its first message here, for the mapping's log and figures */
} lii_records_loan;

/* ---- copy.c */
/* Returns NULL if memory runs out. The lengths of all slices may be LI_Z. */
lii_record_copy *lii_record_copy_new(const li_allocator *allocator, const li_batch_record *record, li_slice identifier,
                                     li_slice properties);
li_status lii_records_add(lii_records *records, lii_record_copy *copy); /* takes copy, which may be NULL */

#endif
