/* Passes a CONFIG SET or CONFIG REWRITE on to all other members. What the settings mean, and which
 * of them a node takes from a peer, only the server knows.
 *
 * The node that was asked sends CONFIG to each member. That one hands it to its driver
 * (NOTICE_CONFIGURE), and sends the outcome (NOTICE_CONFIGURED) back in CONFIG-ANSWER. Nothing is
 * stored or sent again: the client is told which members were missed, and can repeat the command.
 *
 * The settings are *pairs*: name, value, name, value, as client_reply_add_key packs them. No pairs
 * stand for CONFIG REWRITE.
 *
 * Two nodes that pass on different values of one setting at once would each end with the other's.
 * So a node refuses a value that contradicts one that it is passing on itself. */
#ifndef RD_REPLICATION_CLUSTER_BROADCAST_CONFIG_RELAY_H
#define RD_REPLICATION_CLUSTER_BROADCAST_CONFIG_RELAY_H

#include "replication/cluster/bootstrap/birth.h"

#define CONFIG_RELAY_PATIENCE_US 5000000 /* for an answer, unless request-timeout is more */
#define CONFIG_RELAY_MOST_PAIRS 64       /* in one request */

struct config_request;

struct config_relay {
    struct core *core;               /* borrowed */
    struct peers *peers;             /* borrowed */
    const struct birth *birth;       /* borrowed */
    struct config_request *requests; /* owned: those that wait for answers */
    uint64_t last_id;
};

/* Starts without requests; borrows the three for its life. */
void config_relay_init(struct config_relay *relay, struct core *core, struct peers *peers,
                       const struct birth *birth);

/* Frees the requests, without replies. */
void config_relay_free(struct config_relay *relay);

/* Takes a CLIENT_CONFIG, whose `key` has the pairs. The reply's `number` counts the members that
 * are not known to have done it, and its `reply` names them: "host:port (why), ...". Error:
 * RD_ENOMEM. */
void config_relay_ask(struct config_relay *relay, const struct client_request *client);

/* Takes a CONFIG or CONFIG-ANSWER of `member`. Error: RD_EPROTO. */
enum rd_err config_relay_take(struct config_relay *relay, uint16_t member,
                              const struct wire_msg *msg);

/* Takes a NOTICE_CONFIGURED, and sends the answer. */
void config_relay_answer(struct config_relay *relay, const struct notice *notice);

/* Gives up on members that are gone or silent. To be called about each PEERS_TICK_US. */
void config_relay_tick(struct config_relay *relay);

#endif
