/* What an older release has stored, for the tests with the tag "data".
 *
 * If $RD_OLD_SERVER names its server (scripts/release), that writes the data during the test.
 * Otherwise the data comes from redis-tests/fixtures/releases, where fixtures/record has put it.
 * $RD_OLD_RELEASE then names the release. The default is 0.2.0, which has the most to convert.
 */
#ifndef RD_REDIS_TESTS_OLD_RELEASE_H
#define RD_REDIS_TESTS_OLD_RELEASE_H

#include "redis-tests/lib/cluster.h"

/* Returns N for release 0.N.0. May be called outside of tests. */
int old_release(void);

/* Returns a stopped cluster like that of cluster_make, with what the old release has left in the
 * folders of its nodes. They will start with the server of this build.
 *
 * `fill` is called only with $RD_OLD_SERVER: it starts the nodes and writes to them. `name` is that
 * of the recording, which must be made again when `fill` or `directives` change. */
struct cluster *old_release_cluster(const char *name, size_t count, const char *directives,
                                    void (*fill)(struct cluster *));

/* For a `fill`: starts all nodes, and waits until they serve. */
void old_release_start(struct cluster *cluster);

#endif
