/* Shared settings of which CONFIG SET changes only the *parts* that it names: the databases of
 * `database-maxmemory`, and the classes of `client-output-buffer-limit`.
 *
 * Changes of different parts must all stay, also if they are concurrent. So each changed part has
 * an entry of its own in the cluster's map (shared_settings.h), beside that of the whole value. Its
 * text is the part's words; empty: it was removed.
 *
 * CONFIG SET writes the whole value too, with the same stamp as the parts. A whole value that is
 * newer than all parts has come from a file or from release 0.10.0, and holds alone. */
#ifndef RD_SERVER_CONFIG_CONFIG_PARTS_H
#define RD_SERVER_CONFIG_CONFIG_PARTS_H

#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "resp/slice.h"

/* A CONFIG SET of one setting that has succeeded at this node. All is borrowed. */
struct parts_change {
    struct resp_slice name;  /* in any spelling */
    struct resp_slice given; /* the client's value */
    uint32_t zero;           /* the database for which its word 0 stands */
};

struct config;

/* Appends a pair (config_relay.h) to `pairs` for each part that the change names, or in which the
 * value in force differs from that of the cluster's `map`. Does nothing for a setting without
 * parts. Error: RD_ENOMEM. */
enum rd_err config_parts_add(const struct config *config, struct resp_slice map,
                             const struct parts_change *change, struct buf *pairs);

/* Fills the empty `out` with the cluster's `map`, in which the whole values have taken in their
 * parts, and are as CONFIG GET shows them. Error: RD_ENOMEM; `out` is then only to be freed. */
enum rd_err config_parts_join(struct resp_slice map, struct buf *out);

#endif
