/* The node of this machine, as its configuration file describes it: /etc/redynamo/redynamo.conf, or
 * the file that the environment variable REDYNAMO_CONFIG names. */
#ifndef RD_TOOLS_LOCAL_NODE_H
#define RD_TOOLS_LOCAL_NODE_H

#include <limits.h>

#include "tools/connection.h"

#define LOCAL_NODE_TEXT_BYTES 1025

struct config;

/* Room for the texts that connection options borrow. */
struct local_node {
    char address[LOCAL_NODE_TEXT_BYTES], password[LOCAL_NODE_TEXT_BYTES];
    char ca[PATH_MAX], cert[PATH_MAX], key[PATH_MAX];
    char name[CONNECTION_NAME_BYTES]; /* in its certificate */
};

/* Reads the file. Free `*out`, which must be NULL, with config_free, also after an error. Errors,
 * with `reason` of CONFIG_REASON_BYTES: as config_load. */
enum rd_err local_node_read(struct config **out, char *reason);

/* Does nothing if `options` have an address, so that the local password goes to no other cluster.
 * Else gives them the local node's address, and its password and certificates where they have
 * none. They then borrow from `node`. False: that is not possible, and standard error says why and
 * advises `option`, such as "--from". */
bool local_node_fill_in(struct local_node *node, const char *option,
                        struct connection_options *options);

#endif
