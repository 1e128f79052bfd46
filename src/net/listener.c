/* A listener: one TCP port on any number of local addresses, or a Unix socket.
 *
 * Raw events and accept4 instead of libevent's evconnlistener, because that one spins when the process has run out of
 * file descriptors; this one pauses for a while. */
#include "net/listener.h"

#include <assert.h>
#include <errno.h>
#include <event2/event.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "net/socket.h"

#define FIRST_BATCH 64 /* so that a flood of connections cannot starve those that stand */
#define PAUSE_MS 1000

struct door {
    struct listener *listener;
    int fd;
    struct event *readable;
};

struct listener {
    struct door *doors; /* owned */
    size_t count;
    uint16_t port;
    struct sockaddr_un file; /* the Unix socket that it has made; zeroed: none */
    unsigned batch;
    struct event *resume; /* armed during a pause */
    listener_on_accept *on_accept;
    listener_on_error *on_error;
    void *arg;
};

/* ---- accepting ------------------------------------------------------------------------------------ */

static bool is_lack_of_resources(int err_number) {
    return err_number == EMFILE || err_number == ENFILE || err_number == ENOBUFS ||
           err_number == ENOMEM;
}

void listener_set_batch(struct listener *listener, unsigned count) {
    assert(count > 0);
    listener->batch = count;
}

void listener_pause(struct listener *listener, unsigned ms) {
    const struct timeval delay = {ms / 1000, (ms % 1000) * 1000};
    for (size_t i = 0; i < listener->count; i++) {
        event_del(listener->doors[i].readable);
    }
    event_add(listener->resume, &delay);
}

void listener_resume(struct listener *listener) {
    event_active(listener->resume, EV_TIMEOUT, 0);
}

/* Too many open files: the connection stays in the backlog, and epoll would report it for ever. */
static void pause_all(struct listener *listener, int err_number) {
    listener_pause(listener, PAUSE_MS);
    if (listener->on_error != NULL) {
        listener->on_error(listener->arg, err_number);
    }
}

static void on_resume(evutil_socket_t fd, short what, void *arg) {
    struct listener *listener = arg;
    (void)fd;
    (void)what;
    for (size_t i = 0; i < listener->count; i++) {
        event_add(listener->doors[i].readable, NULL);
    }
}

static void on_readable(evutil_socket_t fd, short what, void *arg) {
    struct door *door = arg;
    struct listener *listener = door->listener;
    (void)what;
    for (unsigned i = 0; i < listener->batch; i++) {
        struct net_address peer = {.len = sizeof peer.storage};
        int connection =
            accept4(fd, (struct sockaddr *)&peer.storage, &peer.len, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (connection >= 0) {
            listener->on_accept(listener->arg, connection, &peer);
        } else if (is_lack_of_resources(errno)) {
            pause_all(listener, errno);
            return;
        } else if (errno == EAGAIN || errno == EWOULDBLOCK) {
            return;
        }
        /* Anything else (ECONNABORTED, a network error of that one connection): the next, please. */
    }
}

/* ---- binding -------------------------------------------------------------------------------------- */

/* True for the errors that a '-' before the address excuses: it, or its family, is not there. */
static bool is_missing(int err_number) {
    return err_number == EADDRNOTAVAIL || err_number == EAFNOSUPPORT ||
           err_number == EPROTONOSUPPORT || err_number == ESOCKTNOSUPPORT ||
           err_number == EPFNOSUPPORT || err_number == ENOPROTOOPT;
}

/* One of the addresses of `bind`. */
struct place {
    const char *name; /* borrowed: as it is configured, without '-' */
    bool optional;
    bool is_one_of_many; /* of a name's addresses, of which this machine needs only one */
    bool is_served;
    struct net_address address;
};

struct places {
    struct place *items; /* owned; those of one name lie together */
    size_t count;
};

/* Returns the socket, or -1 with errno; it listens unless `backlog` is 0. */
static int open_door(const struct net_address *to, int backlog) {
    int on = 1;
    int fd = socket(to->storage.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return -1;
    }
    bool fine = setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0;
    if (fine && to->storage.ss_family == AF_INET6) {
        fine = setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof on) == 0;
    }
    if (!fine || bind(fd, (const struct sockaddr *)&to->storage, to->len) != 0 ||
        (backlog > 0 && listen(fd, backlog) != 0)) {
        int saved = errno;
        close(fd);
        errno = saved;
        return -1;
    }
    return fd;
}

static enum rd_err add_places(struct places *places, struct place place,
                              const struct addrinfo *found) {
    place.is_one_of_many = found->ai_next != NULL;
    for (; found != NULL; found = found->ai_next) {
        struct place *grown = realloc(places->items, (places->count + 1) * sizeof *grown);
        if (grown == NULL) {
            return RD_ENOMEM;
        }
        memcpy(&place.address.storage, found->ai_addr, found->ai_addrlen);
        place.address.len = found->ai_addrlen;
        places->items = grown;
        grown[places->count++] = place;
    }
    return RD_OK;
}

/* Adds all addresses of one word of `bind`. */
static enum rd_err look_up(const char *name, uint16_t port, struct places *places,
                           char reason[256]) {
    struct addrinfo hints = {.ai_family = AF_UNSPEC,
                             .ai_socktype = SOCK_STREAM,
                             .ai_flags = AI_PASSIVE | AI_NUMERICSERV};
    const struct place place = {.name = name + (name[0] == '-'), .optional = name[0] == '-'};
    struct addrinfo *found = NULL;
    char service[8];
    snprintf(service, sizeof service, "%u", (unsigned)port);
    const char *host = place.name;
    if (strcmp(host, "*") == 0) {
        hints.ai_family = AF_INET;
        host = NULL;
    } else if (strcmp(host, "::*") == 0) {
        hints.ai_family = AF_INET6;
        host = NULL;
    }
    int rc = getaddrinfo(host, service, &hints, &found);
    if (rc != 0) {
        snprintf(reason, 256, "cannot bind to '%.100s': %s", place.name, gai_strerror(rc));
        return rc == EAI_MEMORY ? RD_ENOMEM : RD_EIO;
    }
    const enum rd_err err = add_places(places, place, found);
    freeaddrinfo(found);
    return err;
}

static bool is_everything(const struct net_address *address) {
    char host[NET_ADDRESS_TEXT];
    net_address_host(address, host);
    return strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0;
}

/* Who listens on an address cannot do so twice: it may be named twice, or beside "*". */
static bool is_covered(const struct places *places, const struct place *place) {
    bool everything = is_everything(&place->address);
    for (const struct place *other = places->items; other < places->items + places->count;
         other++) {
        const bool is_sure = !other->optional || place->optional || place->is_one_of_many;
        bool wider = is_sure && !everything && is_everything(&other->address) &&
                     other->address.storage.ss_family == place->address.storage.ss_family;
        if (wider || (other->is_served && net_address_equal(&other->address, &place->address))) {
            return true;
        }
    }
    return false;
}

/* True if it is the last address of its name, and this machine has none of the others. */
static bool is_last_hope(const struct places *places, const struct place *place) {
    for (const struct place *other = places->items; other < places->items + places->count;
         other++) {
        if (other->name == place->name && (other > place || other->is_served)) {
            return false;
        }
    }
    return true;
}

static void set_port(struct net_address *address, uint16_t port) {
    if (address->storage.ss_family == AF_INET6) {
        ((struct sockaddr_in6 *)&address->storage)->sin6_port = htons(port);
    } else {
        ((struct sockaddr_in *)&address->storage)->sin_port = htons(port);
    }
}

static enum rd_err add_door(struct event_base *base, struct listener *listener, int fd) {
    struct door *door = &listener->doors[listener->count];
    door->listener = listener;
    door->fd = fd;
    door->readable = event_new(base, fd, EV_READ | EV_PERSIST, on_readable, door);
    if (door->readable == NULL) {
        close(fd);
        return RD_ENOMEM;
    }
    listener->count++;
    struct net_address local;
    if (listener->port == 0 && net_address_local(fd, &local)) {
        listener->port = net_address_port(&local);
    }
    return listener->on_accept == NULL || event_add(door->readable, NULL) == 0 ? RD_OK : RD_ENOMEM;
}

/* What is wrong if `place` is not served; errno says why. */
static enum rd_err judge(const struct places *places, const struct place *place, uint16_t port,
                         char reason[256]) {
    if (place->is_served ||
        (is_missing(errno) && (place->optional || !is_last_hope(places, place)))) {
        return RD_OK;
    }
    snprintf(reason, 256, "cannot bind to '%.100s' port %u: %s", place->name, (unsigned)port,
             strerror(errno));
    return RD_EIO;
}

static enum rd_err listen_on(struct event_base *base, struct listener *listener,
                             const struct places *places, struct place *place, int backlog,
                             char reason[256]) {
    struct net_address address = place->address;
    if (is_covered(places, place)) {
        place->is_served = true;
        return RD_OK;
    }
    set_port(&address, listener->port);
    int fd = open_door(&address, backlog);
    place->is_served = fd >= 0;
    return fd >= 0 ? add_door(base, listener, fd) : judge(places, place, listener->port, reason);
}

static const char *last_part(const char *path) {
    const char *slash = strrchr(path, '/');
    return slash != NULL ? slash + 1 : path;
}

/* Whether the kernel lists a socket that may be bound to `path`, whose status is `file`. Of one
 * that was bound to a relative path only the name can be compared. */
static bool is_listed(const char *path, const struct stat *file) {
    char line[512];
    bool is_found = false;
    FILE *list = fopen("/proc/net/unix", "re");
    while (list != NULL && !is_found && fgets(line, sizeof line, list) != NULL) {
        struct stat other;
        int at = 0;
        line[strcspn(line, "\n")] = '\0';
        (void)sscanf(line, "%*s %*s %*s %*s %*s %*s %*s %n", &at);
        const char *bound = line + at;
        is_found = at > 0 && strcmp(last_part(bound), last_part(path)) == 0 &&
                   (bound[0] != '/' || (stat(bound, &other) == 0 && other.st_ino == file->st_ino &&
                                        other.st_dev == file->st_dev));
    }
    if (list != NULL) {
        (void)fclose(list);
    }
    return is_found;
}

/* Removes the socket that a killed process has left. One that is in use stays, as any other file.
 * That of another user cannot be tried. */
static void remove_stale_socket(const struct sockaddr_un *file) {
    struct stat status;
    if (lstat(file->sun_path, &status) != 0 || !S_ISSOCK(status.st_mode)) {
        return;
    }
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return;
    }
    if (connect(fd, (const struct sockaddr *)file, sizeof *file) != 0 &&
        (errno == ECONNREFUSED || (errno == EACCES && !is_listed(file->sun_path, &status)))) {
        (void)unlink(file->sun_path);
    }
    close(fd);
}

/* It listens only when it has its permissions, so that nobody connects before that. */
static enum rd_err listen_on_path(struct event_base *base, struct listener *listener,
                                  const struct listener_conf *conf, char reason[256]) {
    struct sockaddr_un file = {.sun_family = AF_UNIX};
    struct net_address address = {.len = sizeof file};
    assert(conf->bind_count == 0 && strlen(conf->path) < sizeof file.sun_path);
    memcpy(file.sun_path, conf->path, strlen(conf->path));
    memcpy(&address.storage, &file, sizeof file);
    remove_stale_socket(&file);
    const int fd = open_door(&address, 0);
    if (fd >= 0) {
        listener->file = file;
        if ((conf->mode == 0 || chmod(conf->path, conf->mode) == 0) &&
            listen(fd, conf->backlog) == 0) {
            return add_door(base, listener, fd);
        }
    }
    snprintf(reason, 256, "cannot make the Unix socket '%s': %s", file.sun_path, strerror(errno));
    if (fd >= 0) {
        close(fd);
    }
    return RD_EIO;
}

/* The caller frees `out->items`, also after an error. */
static enum rd_err find_places(const struct listener_conf *conf, struct places *out,
                               char reason[256]) {
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < conf->bind_count && err == RD_OK; i++) {
        err = look_up(conf->bind[i], conf->port, out, reason);
    }
    return err;
}

enum rd_err listener_try(const struct listener_conf *conf, char reason[256]) {
    struct places places = {0};
    snprintf(reason, 256, "%s", rd_err_text(RD_ENOMEM));
    enum rd_err err = find_places(conf, &places, reason);
    for (size_t i = 0; i < places.count && err == RD_OK; i++) {
        struct place *place = &places.items[i];
        int fd = open_door(&place->address, 0);
        place->is_served = fd >= 0 || errno == EADDRINUSE;
        err = judge(&places, place, conf->port, reason);
        if (fd >= 0) {
            close(fd);
        }
    }
    free(places.items);
    return err;
}

enum rd_err listener_new(struct event_base *base, const struct listener_conf *conf,
                         struct listener **out, char reason[256]) {
    struct listener *listener = calloc(1, sizeof *listener);
    struct places places = {0};
    if (listener == NULL) {
        return RD_ENOMEM;
    }
    listener->port = conf->port;
    listener->batch = FIRST_BATCH;
    listener->on_accept = conf->on_accept;
    listener->on_error = conf->on_error;
    listener->arg = conf->arg;
    listener->resume = evtimer_new(base, on_resume, listener);
    enum rd_err err = listener->resume == NULL ? RD_ENOMEM : find_places(conf, &places, reason);
    if (err == RD_OK) {
        listener->doors = calloc(places.count + 1, sizeof *listener->doors);
        err = listener->doors == NULL ? RD_ENOMEM : RD_OK;
    }
    for (size_t i = 0; i < places.count && err == RD_OK; i++) {
        err = listen_on(base, listener, &places, &places.items[i], conf->backlog, reason);
    }
    if (err == RD_OK && conf->path != NULL) {
        err = listen_on_path(base, listener, conf, reason);
    }
    free(places.items);
    if (err != RD_OK) {
        if (err == RD_ENOMEM) {
            snprintf(reason, 256, "%s", rd_err_text(err));
        }
        listener_free(&listener);
        return err;
    }
    *out = listener;
    return RD_OK;
}

uint16_t listener_port(const struct listener *listener) {
    return listener->count > 0 ? listener->port : 0;
}

size_t listener_count(const struct listener *listener) {
    return listener->count;
}

int listener_socket(const struct listener *listener, size_t index) {
    assert(index < listener->count);
    return listener->doors[index].fd;
}

void listener_free(struct listener **listener) {
    if (*listener == NULL) {
        return;
    }
    if ((*listener)->file.sun_family == AF_UNIX) {
        (void)unlink((*listener)->file.sun_path);
    }
    for (size_t i = 0; i < (*listener)->count; i++) {
        event_free((*listener)->doors[i].readable);
        close((*listener)->doors[i].fd);
    }
    if ((*listener)->resume != NULL) {
        event_free((*listener)->resume);
    }
    free((*listener)->doors);
    free(*listener);
    *listener = NULL;
}
