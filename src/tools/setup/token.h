/* The token that `setup` carries from the first machine of a cluster to the others.
 *
 * It is "redynamo-token-1.", then short lines with base64url of a body and the first 8 bytes of the
 * body's SHA-256. The body has texts, each ended by a zero: the settings, the authority, then an
 * address and a certificate for each node. The checksum finds damage; it is no signature. */
#ifndef RD_TOOLS_SETUP_TOKEN_H
#define RD_TOOLS_SETUP_TOKEN_H

#include "base/arena.h"
#include "resp/slice.h"
#include "tools/setup/reason.h"

#define TOKEN_MOST_NODES 256

struct token_node {
    const char *address;     /* or the name of a host */
    const char *certificate; /* PEM, with its private key; "": the node brings its own, or none */
};

/* All texts are borrowed. */
struct token {
    const char *settings;  /* lines of a configuration file, with the secrets */
    const char *authority; /* PEM certificates; "": the cluster has no TLS for clients */
    size_t count;          /* at least 1 */
    struct token_node nodes[TOKEN_MOST_NODES];
};

/* Appends the token's lines. Error: RD_ENOMEM. */
enum rd_err token_encode(const struct token *token, struct buf *out);

/* Appends the token that has this body, whatever that is. Error: RD_ENOMEM. */
enum rd_err token_seal(struct resp_slice body, struct buf *out);

/* Reads a token. Only visible ASCII counts, so blanks, line breaks, a byte-order mark and UTF-16 do
 * no harm. The texts of `out` are in `arena`. Errors, with a sentence in `reason` that repeats
 * nothing of the input: RD_EPROTO, RD_ENOMEM. */
enum rd_err token_decode(struct resp_slice text, struct arena *arena, struct token *out,
                         char reason[REASON_BYTES]);

#endif
