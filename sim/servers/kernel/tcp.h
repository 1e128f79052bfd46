/* TCP between the hosts.
 *
 * Each direction of a connection is a queue of packets. Across a cut the first of them is sent
 * again after 200 ms, then after twice as long each time, also if its socket has been closed. No
 * connection times out. Nothing here waits: errors are as of nonblocking sockets, in errno. */
#ifndef RD_SIM_SERVERS_KERNEL_TCP_H
#define RD_SIM_SERVERS_KERNEL_TCP_H

#include <sys/types.h>

#include "sim/servers/kernel/kernel.h"

struct packets {
    struct packet *first, *last; /* owned */
    size_t bytes;                /* that have not been read */
};

struct tcp_socket {
    int host, port, peer_host, peer_port;
    const void *channel; /* its fibers are woken when it may have become ready */
    int error;           /* for SO_ERROR */
    uint64_t last_sent_us;
    struct packets out; /* on their way to the peer */
    struct packets in;

    /* The rest is private. */
    size_t index;
    struct tcp_socket *peer;
    struct tcp_socket *next_unaccepted;
    uint64_t backoff_us, stalled_until_us;
    bool listens, is_connected, has_read_end, has_sent_end, is_reset, is_closed;
};

/* Returns a network without sockets, for kernel->tcp. */
struct tcp *tcp_new(void);

/* Frees it, and all sockets. */
void tcp_free(struct tcp *tcp);

/* Delivers the packets that are due. Returns when the next one is, or KERNEL_NEVER. */
uint64_t tcp_deliver(struct kernel *kernel);

/* What host `from` sends to host `to` over the connections that it has now is held up until
 * `for_us` from now. */
void tcp_stall(struct kernel *kernel, int from, int to, uint64_t for_us);

/* Returns a socket that is its own channel. It is valid until tcp_free, also when it is closed. */
struct tcp_socket *tcp_open(struct kernel *kernel, int host);

/* Begins to accept connections to socket->port. */
void tcp_listen(struct kernel *kernel, struct tcp_socket *socket);

/* Returns the listener's oldest new connection, or NULL. */
struct tcp_socket *tcp_accept(struct tcp_socket *listener);

/* Begins a handshake. The socket is writable when that has ended. */
void tcp_connect(struct kernel *kernel, struct tcp_socket *socket, int host, int port);

/* As send and recv. `peeks`: the bytes stay. */
ssize_t tcp_send(struct kernel *kernel, struct tcp_socket *socket, const void *bytes, size_t len);
ssize_t tcp_receive(struct kernel *kernel, struct tcp_socket *socket, void *out, size_t len,
                    bool peeks);

/* The events of poll that hold for the socket. */
unsigned tcp_events(const struct tcp_socket *socket);

/* Closes the sending half. */
void tcp_end_output(struct kernel *kernel, struct tcp_socket *socket);

/* Closes it. With unread input the peer gets a reset. */
void tcp_close(struct kernel *kernel, struct tcp_socket *socket);

#endif
