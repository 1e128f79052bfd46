/* The imports that are connected to this node, and the databases that each has reserved.
 *
 * While `redynamo-tools import --follow` fills a database, only its own connections may write to
 * it. A reservation holds at one node, for as long as the connection that has made it stays open
 * and renews it. So a tool that has died or hangs blocks nobody for longer than IMPORT_LEASE_US. */
#ifndef RD_SERVER_CLIENTS_IMPORTS_H
#define RD_SERVER_CLIENTS_IMPORTS_H

#include "replication/values/ring/database.h"
#include "server/clients/client_types.h"

#define IMPORT_LEASE_US 10000000
#define IMPORT_NAME_BYTES 256

/* One connection of an import. Those with the same name belong to the same import. */
struct import {
    struct import *next;
    struct client *client; /* borrowed */
    char name[IMPORT_NAME_BYTES];
    uint64_t until_us;            /* monotonic: the end of the reservation; 0: there is none */
    bool reserved[DATABASE_MOST]; /* by real number; DATABASE_SCRIPTS stands for the functions */
};

/* The connection's entry, borrowed, which is made if there is none. NULL: out of memory. */
struct import *imports_enter(struct client *client);

/* To be called after a change of an `until_us`. The node that runs a script refuses its SELECT
 * while anything is reserved there: the client's node cannot know what a script will select. */
void imports_note_change(struct clients *clients);

/* Frees the connection's entry, if it has one. */
void imports_leave(struct client *client);

/* The name of an import that has reserved a database to which the call may write, unless the call
 * is its own. Borrowed. NULL: there is none. The call is a write, and has a connection. */
const char *imports_find_conflict(const struct call *call);

/* The same for a write of `client` to `database`. */
const char *imports_find_holder(const struct client *client, uint32_t database);

/* Notes the time of such a call, unless it is an import's. `--flush` spares a database in use. */
void imports_note_write(const struct call *call);

/* The monotonic time of the last of these in `database`; 0: there was none. It is now while a write
 * waits there, as BLPOP does, or another import than that of `asker` has reserved it. */
uint64_t imports_last_write_us(const struct client *asker, uint32_t database);

/* The name of an import that has been heard of within IMPORT_LEASE_US, borrowed; or "". */
const char *imports_find_running(const struct clients *clients);

#endif
