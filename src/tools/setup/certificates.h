/* The certificates of `setup`: a cluster's own authority, and what it signs for the nodes.
 *
 * Everything goes in and out as PEM text, and results are in the arena. Keys are P-256. */
#ifndef RD_TOOLS_SETUP_CERTIFICATES_H
#define RD_TOOLS_SETUP_CERTIFICATES_H

#include <stdbool.h>

#include "base/arena.h"

/* Returns a new authority for ten years: its certificate, then its key. NULL: OpenSSL failed. */
const char *certificates_make_authority(struct arena *arena);

/* Returns a certificate for two years, then its key. It names `host`, which is an address or a
 * name, and the loopback addresses. NULL: `authority` lacks its certificate or its key. */
const char *certificates_issue(struct arena *arena, const char *authority, const char *host);

/* Returns only the certificates of `pem`, without keys. NULL: it has none, or memory is out. */
const char *certificates_public_part(struct arena *arena, const char *pem);

/* Why a client that trusts `authorities` would now refuse the chain `pem` from a server at `host`
 * (static storage); NULL: it would accept it. */
const char *certificates_find_flaw(const char *pem, const char *authorities, const char *host);

/* True if both have a certificate, and the first of `pem` expires before the first of `other`. */
bool certificates_end_earlier(const char *pem, const char *other);

#endif
