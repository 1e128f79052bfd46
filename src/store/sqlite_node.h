/* What the sqlite engine writes for people (sqlite_shown.h) of one node of a collection's tree.
 *
 * The elements of a leaf are rows of element_rows and sibling_rows. An inner node lists its
 * children in branch_rows, and the views follow these from the root. So they show nothing of a
 * subtree that was dropped and waits to be erased, and a write touches only the rows of its
 * leaf. */
#ifndef RD_STORE_SQLITE_NODE_H
#define RD_STORE_SQLITE_NODE_H

#include "store/sqlite_shown.h"

/* Fills the zeroed `*out` from a row of STORE_NODES, which it borrows. Bytes that are no node show
 * nothing. `row` may be NULL. */
void shown_read_node(const struct store_key *at, const struct blob *row, struct shown *out);

/* Fills in the root of out->object's collection, given the winner, and counts what has lost. */
void shown_read_root(struct shown *out);

/* Writes the elements and the siblings of shown->node, and its children. The statements are bound
 * to their object, which has no siblings yet but for strings. Errors as sqlite_file_error. */
enum rd_err shown_write_node(struct shown_tables *tables, const struct shown *shown);

#endif
