/* What stories of collections and counters share. They are told on five nodes, about a key whose
 * homes are n1, n2 and n3. */
#ifndef RD_SIM_SCENARIOS_SCENARIO_SHOWN_H
#define RD_SIM_SCENARIOS_SCENARIO_SHOWN_H

#include "sim/cluster.h"

/* Founds the cluster, and finds such a key. */
void shown_begin(struct cluster *c, char key[32]);

/* The counters of all nodes, added up. */
struct node_stats shown_stats(struct cluster *c);

/* What the wall clock of n1 shows. */
uint64_t shown_wall_ms(struct cluster *c);

/* Puts n1 and n4 on one side, the others on the other. Each has a fallback for the homes that it
 * has lost. */
void shown_part(struct cluster *c);

/* Appends what the store of `node` has of a key: of a string its value, else as trees_text does. */
void shown_stored(struct cluster *c, unsigned node, const char *key, struct buf *out);

/* Expects `text` of that. */
void shown_expect_stored(struct cluster *c, unsigned node, const char *key, const char *text);

/* How many nodes of trees it has. */
size_t shown_count_nodes(struct cluster *c, unsigned node);

/* A read of `r` homes through `node` shows `text`, as shown_stored writes it. */
void shown_expect_by(struct cluster *c, unsigned node, const char *key, uint32_t r,
                     const char *text);

/* All is well again: the replicas agree, and show this. */
void shown_expect_in_the_end(struct cluster *c, const char *key, const char *text);

/* As cluster_command_later and cluster_command, where each "$k" stands for `key`. */
struct op *shown_send(struct cluster *c, unsigned node, const char *key, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
struct op *shown_run(struct cluster *c, unsigned node, const char *key, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

/* Sends such a command, and expects `reply` as cluster_expect_reply does. */
void shown_ask(struct cluster *c, unsigned node, const char *key, const char *command,
               const char *reply);

/* Waits for a command that succeeds. Returns the first word of its reply, borrowed from the op;
 * `data` is NULL if that is nil. */
struct resp_slice shown_word(struct cluster *c, struct op *op);

/* Has the key expire in `ms`; 0: never. */
void shown_expire_in(struct cluster *c, unsigned node, const char *key, uint64_t ms);

/* Counts the rows of objects, hints and trees, and the leaves that are not empty, on all disks. */
uint64_t shown_traces_left(struct cluster *c);

#endif
