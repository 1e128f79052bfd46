/* What only the simulator and tests need of a node, beside node.h. The server does not link it. */
#ifndef RD_REPLICATION_NODE_NODE_TESTING_H
#define RD_REPLICATION_NODE_NODE_TESTING_H

#include "replication/node/node.h"
#include "replication/owner/common/owner_ports.h"

/* Single fields of the views in node.h. */
struct node_id node_self(const struct node *node);
size_t node_member_count(const struct node *node);
uint32_t node_partitions(const struct node *node);
bool node_is_outdated(const struct node *node);
void node_stats(const struct node *node, struct node_stats *out);

/* The time that a request has now (core_request_us). */
uint64_t node_request_us(const struct node *node);

/* node_status at the time of the last step. */
struct node_status node_last_status(const struct node *node);

/* The slot of a key under this node's partitioner. */
uint16_t node_slot(const struct node *node, const void *key, size_t len);

/* True if no anti-entropy, purge or recount is running or scheduled. */
bool node_background_idle(const struct node *node);

/* node_configure for some of the settings. */
enum rd_err node_set_quorum(struct node *node, uint32_t r, uint32_t w);
void node_set_handoff(struct node *node, bool sloppy_quorum, bool hinted_handoff,
                      uint64_t max_hint_bytes, uint64_t handoff_rate);
void node_set_anti_entropy(struct node *node, bool anti_entropy, uint32_t anti_entropy_interval_ms);
void node_set_tombstone_grace(struct node *node, uint64_t tombstone_grace_ms);
void node_set_limit(struct node *node, uint64_t limit_bytes, enum eviction_policy limit_policy);
void node_set_secrets(struct node *node, const struct node_secrets *secrets);

/* Replace what node_setup has supplied. */
void node_set_store_view(struct node *node, const struct store_view *view);
void node_set_rmw(struct node *node, rmw_fn *rmw, void *arg);

/* Has `on_put` called within a step, with the argument of the rmw_fn and a borrowed key, for each
 * SET or DEL that runs as a command without an owner. Those do not pass through the rmw_fn. */
void node_watch_unfenced_puts(struct node *node, void (*on_put)(void *arg, struct resp_slice key));

/* Starts to leave the cluster, as CLIENT_LEAVE does, but without a reply. Error: RD_EREFUSED if the
 * node is in no cluster with others. */
enum rd_err node_start_leaving(struct node *node);

/* From now on the node writes as a new actor, as it does after a start. */
void node_renew_actor(struct node *node);

/* True if something was changed that waits for EV_TURN_END. */
bool node_has_dirty_rows(const struct node *node);

/* Asserts the node's invariants. */
void node_check(const struct node *node);

/* Those of its terms, logs, votes and senders alone, which is quick. */
void node_check_owners(const struct node *node);

/* As owners_renewed_us. */
uint64_t node_renewed_us(const struct node *node, struct resp_slice key);

/* As owners_view_voter. */
struct voter_view node_view_voter(const struct node *node, uint32_t database);

#endif
