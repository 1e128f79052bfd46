/* A cluster of whole servers in this process, which runs only while it is turned. Its time is that
 * of stepped_clock.h, so what happens in which order does not depend on the machine.
 *
 * Any failure ends the process with a message. */
#ifndef RD_BENCH_RIG_H
#define RD_BENCH_RIG_H

#include <stddef.h>
#include <stdint.h>

#include "server/server.h"

#define RIG_MOST_NODES 5

struct rig {
    /* Set before rig_open. */
    size_t count;
    bool has_regions;       /* the last node is then in a region of its own */
    const char *directives; /* further lines for all nodes, borrowed; or NULL */
    char **wanted;          /* the caller's: names of what is measured, up to a NULL */

    struct server *servers[RIG_MOST_NODES];
    int fds[RIG_MOST_NODES]; /* a client of each */
    int fd;                  /* the one that asks */
};

/* Prints `what` and ends the process. */
[[noreturn]] void rig_die(const char *what);

/* Makes the folder `dir`, starts the servers in it, and turns them until all serve. */
void rig_open(struct rig *rig, const char *dir);

/* Closes the clients and frees the servers. */
void rig_close(struct rig *rig);

/* One loop iteration of each server. It takes two microseconds. */
void rig_turn(struct rig *rig);

/* Returns a new connection to a port of this host; the caller closes it. */
int rig_connect(uint16_t port);

#endif
