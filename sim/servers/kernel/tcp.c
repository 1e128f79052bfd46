/* See tcp.h.
 *
 * Invariant: a socket has an event in the queue exactly while it has packets on their way. */
#include "sim/servers/kernel/tcp.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include "base/bounds.h"
#include "base/hash.h"
#include "sim/servers/kernel/fibers.h"
#include "sim/world/parts/mem.h"
#include "sim/world/parts/queue.h"

enum { WINDOW_BYTES = 256 << 10, FIRST_PORT = 32768, PORTS = 28000 };

enum packet_kind { PACKET_SYN, PACKET_SYN_ACK, PACKET_DATA, PACKET_FIN, PACKET_RST };

struct packet {
    struct packet *next;
    enum packet_kind kind;
    uint64_t due_us;
    size_t len, read_len;
    char bytes[];
};

struct tcp {
    struct tcp_socket **sockets; /* owned, each too */
    size_t count, cap;
    struct tcp_socket *listeners[KERNEL_HOSTS][8]; /* NULL: a free place */
    struct queue arrivals;                         /* `a` is the index of the sender */
};

static void append(struct packets *queue, struct packet *packet) {
    packet->next = NULL;
    *(queue->first == NULL ? &queue->first : &queue->last->next) = packet;
    queue->last = packet;
    queue->bytes += packet->len;
}

static struct packet *take_first(struct packets *queue) {
    struct packet *packet = queue->first;
    queue->first = packet->next;
    queue->bytes -= packet->len - packet->read_len;
    return packet;
}

static void drop_all(struct packets *queue) {
    while (queue->first != NULL) {
        free(take_first(queue));
    }
}

struct tcp *tcp_new(void) {
    return mem_zero(sizeof(struct tcp));
}

void tcp_free(struct tcp *tcp) {
    for (size_t i = 0; i < tcp->count; i++) {
        drop_all(&tcp->sockets[i]->in);
        drop_all(&tcp->sockets[i]->out);
        free(tcp->sockets[i]);
    }
    queue_free(&tcp->arrivals);
    free((void *)tcp->sockets);
    free(tcp);
}

struct tcp_socket *tcp_open(struct kernel *kernel, int host) {
    struct tcp *tcp = kernel->tcp;
    struct tcp_socket *socket = mem_zero(sizeof *socket);
    *socket = (struct tcp_socket){.host = host, .channel = socket, .index = tcp->count};
    tcp->sockets = (struct tcp_socket **)mem_grow((void *)tcp->sockets, &tcp->cap, tcp->count + 1,
                                                  sizeof(struct tcp_socket *));
    tcp->sockets[tcp->count++] = socket;
    return socket;
}

/* ---- packets on their way -------------------------------------------------------------------- */

static void plan_arrival(struct kernel *kernel, const struct tcp_socket *from, uint64_t at_us) {
    queue_push(&kernel->tcp->arrivals, &(struct sim_event){.at_us = at_us, .a = from->index});
}

static void transmit(struct kernel *kernel, struct tcp_socket *from, enum packet_kind kind,
                     const char *bytes, size_t len) {
    struct packet *packet = mem_zero(sizeof *packet + len);
    const uint64_t delay_us = kernel_draw(kernel, 50, kernel_chance(kernel, 64) ? 3 * MS : 250);
    *packet = (struct packet){.kind = kind, .due_us = kernel->now_us + delay_us, .len = len};
    memcpy(packet->bytes, bytes, len);
    if (from->out.first == NULL) {
        plan_arrival(kernel, from, packet->due_us);
    }
    append(&from->out, packet);
    kernel->hash = hash_xxh64(bytes, len, kernel->hash + packet->due_us);
}

static struct tcp_socket *find_listener(const struct tcp *tcp, int host, int port) {
    for (size_t i = 0; i < sizeof tcp->listeners[0] / sizeof(struct tcp_socket *); i++) {
        struct tcp_socket *listener = tcp->listeners[host][i];
        if (listener != NULL && !listener->is_closed && listener->port == port) {
            return listener;
        }
    }
    return NULL;
}

static void shake_hands(struct kernel *kernel, struct tcp_socket *from) {
    struct tcp_socket *last = find_listener(kernel->tcp, from->peer_host, from->peer_port);
    if (last == NULL) {
        from->is_reset = true;
        from->error = ECONNREFUSED;
        return;
    }
    struct tcp_socket *to = from->peer = tcp_open(kernel, last->host);
    to->peer = from;
    to->channel = last->channel;
    to->port = last->port;
    to->peer_host = from->host;
    to->peer_port = from->port;
    to->is_connected = true;
    to->last_sent_us = kernel->now_us;
    while (last->next_unaccepted != NULL) {
        last = last->next_unaccepted;
    }
    last->next_unaccepted = to;
    transmit(kernel, to, PACKET_SYN_ACK, "", 0);
}

/* Takes the packet. */
static void arrive(struct kernel *kernel, struct tcp_socket *from, struct packet *packet) {
    struct tcp_socket *to = from->peer;
    const bool is_taken = to != NULL && !to->is_reset;
    if (packet->kind == PACKET_SYN && !from->is_closed) {
        shake_hands(kernel, from);
    } else if (is_taken && packet->kind == PACKET_DATA && to->is_closed) {
        to->is_reset = true;
        transmit(kernel, to, PACKET_RST, "", 0);
    } else if (is_taken && packet->kind == PACKET_DATA) {
        append(&to->in, packet);
        packet = NULL;
    } else if (is_taken) {
        to->is_connected = true;
        to->has_read_end |= packet->kind == PACKET_FIN;
        to->is_reset = packet->kind == PACKET_RST;
        to->error = to->is_reset ? ECONNRESET : 0;
    }
    free(packet);
    if (from->peer != NULL) {
        fiber_wake(kernel, from->peer->channel);
    }
}

static void deliver_first(struct kernel *kernel, struct tcp_socket *from) {
    const bool is_syn = from->out.first->kind == PACKET_SYN;
    if (from->stalled_until_us > kernel->now_us) {
        plan_arrival(kernel, from, from->stalled_until_us);
        return;
    }
    if (kernel->hosts[from->host].is_cut_from[from->peer_host]) {
        const uint64_t first_us = is_syn ? SECOND : 200 * MS;
        from->backoff_us = from->backoff_us != 0 ? 2 * from->backoff_us : first_us;
        plan_arrival(kernel, from, kernel->now_us + from->backoff_us);
        return;
    }
    struct packet *packet = take_first(&from->out);
    from->backoff_us = 0;
    if (from->out.first != NULL) {
        plan_arrival(kernel, from, from->out.first->due_us);
    }
    arrive(kernel, from, packet);
    if (is_syn) {
        fiber_wake(kernel, from->channel);
    }
}

uint64_t tcp_deliver(struct kernel *kernel) {
    struct tcp *tcp = kernel->tcp;
    struct sim_event arrival;
    while (queue_next_us(&tcp->arrivals) <= kernel->now_us && queue_pop(&tcp->arrivals, &arrival)) {
        deliver_first(kernel, tcp->sockets[arrival.a]);
    }
    return queue_next_us(&tcp->arrivals);
}

void tcp_stall(struct kernel *kernel, int from, int to, uint64_t for_us) {
    for (size_t i = 0; i < kernel->tcp->count; i++) {
        struct tcp_socket *socket = kernel->tcp->sockets[i];
        if (socket->host == from && socket->peer_host == to) {
            socket->stalled_until_us = kernel->now_us + for_us;
        }
    }
}

/* ---- what the owner of a socket does --------------------------------------------------------- */

void tcp_listen(struct kernel *kernel, struct tcp_socket *socket) {
    struct tcp_socket **places = kernel->tcp->listeners[socket->host];
    size_t i = 0;
    while (places[i] != NULL && !places[i]->is_closed) {
        if (++i == sizeof kernel->tcp->listeners[0] / sizeof(struct tcp_socket *)) {
            abort();
        }
    }
    places[i] = socket;
    socket->listens = true;
}

struct tcp_socket *tcp_accept(struct tcp_socket *listener) {
    struct tcp_socket *socket = listener->next_unaccepted;
    if (socket != NULL) {
        listener->next_unaccepted = socket->next_unaccepted;
        socket->next_unaccepted = NULL;
    }
    return socket;
}

void tcp_connect(struct kernel *kernel, struct tcp_socket *socket, int host, int port) {
    socket->port = FIRST_PORT + (int)(socket->index % PORTS);
    socket->peer_host = host;
    socket->peer_port = port;
    transmit(kernel, socket, PACKET_SYN, "", 0);
}

static size_t room_bytes(const struct tcp_socket *socket) {
    const size_t used = socket->out.bytes + (socket->peer == NULL ? 0 : socket->peer->in.bytes);
    return WINDOW_BYTES - least(used, WINDOW_BYTES);
}

ssize_t tcp_send(struct kernel *kernel, struct tcp_socket *socket, const void *bytes, size_t len) {
    if (socket->is_reset || socket->has_sent_end) {
        return kernel_error(EPIPE);
    }
    if (!socket->is_connected || room_bytes(socket) == 0) {
        return kernel_error(EAGAIN);
    }
    len = least(len, room_bytes(socket));
    for (size_t done = 0; done < len;) {
        const size_t left = len - done;
        const size_t piece = kernel_chance(kernel, 16) ? kernel_draw(kernel, 1, left) : left;
        transmit(kernel, socket, PACKET_DATA, (const char *)bytes + done, piece);
        done += piece;
    }
    socket->last_sent_us = kernel->now_us;
    return (ssize_t)len;
}

ssize_t tcp_receive(struct kernel *kernel, struct tcp_socket *socket, void *out, size_t len,
                    bool peeks) {
    if (socket->in.first == NULL) {
        return socket->has_read_end ? 0 : kernel_error(socket->is_reset ? ECONNRESET : EAGAIN);
    }
    if (room_bytes(socket->peer) == 0) {
        fiber_wake(kernel, socket->peer->channel);
    }
    size_t done = 0;
    while (done < len && socket->in.first != NULL) {
        struct packet *packet = socket->in.first;
        const size_t step = least(packet->len - packet->read_len, len - done);
        memcpy((char *)out + done, packet->bytes + packet->read_len, step);
        done += step;
        if (peeks) {
            break;
        }
        packet->read_len += step;
        socket->in.bytes -= step;
        if (packet->read_len == packet->len) {
            free(take_first(&socket->in));
        }
    }
    return (ssize_t)done;
}

unsigned tcp_events(const struct tcp_socket *socket) {
    if (socket->listens) {
        return socket->next_unaccepted != NULL ? POLLIN : 0;
    }
    if (socket->is_reset) {
        return POLLIN | POLLOUT | POLLRDHUP | POLLHUP | POLLERR;
    }
    return (socket->in.first != NULL ? POLLIN : 0) |
           (socket->has_read_end ? POLLIN | POLLRDHUP : 0) |
           (socket->is_connected && room_bytes(socket) > 0 ? POLLOUT : 0);
}

void tcp_end_output(struct kernel *kernel, struct tcp_socket *socket) {
    if (!socket->has_sent_end && !socket->is_reset && socket->peer != NULL) {
        transmit(kernel, socket, PACKET_FIN, "", 0);
    }
    socket->has_sent_end = true;
}

void tcp_close(struct kernel *kernel, struct tcp_socket *socket) {
    for (; socket != NULL; socket = socket->next_unaccepted) {
        socket->is_closed = true;
        if (socket->in.first != NULL && !socket->is_reset) {
            transmit(kernel, socket, PACKET_RST, "", 0);
        } else {
            tcp_end_output(kernel, socket);
        }
        drop_all(&socket->in);
    }
}
