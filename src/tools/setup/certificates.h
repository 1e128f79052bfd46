/* The certificates of `setup`: a cluster's own authority, and what it signs for the nodes.
 *
 * Everything goes in and out as PEM text, and results are in the arena. Keys are P-256. */
#ifndef RD_TOOLS_SETUP_CERTIFICATES_H
#define RD_TOOLS_SETUP_CERTIFICATES_H

#include "base/arena.h"

/* Returns a new authority for ten years: its certificate, then its key. NULL: OpenSSL failed. */
const char *certificates_make_authority(struct arena *arena);

/* Returns a certificate for two years, then its key. It names `host`, which is an address or a
 * name, and the loopback addresses. NULL: `authority` lacks its certificate or its key. */
const char *certificates_issue(struct arena *arena, const char *authority, const char *host);

/* Returns only the certificates of `pem`, without keys. NULL: it has none, or memory is out. */
const char *certificates_public_part(struct arena *arena, const char *pem);

/* Returns the authorities among the certificates of `given`, and the root of the chain `pem` if
 * this machine trusts that: a public issuer's files lack it. NULL: there is none, or memory is
 * out. */
const char *certificates_authorities(struct arena *arena, const char *given, const char *pem);

struct certificates_verdict {
    const char *flaw;          /* why clients would refuse it (static storage); NULL: none would */
    bool is_of_strict_clients; /* only those that check all of RFC 5280 would, as Python's do */
    bool is_of_authority;      /* and that not for the server's own certificate */
    bool lacks_root; /* the chain ends at an intermediate, so clients must have the root */
};

/* What clients that trust `authorities` would now make of the chain `pem` of a server at `host`. */
struct certificates_verdict certificates_judge(const char *pem, const char *authorities,
                                               const char *host);

/* True if both have a certificate, and the first of `pem` expires before the first of `other`. */
bool certificates_end_earlier(const char *pem, const char *other);

#endif
