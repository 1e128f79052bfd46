/* What a node stores in place of the shared setting requirepass.
 *
 * A *derived password* is the text "derived:HASH:SECRET", in hex. HASH is the SHA-256 of the
 * password, with which a login is checked. SECRET is what new nodes prove where no cluster-secret
 * is set. Neither lets a client log in. The setting may have either form. */
#ifndef RD_REPLICATION_CLUSTER_BROADCAST_DERIVED_PASSWORD_H
#define RD_REPLICATION_CLUSTER_BROADCAST_DERIVED_PASSWORD_H

#include "base/hash.h"
#include "resp/slice.h"

#define DERIVED_PASSWORD_SETTING "requirepass"
#define DERIVED_PASSWORD_BYTES 144 /* with a mark and a zero */
#define DERIVED_SECRET_BYTES (2 * HASH_HMAC_BYTES + 1)

/* Writes the derived form of a password, which takes some 30 ms. It begins with a *mark* that sorts
 * behind any password: so where a map has both forms with one stamp, the password wins. */
void derived_password_make(struct resp_slice password, const char *cluster_name,
                           char out[DERIVED_PASSWORD_BYTES]);

/* Writes the derived form of `text`, which may have either form, with a SECRET that says only that
 * the real one is lost. It sorts behind a real one, so it loses where a map has both. */
void derived_password_drop_secret(struct resp_slice text, char out[DERIVED_PASSWORD_BYTES]);

/* True of what derived_password_drop_secret has written, with or without the mark. */
bool derived_password_lacks_secret(struct resp_slice text);

/* True if `text` is a derived password, with or without the mark. */
bool derived_password_is(struct resp_slice text);

/* `text` without that mark, if it is a derived password; else all of it. Borrows it. */
struct resp_slice derived_password_unmarked(struct resp_slice text);

/* The SHA-256 of the password that `text` is, or was derived from. */
void derived_password_hash(struct resp_slice text, uint8_t out[HASH_SHA256_BYTES]);

/* True if both, in whichever form, stand for the same password. */
bool derived_password_is_same(struct resp_slice a, struct resp_slice b);

/* Writes the SECRET of `text` and a zero. `kind` keeps apart the secrets for different purposes; a
 * derived password has that of "password". From any other text it takes some 30 ms. */
void derived_password_secret(struct resp_slice text, const char *kind, const char *cluster_name,
                             char out[DERIVED_SECRET_BYTES]);

#endif
