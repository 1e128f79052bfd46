/* For tests of commands on all of a large key, {t}key. In a long run it has 2 million elements, and
 * a fifth of that with sanitizers. */
#ifndef RD_REDIS_TESTS_LARGE_KEY_H
#define RD_REDIS_TESTS_LARGE_KEY_H

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"

#define LARGE_KEY_STEP 1000 /* its size is a multiple of this */

/* Starts three nodes that have the patience for it. */
struct cluster *large_key_cluster(void);

/* Opens `client`, and fills the key anew. `arguments`: those of redis.call, in Lua, for each number
 * `i` from 1 to the size. Returns that size. */
int large_key_fill(struct client *client, const struct cluster *cluster, const char *arguments);

/* Makes {t}new of the key, by DUMP and RESTORE. */
void large_key_restore(struct client *client);

/* Restores, copies, renames and moves it. `counter`: the command that counts its elements. */
void large_key_copy(struct client *client, int size, const char *counter);

/* The command must reply that integer. */
void expect_number(struct client *client, int number, const char *command);

#endif
