/* Tells the store which releases the members run, and the log when the data directory changes its
 * format for zstd (store/compression.h). */
#ifndef RD_SERVER_RUN_COMPRESSION_LOG_H
#define RD_SERVER_RUN_COMPRESSION_LOG_H

struct server;

/* To be called on each tick, and before a merge that may come sooner. O(members). */
void compression_review(struct server *server);

#endif
