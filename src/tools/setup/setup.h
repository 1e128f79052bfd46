/* Makes this machine a node of a secured cluster.
 *
 * The first machine makes the secrets and a token (token.h), and then configures itself from that
 * token as the others do. Tokens go to standard output and come from standard input; messages go to
 * standard error. */
#ifndef RD_TOOLS_SETUP_SETUP_H
#define RD_TOOLS_SETUP_SETUP_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "tools/setup/reason.h"

#define SETUP_MOST_SETTINGS 64

enum setup_task {
    SETUP_FIRST = 1, /* makes a cluster's secrets, configures this node, and writes a token */
    SETUP_JOIN,      /* configures this node from a token, or renews its certificate */
    SETUP_TOKEN      /* writes a token for nodes of this node's cluster */
};

/* All texts are borrowed; NULL means not given. */
struct setup_order {
    enum setup_task task;
    const char *hosts;   /* separated by commas; not for SETUP_JOIN */
    const char *address; /* which of the hosts this machine is */
    bool tls;
    uint16_t plain_port;         /* a standalone port without TLS beside those with it; 0: none */
    const char *cert, *key, *ca; /* files of the company's own certificates */
    const char *settings[SETUP_MOST_SETTINGS];
    size_t setting_count;
};

/* On error nothing has changed, and `reason` has a sentence. */
enum rd_err setup_run(const struct setup_order *order, char reason[REASON_BYTES]);

#endif
