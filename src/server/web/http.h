/* An HTTP server that strangers cannot make expensive: libevent's evhttp, with the limits that it
 * lacks.
 *
 * A connection carries one GET or HEAD of at most HTTP_REQUEST_BYTES, and is closed after
 * HTTP_SECONDS whatever it does. There are at most HTTP_CONNECTIONS. A new one takes the place of
 * the oldest, so slow clients cannot keep a scrape out.
 */
#ifndef RD_SERVER_WEB_HTTP_H
#define RD_SERVER_WEB_HTTP_H

#include <event2/http.h>

#include "base/buf.h"
#include "net/listener.h"
#include "resp/slice.h"

#define HTTP_CONNECTIONS 64
#define HTTP_REQUEST_BYTES (32u << 10)
#define HTTP_SECONDS 15

/* Statuses that libevent has no name for. */
#define HTTP_STATUS_UNAUTHORIZED 401
#define HTTP_STATUS_FORBIDDEN 403

struct http; /* opaque */

/* Must answer the request exactly once, now or later, but before http_free. It may do so after
 * the connection has gone. */
typedef void http_on_request(struct evhttp_request *request, void *arg);

/* Returns a new session of libssl for a connection that has come; NULL: memory is out. */
typedef struct ssl_st *http_on_tls(void *arg);

/* Listens where `where` says; its callbacks must be NULL, and its `arg` goes to `on_request` and
 * `on_tls`. With `on_tls`, which may be NULL, the port speaks only TLS.
 * Errors as listener_new. Free with http_free. */
enum rd_err http_new(struct event_base *base, const struct listener_conf *where,
                     http_on_request *on_request, http_on_tls *on_tls, struct http **out,
                     char reason[256]);

/* Closes all connections, frees and nulls. */
void http_free(struct http **http);

/* The socket of a request that has just come. Borrowed. */
int http_socket(struct evhttp_request *request);

/* The value of a header of the request; "" if it has none. Borrowed until the answer. */
const char *http_header(struct evhttp_request *request, const char *name);

/* Reads the value of an Authorization header of the Basic scheme. `user` and `password` point into
 * `room`, which the caller frees. False: it is something else, or there is no memory. */
bool http_read_basic(const char *header, struct buf *room, struct resp_slice *user,
                     struct resp_slice *password);

/* Appends the decoded value of the parameter `name` of a query such as "a=1&b=%00"; it may have any
 * bytes. Errors: RD_ENOTFOUND, RD_ENOMEM. */
enum rd_err http_parameter(const char *query, const char *name, struct buf *out);

/* Adds a header to the answer; both texts are copied. */
void http_add_header(struct evhttp_request *request, const char *name, const char *value);

/* Adds a copy of `part` to the body of the answer that is to come. Error: RD_ENOMEM. */
enum rd_err http_add_body(struct evhttp_request *request, struct resp_slice part);

/* Answers with a copy of `body`, or with an error if `err`, the result of making it, is one. */
void http_answer(struct evhttp_request *request, enum rd_err err, const char *type,
                 struct resp_slice body);

/* Answers with an error status and a sentence that says what to do. */
void http_refuse(struct evhttp_request *request, int status, const char *sentence);

#endif
