/* Whole servers in one process. See rig.h. */
#include "bench/rig.h"

#include <arpa/inet.h>
#include <event2/event.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "bench/stepped_clock.h"
#include "replication/node/node_testing.h"
#include "server/config/config.h"
#include "server/config/config_file.h"
#include "server/config/config_load.h"
#include "server/driver.h"
#include "server/run/server_run.h"

#define TURN_US 2

void rig_die(const char *what) {
    fprintf(stderr, "bench: %s\n", what);
    exit(1);
}

static void ignore_libevent(int severity, const char *text) {
    (void)severity;
    (void)text; /* each of the loops wants the process's signals */
}

static struct sockaddr_in loopback(uint16_t port) {
    return (struct sockaddr_in){
        .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK), .sin_port = htons(port)};
}

/* A port on which a server can listen. The system gives it to no other socket until the caller
 * closes `*holder`. */
static uint16_t reserve_port(int *holder) {
    const int on = 1;
    struct sockaddr_in address = loopback(0);
    socklen_t len = sizeof address;
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    if (fd < 0 || bind(fd, (struct sockaddr *)&address, len) != 0 ||
        setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
        getsockname(fd, (struct sockaddr *)&address, &len) != 0) {
        rig_die("no port");
    }
    *holder = fd;
    return ntohs(address.sin_port);
}

static struct server *start(const struct rig *rig, const char *dir, size_t number,
                            const uint16_t *ports, uint16_t client_port) {
    const size_t count = rig->count;
    struct config *config = NULL;
    struct server *server = NULL;
    char text[2048];
    char reason[CONFIG_REASON_BYTES] = "out of memory";
    int len = snprintf(text, sizeof text,
                       "bind 127.0.0.1\nport %u\ncluster-port %u\ndir %s/%zu\nlogfile %s/log\n"
                       "appendfsync everysec\nreplication-factor %zu\nanti-entropy no\n"
                       /* else chance picks some reads that ask all replicas */
                       "read-repair no\n%s",
                       client_port, ports[number], dir, number, dir, count < 3 ? count : 3,
                       rig->directives != NULL ? rig->directives : "");
    if (rig->has_regions) {
        len += snprintf(text + len, sizeof text - (size_t)len, "regions yes\nzone %s/%zu\n",
                        number + 1 < count ? "near" : "far", number);
    }
    for (size_t i = 0; i < count && count > 1; i++) {
        len += snprintf(text + len, sizeof text - (size_t)len, "seed 127.0.0.1:%u\n", ports[i]);
    }
    char folder[512];
    snprintf(folder, sizeof folder, "%s/%zu", dir, number);
    if (mkdir(folder, 0700) != 0 || config_new(&config) != RD_OK ||
        config_parse(config, "bench/rig", text, (size_t)len, reason) != RD_OK ||
        config_finish(config, reason) != RD_OK ||
        server_new(&config, "rig", &server, reason) != RD_OK) {
        rig_die(reason);
    }
    return server;
}

void rig_turn(struct rig *rig) {
    stepped_clock_advance(TURN_US);
    for (size_t i = 0; i < rig->count; i++) {
        event_base_loop(rig->servers[i]->base, EVLOOP_ONCE | EVLOOP_NONBLOCK);
        driver_turn(rig->servers[i]->driver);
    }
}

static bool is_open(const struct rig *rig) {
    for (size_t i = 0; i < rig->count; i++) {
        struct node_stats stats;
        node_stats(driver_node(rig->servers[i]->driver), &stats);
        if (!stats.open || stats.members_up != rig->count) {
            return false;
        }
    }
    return true;
}

int rig_connect(uint16_t port) {
    struct sockaddr_in address = loopback(port);
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    if (fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof address) != 0) {
        rig_die("cannot connect");
    }
    return fd;
}

void rig_open(struct rig *rig, const char *dir) {
    const size_t count = rig->count;
    uint16_t ports[RIG_MOST_NODES], client_ports[RIG_MOST_NODES];
    int holders[RIG_MOST_NODES], client_holder;
    event_set_log_callback(ignore_libevent);
    if (mkdir(dir, 0700) != 0) {
        rig_die("cannot make a folder");
    }
    for (size_t i = 0; i < count; i++) {
        ports[i] = reserve_port(&holders[i]);
    }
    for (size_t i = 0; i < count; i++) {
        client_ports[i] = reserve_port(&client_holder);
        rig->servers[i] = start(rig, dir, i, ports, client_ports[i]);
        close(holders[i]);
        close(client_holder);
    }
    for (int tries = 0; !is_open(rig); tries++) {
        if (tries == 60000) {
            rig_die("the cluster does not open");
        }
        rig_turn(rig);
        usleep(1000);
        stepped_clock_advance(1000);
    }
    for (size_t i = 0; i < count; i++) {
        rig->fd = rig->fds[i] = rig_connect(client_ports[i]);
    }
}

void rig_close(struct rig *rig) {
    for (size_t i = 0; i < rig->count; i++) {
        close(rig->fds[i]);
        server_free(&rig->servers[i]);
    }
    stepped_clock_forget_timers();
}
