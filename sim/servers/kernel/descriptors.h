/* The servers' file descriptors that are no real files: sockets, epoll, eventfd, timerfd, and the
 * pipe by which libevent learns of signals. All are nonblocking. A fiber that waits for some has
 * its host as its channel. */
#ifndef RD_SIM_SERVERS_KERNEL_DESCRIPTORS_H
#define RD_SIM_SERVERS_KERNEL_DESCRIPTORS_H

#include "sim/servers/kernel/tcp.h"

/* Returns an empty table, for kernel->descriptors. */
struct descriptors *descriptors_new(void);

/* Frees it. */
void descriptors_free(struct descriptors *descriptors);

/* Returns a new descriptor for a socket of the running host. */
int descriptors_add_socket(struct kernel *kernel, struct tcp_socket *socket);

/* The socket that `fd` stands for. NULL: it is none, or no fiber runs. */
struct tcp_socket *descriptors_socket(int fd);

/* Closes those of a host, as the end of its process does. */
void descriptors_close_all(struct kernel *kernel, int host);

/* Sends a signal to the host's event loop. False: it has none. */
bool descriptors_signal(struct kernel *kernel, int host, int number);

#endif
