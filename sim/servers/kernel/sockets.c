/* The C library's sockets, on the simulated TCP (tcp.h). There is only IPv4. */
#include <errno.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>

#include "base/bounds.h"
#include "sim/servers/kernel/descriptors.h"
#include "sim/world/parts/mem.h"

#define FIRST_ADDRESS 0x0a000000U /* of host 0 */

enum { ROUND_TRIP_US = 200 };

static int tell_address(int host, int port, struct sockaddr_in *out, socklen_t *len) {
    const struct sockaddr_in address = {.sin_family = AF_INET,
                                        .sin_port = htons((uint16_t)port),
                                        .sin_addr = {htonl(FIRST_ADDRESS + (uint32_t)host)}};
    if (out != NULL) {
        memcpy(out, &address, least(*len, sizeof address));
        *len = sizeof address;
    }
    return 0;
}

REPLACE(int, socket, int family, int type, int) {
    if (family != AF_INET || (type & ~(SOCK_NONBLOCK | SOCK_CLOEXEC)) != SOCK_STREAM) {
        return kernel_error(EAFNOSUPPORT);
    }
    return descriptors_add_socket(running_kernel, tcp_open(running_kernel, running_kernel->host));
}

REPLACE(int, bind, int fd, const struct sockaddr_in *address, socklen_t) {
    descriptors_socket(fd)->port = ntohs(address->sin_port);
    return 0;
}

REPLACE(int, listen, int fd, int) {
    tcp_listen(running_kernel, descriptors_socket(fd));
    return 0;
}

REPLACE(int, connect, int fd, const struct sockaddr_in *address, socklen_t) {
    const uint32_t host = ntohl(address->sin_addr.s_addr) - FIRST_ADDRESS;
    if (host >= KERNEL_HOSTS) {
        return kernel_error(ENETUNREACH);
    }
    tcp_connect(running_kernel, descriptors_socket(fd), (int)host, ntohs(address->sin_port));
    return kernel_error(EINPROGRESS);
}

REPLACE(int, accept4, int fd, struct sockaddr_in *address, socklen_t *len, int) {
    struct tcp_socket *socket = tcp_accept(descriptors_socket(fd));
    if (socket == NULL) {
        return kernel_error(EAGAIN);
    }
    (void)tell_address(socket->peer_host, socket->peer_port, address, len);
    return descriptors_add_socket(running_kernel, socket);
}

REPLACE(int, getsockname, int fd, struct sockaddr_in *address, socklen_t *len) {
    const struct tcp_socket *socket = descriptors_socket(fd);
    return tell_address(socket->host, socket->port, address, len);
}

REPLACE(int, getpeername, int fd, struct sockaddr_in *address, socklen_t *len) {
    const struct tcp_socket *socket = descriptors_socket(fd);
    return tell_address(socket->peer_host, socket->peer_port, address, len);
}

/* No option has an effect, not even keepalive. */
REPLACE(int, setsockopt, int, int, int, const void *, socklen_t) {
    return 0;
}

REPLACE(int, getsockopt, int fd, int level, int name, void *out, const socklen_t *len) {
    const struct tcp_socket *socket = descriptors_socket(fd);
    memset(out, 0, *len);
    if (level == SOL_SOCKET && name == SO_ERROR) {
        *(int *)out = socket->error;
    } else if (level == IPPROTO_TCP && name == TCP_INFO) {
        const struct tcp_info info = {
            .tcpi_last_data_sent = (uint32_t)((running_kernel->now_us - socket->last_sent_us) / MS),
            .tcpi_rtt = ROUND_TRIP_US,
            .tcpi_min_rtt = ROUND_TRIP_US};
        memcpy(out, &info, least(*len, sizeof info));
    }
    return 0;
}

REPLACE(int, shutdown, int fd, int how) {
    struct tcp_socket *socket = descriptors_socket(fd);
    if (how != SHUT_RD) {
        tcp_end_output(running_kernel, socket);
    }
    socket->has_read_end |= how != SHUT_WR;
    return 0;
}

REPLACE(ssize_t, recv, int fd, void *out, size_t len, int flags) {
    return tcp_receive(running_kernel, descriptors_socket(fd), out, len, (flags & MSG_PEEK) != 0);
}

/* What _FORTIFY_SOURCE makes of it. */
REPLACE(ssize_t, __recv_chk, int fd, void *out, size_t len, size_t, int flags) {
    return replaced_recv(fd, out, len, flags);
}

REPLACE(ssize_t, send, int fd, const void *bytes, size_t len, int) {
    return tcp_send(running_kernel, descriptors_socket(fd), bytes, len);
}

REPLACE(ssize_t, sendmsg, int fd, const struct msghdr *message, int flags) {
    struct buf bytes = {0};
    for (size_t i = 0; i < message->msg_iovlen; i++) {
        mem_append(&bytes, message->msg_iov[i].iov_base, message->msg_iov[i].iov_len);
    }
    const ssize_t sent = replaced_send(fd, buf_data(&bytes), buf_len(&bytes), flags);
    buf_free(&bytes);
    return sent;
}
