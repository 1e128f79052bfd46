/* What tls.c and tls_keyed.c share. */
#ifndef RD_NET_TLS_PRIVATE_H
#define RD_NET_TLS_PRIVATE_H

#include <openssl/ssl.h>

#include "base/buf.h"
#include "base/hash.h"
#include "net/tls.h"

struct tls_context {
    SSL_CTX *accepting, *dialling; /* owned; may be the same */
    struct tls_validity validity;
    BIO_METHOD *methods; /* owned: reads `came`, writes `sealed` */
};

struct tls_callback {
    volley_on_done *on_done;
    void *arg;
};

struct tls {
    SSL *ssl; /* owned; its app data is this struct */
    int fd;
    uint8_t *to; /* of the read that is under way */
    size_t to_len;
    struct tls_callback read, write;
    const uint8_t *came;
    size_t came_len;
    struct buf sealed;
    size_t taken;
    uint32_t records, most_records; /* written with the current traffic key */
    bool writing;                   /* a volley has `sealed` */
    bool begun;                     /* something has come */
    bool plain;                     /* it was no TLS */
    bool ended; /* nothing can be read any more; `end` is what is answered instead */
    ssize_t end;
    char error[160];
    uint8_t keys[TLS_MOST_KEYS][TLS_KEY_BYTES]; /* pre-shared */
    size_t key_count;
    uint8_t key_name[HASH_HMAC_BYTES]; /* of the first, which libssl borrows */
};

/* Returns a context without its SSL_CTXs; NULL without memory. */
struct tls_context *tls_context_new_empty(void);

/* The rest of tls_new. Takes `tls`, which is zeroed but for its keys, or NULL without memory. */
enum rd_err tls_begin(struct tls *tls, struct tls_context *context, int fd, enum tls_side side,
                      enum tls_auth auth, struct tls **out);

/* What libssl says about its last failure. */
const char *tls_last_error(void);

#endif
