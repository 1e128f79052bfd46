/* The filters of CLIENT LIST and CLIENT KILL: those of Redis, and those of Valkey. */
#ifndef RD_SERVER_COMMANDS_CONNECTION_CLIENT_FILTER_H
#define RD_SERVER_COMMANDS_CONNECTION_CLIENT_FILTER_H

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "resp/slice.h"

struct call;
struct client;
struct clients;

/* The numbers are sent to other nodes. */
enum client_test {
    CLIENT_TEST_ID,
    CLIENT_TEST_TYPE,
    CLIENT_TEST_USER,
    CLIENT_TEST_ADDR,
    CLIENT_TEST_LADDR,
    CLIENT_TEST_IP,
    CLIENT_TEST_NAME,
    CLIENT_TEST_LIB_NAME,
    CLIENT_TEST_LIB_VER,
    CLIENT_TEST_FLAGS,
    CLIENT_TEST_CAPA,
    CLIENT_TEST_DB,
    CLIENT_TEST_MAXAGE, /* from here on there is no form with NOT- */
    CLIENT_TEST_IDLE,
    CLIENT_TESTS
};

/* What one filter was given. Zeroed: it is not used. */
struct client_operand {
    const struct resp_slice *text; /* an argument of the call */
    int64_t number;                /* what that stands for; of ids: how many there are */
    int64_t *ids;                  /* owned; sorted */
};

/* Zeroed: all connections pass. If a filter is named twice the last one counts. */
struct client_filter {
    struct client_operand wanted[CLIENT_TESTS], unwanted[CLIENT_TESTS];
    const struct client *skipped; /* SKIPME; may be set beforehand, as the default */
};

/* True if argument `index` is the name of a filter. */
bool client_filter_is_named(const struct call *call, size_t index);

/* Adds the filters from the call's third argument on. False: the error is written. Free the filter
 * in either case. */
bool client_filter_parse(struct call *call, struct client_filter *filter);

/* True if the connection passes all filters. */
bool client_filter_passes(const struct client_filter *filter, const struct client *client);

/* Appends a line of CLIENT LIST for each connection that passes. `is_mapped`: as for
 * client_describe. Error: RD_ENOMEM. */
enum rd_err client_filter_list(const struct clients *clients, const struct client_filter *filter,
                               bool is_mapped, struct buf *out);

/* Ends the waiting command of the first connection that passes, as if its time were up, or with an
 * error. False: it has none. */
bool client_filter_unblock(struct clients *clients, const struct client_filter *filter,
                           bool with_error);

/* Closes the connections that pass at the end of the turn; `own` (NULL is fine) when it has its
 * reply. Returns how many. */
uint64_t client_filter_kill(struct clients *clients, const struct client_filter *filter,
                            const struct client *own);

/* Appends the filter for other nodes, as pairs (config_relay.h), without SKIPME. Error:
 * RD_ENOMEM. */
enum rd_err client_filter_pack(const struct client_filter *filter, struct buf *pairs);

/* A filter that another node has sent. */
struct relayed_filter {
    struct client_filter filter; /* points into `texts`, which borrow from the pairs */
    struct resp_slice texts[2 * CLIENT_TESTS];
};

/* Fills `*out`, which is zeroed, from such pairs from byte `at` on. Free its filter also after an
 * error: RD_EPROTO, RD_ENOMEM. */
enum rd_err client_filter_unpack(const struct buf *pairs, size_t at, struct relayed_filter *out);

/* As client_filter_kill, for such pairs. Errors, with nothing closed: RD_EPROTO (they are damaged,
 * or name no user), RD_ENOMEM. */
enum rd_err client_filter_kill_packed(struct clients *clients, const struct buf *pairs,
                                      uint64_t *killed);

/* Frees what it owns. */
void client_filter_free(struct client_filter *filter);

/* True if the filter wants the id of a connection to another node. */
bool client_filter_has_remote_id(struct clients *clients, const struct client_filter *filter);

/* Returns false after the error, if `id` is that of a connection to another node. */
bool client_filter_check_id(struct call *call, int64_t id);

/* The same for each id that the filter wants. */
bool client_filter_check_ids(struct call *call, const struct client_filter *filter);

#endif
