/* Who is welcome: protected mode, and what is asked of those who speak TLS. Their bytes take the same ways as all others (client.c). */
#include "server/clients/connections/client.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>

#include "net/address.h"
#include "net/tls.h"
#include "server/clock.h"
#include "server/config/config.h"
#include "server/log.h"
#include "server/server.h"

#define COMPLAINT_US 10000000 /* anybody can make us complain */

/* True if the peer is this machine. */
static bool is_loopback(int fd) {
    struct sockaddr_storage peer = {0};
    socklen_t len = sizeof(peer);
    if (getpeername(fd, (struct sockaddr *)&peer, &len) != 0) {
        return false;
    }
    if (peer.ss_family == AF_INET) {
        const struct sockaddr_in *in4 = (const struct sockaddr_in *)&peer;
        return (ntohl(in4->sin_addr.s_addr) >> 24) == 127;
    }
    if (peer.ss_family == AF_INET6) {
        const struct in6_addr *in6 = &((const struct sockaddr_in6 *)&peer)->sin6_addr;
        return IN6_IS_ADDR_LOOPBACK(in6) || (IN6_IS_ADDR_V4MAPPED(in6) && in6->s6_addr[12] == 127);
    }
    return peer.ss_family == AF_UNIX;
}

const char *client_denial(const struct clients *clients, int fd) {
    const struct config *config = clients->server->config;
    if (config->protected_mode && clients_need_no_login(clients) && !is_loopback(fd)) {
        struct net_address peer;
        char address[NET_ADDRESS_TEXT] = "that is gone";
        if (net_address_peer(fd, &peer)) {
            net_address_text(&peer, address);
        }
        log_refused(clients->server->log, REFUSED_PROTECTED, address);
        return "-DENIED Redis is running in protected mode because no password is set: only "
               "connections from the loopback "
               "interface are accepted. Set requirepass. (protected-mode no would open this port "
               "and "
               "cluster-port, where peers connect, to everybody who can reach them.)\r\n";
    }
    return NULL;
}

/* Who speaks plainly is answered plainly. */
static void refuse(const struct client *client) {
    static const char line[] = "-ERR this port speaks TLS only\r\n";
    struct clients *clients = client->clients;
    uint64_t now_us = clock_now().mono_us;
    bool silent = clients->tls_logged_us > 0 && now_us - clients->tls_logged_us < COMPLAINT_US;
    if (!silent) {
        clients->tls_logged_us = now_us;
    }
    log_line(clients->server->log, silent ? LOG_VERBOSE : LOG_WARNING, "Closed client %s: %s",
             client->address, tls_error(client->tls));
    clients->server->counters.connections_rejected++;
    if (tls_is_spoken_to_plainly(client->tls)) {
        (void)send(client->fd, line, strlen(line), MSG_NOSIGNAL | MSG_DONTWAIT);
    }
}

void client_follow_tls(struct client *client, ssize_t got) {
    if (got == -EPROTO && !client->doomed) {
        refuse(client);
    }
    if (client->greeted || !tls_is_ready(client->tls)) {
        return;
    }
    client->greeted = true;
    const char *denial = client_denial(client->clients, client->fd);
    if (denial != NULL) {
        client->clients->server->counters.connections_rejected++;
        client->last_words = true;
        client->doomed = buf_append(&client->out, denial, strlen(denial)) != RD_OK;
    }
}
