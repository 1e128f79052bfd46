/* Certificates end, and then no client or node that checks them connects any more. This says so in
 * the log once a day, from when a renewal is due (struct tls_validity). */
#ifndef RD_SERVER_EXPIRY_H
#define RD_SERVER_EXPIRY_H

#include <stdint.h>

#include "base/err.h"
#include "server/log.h"

struct event_base;
struct tls_context;
struct tls_validity;
struct expiry; /* opaque */

/* Looks at `tls`, now and each minute; both are borrowed. Error: RD_ENOMEM. Free with
 * expiry_free. */
enum rd_err expiry_new(struct event_base *base, struct log *log, const struct tls_context *tls,
                       struct expiry **out);

/* The certificates may be new: looks at them now. NULL is fine. */
void expiry_look(struct expiry *expiry);

/* Frees and nulls; NULL in it is fine. */
void expiry_free(struct expiry **expiry);

/* The line for certificates when it is `now_s`, in seconds since 1970; "" if there is nothing to
 * say. */
void expiry_describe(const struct tls_validity *validity, int64_t now_s, char out[256]);

#endif
