/* For commands that have read the object of a key, and need its elements. Those of a collection
 * that has nodes are not in the object: the key's owner is asked for them. */
#ifndef RD_SERVER_COMMANDS_COMMON_COLLECTION_READ_H
#define RD_SERVER_COMMANDS_COMMON_COLLECTION_READ_H

#include "server/clients/calls/call.h"

/* True if the object shows a collection, and does not have all its elements. */
bool collection_read_needs_owner(const struct call *call, const struct object *object);

/* Makes `*out` (overwritten) the elements of any other object, which it borrows. Free them also
 * after an error. `*expires_ms` (may be NULL): of the key; 0: never. Error: RD_ENOMEM. */
enum rd_err collection_read_open(const struct call *call, struct object *object,
                                 struct elements *out, uint64_t *expires_ms);

/* Asks the owner for the DUMP of `key`, by owner_read_part. */
enum rd_err collection_read_ask_dump(struct call *call, uint32_t part, struct resp_slice key);

/* The string that is the reply to an owner_read_part; without data if it is none. Borrowed. */
struct resp_slice collection_read_string(const struct client_reply *reply);

/* Makes `*out` (overwritten) the elements in the reply to a DUMP: none, if the key is gone or holds
 * a string by now. Free them also after an error. Errors: RD_ENOMEM, RD_ECORRUPT, RD_EPROTO. */
enum rd_err collection_read_restore(const struct client_reply *reply, struct elements *out);

#endif
