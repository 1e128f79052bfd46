/* The pages with which a turn on a large collection (op_large.h) begins.
 *
 * Every command needs the root. Which others it needs shows when it is computed, and it is then
 * computed again. That is saved where each command of the turn names one element: the name gives
 * the path, and the root says how deep it goes. */
#ifndef RD_REPLICATION_REQUESTS_FIRST_PAGES_H
#define RD_REPLICATION_REQUESTS_FIRST_PAGES_H

#include <stdbool.h>

#include "base/buf.h"

struct coordinator;
struct request;

/* Adds their keys to `keys`, as client_reply_add_key does: none if the basis of `head` has no
 * pages, and fewer without memory. `batch`: the requests that share its turn, or NULL. Returns true
 * if no others are likely to be needed. */
bool first_pages_find(struct coordinator *co, const struct request *head,
                      const struct request *batch, struct buf *keys);

#endif
