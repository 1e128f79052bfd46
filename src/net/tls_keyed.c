/* TLS 1.3 with a pre-shared key in place of certificates; see tls.h. I/O is tls.c's.
 *
 * Invariants:
 *  1. A context has no certificate and trusts none, so a handshake without a common key fails.
 *  2. The system's openssl.cnf can only narrow what is used.
 *  3. A key is offered for one hash function, so the dialler offers only cipher suites with it. */
#include <assert.h>
#include <openssl/err.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "net/tls_private.h"

#define KEY_NAME_BYTES 8
#define SUITES_BYTES 512
#define HANDSHAKE_ROUNDS 4 /* enough for one with a HelloRetryRequest */

/* ---- keys ----------------------------------------------------------------------------------- */

/* What the handshake calls a key, in plain text: the first KEY_NAME_BYTES of `out`. */
static void name_key(const uint8_t key[TLS_KEY_BYTES], uint8_t out[HASH_HMAC_BYTES]) {
    hash_hmac(key, TLS_KEY_BYTES, "name", 4, out);
}

/* libssl takes an external key in the form of a session. NULL without memory. */
static SSL_SESSION *wrap_key(const uint8_t key[TLS_KEY_BYTES], const SSL_CIPHER *suite) {
    SSL_SESSION *session = suite == NULL ? NULL : SSL_SESSION_new();
    if (session == NULL || SSL_SESSION_set1_master_key(session, key, TLS_KEY_BYTES) != 1 ||
        SSL_SESSION_set_cipher(session, suite) != 1 ||
        SSL_SESSION_set_protocol_version(session, TLS1_3_VERSION) != 1) {
        SSL_SESSION_free(session);
        return NULL;
    }
    return session;
}

static int offer_key(SSL *ssl, const EVP_MD *hash, const unsigned char **name, size_t *name_len,
                     SSL_SESSION **out) {
    struct tls *tls = SSL_get_app_data(ssl);
    (void)hash;
    name_key(tls->keys[0], tls->key_name);
    *name = tls->key_name;
    *name_len = KEY_NAME_BYTES;
    *out = wrap_key(tls->keys[0], sk_SSL_CIPHER_value(SSL_get_ciphers(ssl), 0));
    return *out != NULL;
}

/* The cipher suite has been chosen by now. */
static int find_key(SSL *ssl, const unsigned char *name, size_t name_len, SSL_SESSION **out) {
    const struct tls *tls = SSL_get_app_data(ssl);
    uint8_t own[HASH_HMAC_BYTES];
    *out = NULL;
    for (size_t i = 0; i < tls->key_count && name_len == KEY_NAME_BYTES; i++) {
        name_key(tls->keys[i], own);
        if (memcmp(own, name, KEY_NAME_BYTES) == 0) {
            *out = wrap_key(tls->keys[i], SSL_get_pending_cipher(ssl));
            return *out != NULL;
        }
    }
    return 1;
}

/* ---- contexts ------------------------------------------------------------------------------- */

/* NULL without memory. */
static SSL_CTX *make_ssl_context(void) {
    SSL_CTX *ssl = SSL_CTX_new(TLS_method());
    if (ssl != NULL) {
        SSL_CTX_set_min_proto_version(ssl, TLS1_3_VERSION);
        SSL_CTX_clear_options(ssl, SSL_OP_ALLOW_NO_DHE_KEX);
        SSL_CTX_set_session_cache_mode(ssl, SSL_SESS_CACHE_OFF);
        SSL_CTX_set_num_tickets(ssl, 0);
        SSL_CTX_set_psk_use_session_callback(ssl, offer_key);
        SSL_CTX_set_psk_find_session_callback(ssl, find_key);
    }
    return ssl;
}

/* Of the system's cipher suites, keeps those that have the hash function of the first. */
static bool keep_suites_of_one_hash(SSL_CTX *ssl) {
    const STACK_OF(SSL_CIPHER) *all = SSL_CTX_get_ciphers(ssl);
    const EVP_MD *hash = NULL;
    char names[SUITES_BYTES] = "";
    for (int i = 0; i < sk_SSL_CIPHER_num(all); i++) {
        const SSL_CIPHER *suite = sk_SSL_CIPHER_value(all, i);
        const size_t len = strlen(names);
        if (SSL_CIPHER_get_kx_nid(suite) != NID_kx_any) {
            continue; /* of TLS 1.2 */
        }
        hash = hash != NULL ? hash : SSL_CIPHER_get_handshake_digest(suite);
        if (SSL_CIPHER_get_handshake_digest(suite) == hash) {
            snprintf(names + len, sizeof names - len, "%s%s", len > 0 ? ":" : "",
                     SSL_CIPHER_get_name(suite));
        }
    }
    return SSL_CTX_set_ciphersuites(ssl, names) == 1;
}

/* False if either end fails. */
static bool shake_hands(SSL *const ends[2]) {
    SSL_set_connect_state(ends[0]);
    SSL_set_accept_state(ends[1]);
    for (unsigned i = 0; i < 2 * HANDSHAKE_ROUNDS; i++) {
        const int result = SSL_do_handshake(ends[i % 2]);
        if (result != 1 && SSL_get_error(ends[i % 2], result) != SSL_ERROR_WANT_READ) {
            return false;
        }
    }
    return SSL_is_init_finished(ends[0]) == 1 && SSL_is_init_finished(ends[1]) == 1;
}

/* Makes a handshake in memory, since a policy has many ways to rule one out. */
static enum rd_err try_handshake(const struct tls_context *context) {
    struct tls keys = {.key_count = 1};
    SSL *const ends[2] = {SSL_new(context->dialling), SSL_new(context->accepting)};
    BIO *pipes[2];
    enum rd_err err = RD_ENOMEM;
    if (ends[0] != NULL && ends[1] != NULL && BIO_new_bio_pair(&pipes[0], 0, &pipes[1], 0) == 1) {
        for (size_t i = 0; i < 2; i++) {
            SSL_set_bio(ends[i], pipes[i], pipes[i]); /* takes it */
            SSL_set_app_data(ends[i], &keys);
        }
        err = shake_hands(ends) ? RD_OK : RD_ECONF;
    }
    SSL_free(ends[0]);
    SSL_free(ends[1]);
    return err;
}

enum rd_err tls_context_new_keyed(struct tls_context **out, char reason[TLS_REASON_BYTES]) {
    struct tls_context *context = tls_context_new_empty();
    enum rd_err err = RD_ENOMEM;
    ERR_clear_error();
    if (context != NULL) {
        context->accepting = make_ssl_context();
        context->dialling = make_ssl_context();
    }
    if (context != NULL && context->accepting != NULL && context->dialling != NULL) {
        err = keep_suites_of_one_hash(context->dialling) ? try_handshake(context) : RD_ECONF;
    }
    if (err == RD_ECONF) {
        snprintf(reason, TLS_REASON_BYTES,
                 "nodes encrypt their links with TLS 1.3 and a pre-shared key, which the system's "
                 "openssl.cnf rules out (%s): allow it there, or use tls-cluster yes",
                 tls_last_error());
    } else {
        snprintf(reason, TLS_REASON_BYTES, "%s", rd_err_text(err));
    }
    ERR_clear_error();
    if (err != RD_OK) {
        tls_context_free(&context);
        return err;
    }
    *out = context;
    return RD_OK;
}

enum rd_err tls_new_keyed(struct tls_context *context, int fd, enum tls_side side,
                          const uint8_t *keys, size_t count, struct tls **out) {
    struct tls *tls = calloc(1, sizeof *tls);
    assert(count >= 1 && count <= TLS_MOST_KEYS);
    if (tls != NULL) {
        memcpy(tls->keys, keys, count * TLS_KEY_BYTES);
        tls->key_count = count;
    }
    /* An acceptor may ignore the key and show a certificate, which must then be refused. */
    return tls_begin(tls, context, fd, side, side == TLS_DIALLED ? TLS_AUTH_YES : TLS_AUTH_NO, out);
}
