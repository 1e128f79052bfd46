/* Passes a command on to all other members, and waits until they have carried it out: CONFIG SET,
 * CONFIG REWRITE, CLIENT, HOTKEYS, and the pause of a flush (enum relayed_command).
 *
 * The node that was asked sends CONFIG to each member. That one hands it to its driver
 * (NOTICE_CONFIGURE), and sends the outcome (NOTICE_CONFIGURED) back in CONFIG-ANSWER.
 *
 * The arguments are *pairs*: name, value, name, value, as client_reply_add_key packs them. With
 * RELAYED_CONFIG no pairs stand for CONFIG REWRITE.
 *
 * Settings become a change in shared_settings.h first, which decides among concurrent ones and
 * reaches members that are away. The client is told which members have not confirmed them.
 * Until then each new link to such a member carries the request again.
 *
 * CLIENT KILL USER, PAUSE and UNPAUSE are *owed* to a member that has not answered, and are sent
 * again over each new link: a pause until it has run out. So are the commands that end a session of
 * HOTKEYS. That is not stored, so it ends with this process.
 *
 * Clients wait during the pause of a flush. So that awaits only healthy members, for one
 * request-timeout. */
#ifndef RD_REPLICATION_CLUSTER_BROADCAST_CONFIG_RELAY_H
#define RD_REPLICATION_CLUSTER_BROADCAST_CONFIG_RELAY_H

#include "replication/cluster/broadcast/shared_settings.h"
#include "replication/cluster/placement.h"

#define CONFIG_RELAY_PATIENCE_US 5000000 /* for an answer, unless request-timeout is more */
#define CONFIG_RELAY_MOST_PAIRS 64       /* in one request */
#define CONFIG_RELAY_MOST_OWED 256       /* requests; the oldest is given up for a further one */

struct config_request;

struct config_relay {
    struct core *core;                 /* borrowed */
    struct peers *peers;               /* borrowed */
    struct shared_settings *settings;  /* borrowed */
    const struct placement *placement; /* borrowed */
    struct config_request *requests;   /* owned: those that lack answers, the oldest first */
    uint64_t last_id;
};

/* Starts without requests; borrows the other two, and what `settings` does, for its life. */
void config_relay_init(struct config_relay *relay, struct shared_settings *settings,
                       const struct placement *placement);

/* Frees the requests, without replies. */
void config_relay_free(struct config_relay *relay);

/* Takes a CLIENT_CONFIG. The reply's `reply` names the members that were missed, as "1 of the
 * nodes: host:port (why), ...", and is empty if none was. Its `number` counts the connections that
 * the others have closed. With RELAYED_HOTKEYS_ASK, RELAYED_CLIENTS and a flush its `keys` have a
 * report for each member that was meant, which is empty if that has sent none.
 * Error: RD_ENOMEM. */
void config_relay_ask(struct config_relay *relay, const struct client_request *client);

/* Takes a CONFIG or CONFIG-ANSWER of `member`. Error: RD_EPROTO. */
enum rd_err config_relay_take(struct config_relay *relay, uint16_t member,
                              const struct wire_msg *msg);

/* Takes a NOTICE_CONFIGURED, and sends the answer. */
void config_relay_answer(struct config_relay *relay, const struct notice *notice);

/* `member` has just been linked to. */
void config_relay_met(struct config_relay *relay, uint16_t member);

/* Stops waiting for members that are gone or silent, and replies where nothing is missing. To be
 * called about each PEERS_TICK_US, and when the settings have been stored. */
void config_relay_tick(struct config_relay *relay);

#endif
