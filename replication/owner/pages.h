/* A batch on keys of which some are collections with pages (values/large.h).
 *
 * Each page that is needed is one more key of the batch. An attempt finds out which ones it lacks,
 * and the batch is computed again when they are ready. */
#ifndef RD_REPLICATION_OWNER_PAGES_H
#define RD_REPLICATION_OWNER_PAGES_H

#include "replication/owner/batch_state.h"

/* True if the draft's key has pages, or has been found to need some. */
bool pages_are_needed(const struct batch *batch, const struct draft *draft);

/* Before the commands run: the places of such keys get the elements that commands see. Nothing is
 * to run if batch->must_repeat is set afterwards. Errors: RD_ENOMEM, RD_ETOOLARGE. */
enum rd_err pages_open(struct batch *batch);

/* After they have run: gives the places their own elements back, with the changes in them, unless
 * batch->must_repeat is set or a command is spoiled. Errors: as pages_open and pages_explain;
 * RD_ELOADING: the order of a sorted set is needed, and this command has read its share of that. */
enum rd_err pages_close(struct batch *batch);

/* The sentence for a client about an error that has to do with pages, or NULL. `*err` becomes the
 * error that the client gets. */
const char *pages_explain(enum rd_err *err);

/* Frees what pages_open has made. */
void pages_free(struct batch *batch);

#endif
