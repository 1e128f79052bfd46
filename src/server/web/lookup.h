/* Looking up a key for the status page.
 *
 * A lookup is an ordinary client of the server, over a pair of sockets, that is logged in as the
 * visitor. So rights, limits, ACL LOG and MONITOR apply as to any other client. It sends SELECT,
 * DYNPREFLIST, DYNREPLICAS VALUES, DYNSIBLINGS and QUIT, and the page gets the replies as they are.
 * Replicas send few elements, or none, if these are large. Then the page asks again and names
 * the type, and the reads of that type (replica_value.h) take the place of the DYN commands.
 * The DYN commands show a value only to a visitor who may run those reads.
 *
 * A lookup moves no key. While the key's prefix is being spread or brought back it gets an error,
 * and the page asks for the old name and then for the new one. Only DYNPREFLIST and DYNREPLICAS
 * are answered for an old name.
 */
#ifndef RD_SERVER_WEB_LOOKUP_H
#define RD_SERVER_WEB_LOOKUP_H

#define LOOKUPS_AT_A_TIME 8
#define LOOKUP_MOST_BYTES (1u << 20) /* of replies; the rest is cut off */

struct bufferevent;
struct evhttp_request;
struct visitor;

/* Zeroed: none is under way. */
struct lookups {
    struct lookup {
        struct evhttp_request *request; /* that waits for the answer; NULL: the place is free */
        struct bufferevent *stream;     /* owned: our end of the connection */
    } places[LOOKUPS_AT_A_TIME];
};

/* Answers a request with the query "key=KEY", now or later. It may also have "type=TYPE",
 * "name=old" or "name=new", and "db=NUMBER" or "db=standalone". Only a number needs a SELECT. */
void lookups_answer(struct lookups *lookups, const struct visitor *visitor);

/* Answers all that are under way with an error. */
void lookups_end(struct lookups *lookups);

#endif
