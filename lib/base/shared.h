/* shared.h - what hosts that share a store say to it, beside li_store_ops. Only the store of such hosts knows of
 * this. */
#ifndef LII_BASE_SHARED_H
#define LII_BASE_SHARED_H

/* li_store_change.reserved: this row must not be there yet. If it is, another host was first: the write is
 * LI_E_CONFLICT, and nothing of it is there. One row of a write has it. */
enum { LII_ROW_IS_NEW = 1 };
/* li_store_change.reserved of the first row: the write is LI_E_CONFLICT if another host has changed one of its rows
 * since this one has read it. */
enum { LII_ROWS_ARE_UNCHANGED = 2 };
/* li_store_change.reserved of a removal that the store reports for a function or a trigger: the row is missing, and the
 * log of changes does not say why. That happens when the database is restored from an older dump. */
enum { LII_ROW_IS_LOST = 3 };

/* A table with a row for each host that lives; the one with the key "" names ours. A store that is not shared has
 * none. */
#define LII_HOSTS "host"

#endif
