/* The Sentinels of an import's source, which a cutover makes name the cluster's master.
 *
 * The functions that take a transfer stop it when they fail, and return whether it goes on. */
#ifndef RD_TOOLS_IMPORT_OLD_SENTINELS_H
#define RD_TOOLS_IMPORT_OLD_SENTINELS_H

#include "tools/import/import_options.h"
#include "tools/import/monitor_login.h"
#include "tools/transfer/transfer.h"

#define OLD_SENTINELS_PATIENCE_MS 60000
#define OLD_SENTINELS_TEXT_BYTES 256

struct server_address {
    char host[OLD_SENTINELS_TEXT_BYTES], port[TRANSFER_NUMBER_BYTES];
    char text[OLD_SENTINELS_TEXT_BYTES + TRANSFER_NUMBER_BYTES + sizeof "[]:"]; /* HOST:PORT */
};

/* Puts an address together. */
struct server_address old_sentinels_address(const char *host, const char *port);

struct sentinel_watch; /* one Sentinel, and one name under which it knows the source */

/* Zeroed: there are none, and the functions behind old_sentinels_find do nothing. */
struct old_sentinels {
    const struct import_options *options;  /* borrowed */
    struct sentinel_watch *watches;        /* owned */
    char run_id[OLD_SENTINELS_TEXT_BYTES]; /* of the source */
    char name[OLD_SENTINELS_TEXT_BYTES];   /* the first of its names */
    struct buf names;                      /* all of them, each with a space behind it */
    uint64_t epoch;                        /* the highest of their configurations */
    struct server_address master;          /* of the cluster, as it was tried, */
    const struct monitor_login *login;     /* and with which login; borrowed */
};

/* Connects to the Sentinel of --sentinel, and to all that it knows. Each must name the server with
 * that run id as a master. `sentinels` is zeroed. */
bool old_sentinels_find(struct old_sentinels *sentinels, const struct import_options *options,
                        const char *run_id, struct transfer *transfer);

/* Has each monitor the cluster's master for a moment, under another name, to see that it can. */
bool old_sentinels_try(struct old_sentinels *sentinels, const struct server_address *master,
                       const struct monitor_login *login, struct transfer *transfer);

/* Has them bear a silent source for OLD_SENTINELS_PATIENCE_MS: a paused one looks dead to them. */
bool old_sentinels_calm(struct old_sentinels *sentinels, struct transfer *transfer);

/* Checks that all still name the source, and would take the commands of the switch. */
bool old_sentinels_confirm(struct old_sentinels *sentinels, struct transfer *transfer);

/* After that: has them name the master that was tried, and publish +switch-master. Unlike the
 * others, it returns true if any may have done so, also if it has stopped the transfer for the
 * rest. It says on stderr which ones these are. */
bool old_sentinels_switch(struct old_sentinels *sentinels, struct transfer *transfer);

/* Undoes old_sentinels_calm, and an old_sentinels_switch that has returned false, once the source
 * answers again. Says on stderr what is left to do by hand. */
void old_sentinels_restore(struct old_sentinels *sentinels, struct transfer *transfer);

/* Closes and frees; it is zeroed again. */
void old_sentinels_free(struct old_sentinels *sentinels);

#endif
