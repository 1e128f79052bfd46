/* Who is let in on metrics-port, and with what rights: the same users, passwords and protected mode
 * as for clients, with HTTP's Basic authentication in place of AUTH. */
#ifndef RD_SERVER_WEB_VISITOR_H
#define RD_SERVER_WEB_VISITOR_H

#include "net/address.h"
#include "server/acl/check.h"

struct acl_account;
struct evhttp_request;
struct server;

/* Somebody who has sent a request. All is borrowed. */
struct visitor {
    struct server *server;
    struct evhttp_request *request;
    struct acl_account *account;
    char address[NET_ADDRESS_TEXT];
};

/* False: protected mode keeps the request out, and it has been answered. */
bool visitor_pass_protected_mode(const struct server *server, struct evhttp_request *request);

/* Finds out who has sent a request that has passed protected mode. False: nobody who is let in, and
 * it has been answered. */
bool visitor_admit(struct server *server, struct evhttp_request *request, struct visitor *out);

/* True if the visitor may run the command with this name, such as "slowlog|get", without arguments.
 * Else `why` says so, in the words of an error of Redis. */
bool visitor_may(const struct visitor *visitor, const char *command, char why[ACL_REASON_BYTES]);

#endif
