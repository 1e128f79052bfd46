/* The two forms of requirepass. See derived_password.h. */
#include "replication/cluster/broadcast/derived_password.h"

#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "replication/core/node_conf.h"

#define MARK "\xff\xff\xff\xff"
#define TAG "derived:"
#define LOST "ffffffffffffffff" /* begins a SECRET that is none */

/* Whoever connects to the port for peers can try passwords on the proof that it is shown: each try
 * is to cost as much as this. */
#define ROUNDS 100000

enum {
    HEX_LEN = DERIVED_SECRET_BYTES - 1,
    HASH_AT = sizeof TAG - 1,
    SECRET_AT = HASH_AT + HEX_LEN + 1,
    TEXT_LEN = SECRET_AT + HEX_LEN
};

static_assert(HASH_SHA256_BYTES == HASH_HMAC_BYTES);
static_assert(sizeof MARK + TEXT_LEN <= DERIVED_PASSWORD_BYTES);

struct resp_slice derived_password_unmarked(struct resp_slice text) {
    return derived_password_is(text)
               ? (struct resp_slice){text.data + text.len - TEXT_LEN, TEXT_LEN}
               : text;
}

bool derived_password_is(struct resp_slice text) {
    uint8_t bytes[HASH_SHA256_BYTES];
    if (resp_slice_begins(text, MARK)) {
        text = (struct resp_slice){text.data + strlen(MARK), text.len - strlen(MARK)};
    }
    const char *chars = (const char *)text.data;
    return text.len == TEXT_LEN && resp_slice_begins(text, TAG) && chars[SECRET_AT - 1] == ':' &&
           text_unhex(chars + HASH_AT, HEX_LEN, bytes, sizeof bytes) == RD_OK &&
           text_unhex(chars + SECRET_AT, HEX_LEN, bytes, sizeof bytes) == RD_OK;
}

void derived_password_hash(struct resp_slice text, uint8_t out[HASH_SHA256_BYTES]) {
    if (derived_password_is(text)) {
        const char *hex = (const char *)derived_password_unmarked(text).data + HASH_AT;
        (void)text_unhex(hex, HEX_LEN, out, HASH_SHA256_BYTES);
    } else {
        hash_sha256(text.data, text.len, out);
    }
}

bool derived_password_is_same(struct resp_slice a, struct resp_slice b) {
    uint8_t of_a[HASH_SHA256_BYTES];
    uint8_t of_b[HASH_SHA256_BYTES];
    derived_password_hash(a, of_a);
    derived_password_hash(b, of_b);
    return hash_equal(of_a, of_b, sizeof of_a) != 0;
}

void derived_password_secret(struct resp_slice text, const char *kind, const char *cluster_name,
                             char out[DERIVED_SECRET_BYTES]) {
    uint8_t key[HASH_HMAC_BYTES];
    char salt[32 + NODE_NAME_BYTES];
    if (derived_password_is(text)) {
        memcpy(out, derived_password_unmarked(text).data + SECRET_AT, HEX_LEN);
        out[HEX_LEN] = '\0';
        return;
    }
    (void)snprintf(salt, sizeof salt, "redynamo/%s/%s", kind, cluster_name);
    hash_stretch((const char *)text.data, text.len, salt, strlen(salt), ROUNDS, key);
    text_hex(key, sizeof key, out);
}

void derived_password_make(struct resp_slice password, const char *cluster_name,
                           char out[DERIVED_PASSWORD_BYTES]) {
    uint8_t hash[HASH_SHA256_BYTES];
    char hex[HEX_LEN + 1];
    char secret[DERIVED_SECRET_BYTES];
    derived_password_hash(password, hash);
    text_hex(hash, sizeof hash, hex);
    derived_password_secret(password, "password", cluster_name, secret);
    (void)snprintf(out, DERIVED_PASSWORD_BYTES, MARK TAG "%s:%s", hex, secret);
}

/* Release 0.10.0 takes the result for a secret, so it must not be one that everybody knows. */
void derived_password_drop_secret(struct resp_slice text, char out[DERIVED_PASSWORD_BYTES]) {
    uint8_t hash[HASH_SHA256_BYTES];
    char hex[HEX_LEN + 1];
    derived_password_hash(text, hash);
    text_hex(hash, sizeof hash, hex);
    (void)snprintf(out, DERIVED_PASSWORD_BYTES, MARK TAG "%s:" LOST "%s", hex, hex + strlen(LOST));
}

bool derived_password_lacks_secret(struct resp_slice text) {
    return derived_password_is(text) &&
           memcmp(derived_password_unmarked(text).data + SECRET_AT, LOST, strlen(LOST)) == 0;
}
