/* The tokens of contexts. See write_context.h. */
#include "replication/requests/write/write_context.h"

enum rd_err write_seal_context(const struct coordinator *co, const struct context *context,
                               struct resp_slice key, struct buf *out) {
    return context_seal(context, co->birth->certificate.seal_key, key.data, key.len, out);
}

/* One that covers nothing may have been sealed before the cluster was born,
 * with the zero key: it has no power, so it is believed. */
enum rd_err write_open_context(const struct coordinator *co, struct resp_slice sealed,
                               const struct blob *key, struct context *out) {
    static const uint8_t zero_key[CONTEXT_KEY_BYTES];
    const char *token = (const char *)sealed.data;
    size_t len = sealed.len;
    enum rd_err err = RD_EBADCONTEXT;
    if (co->birth->state == BIRTH_BORN)
        err = context_open(token, len, co->birth->certificate.seal_key, key->bytes, key->len, out);
    if (err != RD_EBADCONTEXT)
        return err;
    struct context early;
    err = context_open(token, len, zero_key, key->bytes, key->len, &early);
    if (err != RD_OK)
        return err;
    if (early.version.count > 0 || early.has_dot || early.stamp != 0) {
        context_free(&early);
        return RD_EBADCONTEXT;
    }
    *out = early;
    return RD_OK;
}
