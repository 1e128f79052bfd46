/* All connections: accepting, the end of a turn, the tick of each second, the counters of INFO. */
#include "server/clients/connections/client_list.h"

#include <arpa/inet.h>
#include <assert.h>
#include <event2/event.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/hash.h"
#include "base/prefetch.h"
#include "base/touch.h"
#include "exec/table/command_table.h"
#include "exec/table/database_map.h"
#include "net/tls.h"
#include "net/volley.h"
#include "server/allocator.h"
#include "server/clients/calls/call.h"
#include "server/clients/connections/access.h"
#include "server/clients/connections/client.h"
#include "server/clients/connections/flush_pause.h"
#include "server/clients/handshake_line.h"
#include "server/clients/hang_up.h"
#include "server/clients/large_line.h"
#include "server/clients/listening.h"
#include "server/clients/pause.h"
#include "server/clock.h"
#include "server/config/config.h"
#include "server/driver.h"
#include "server/log.h"
#include "server/server.h"
#include "server/topology.h"
#include "store/common/spare_memory.h"

#define CALLS_IN_CACHE 160 /* while more wait for replies, the processor's cache loses them */
#define MOST_ARGUMENTS (1U << 24) /* each takes some 50 bytes, however short it is */
#define TICK_SECONDS 1
#define IDLE_TRIM_US 2000000

static void on_tick(evutil_socket_t fd, short what, void *arg);

/* What maxmemory-clients comes to, in bytes. */
static uint64_t memory_limit(const struct clients *clients) {
    int64_t limit = clients->server->config->max_clients_bytes;
    if (limit < 0 && clients->machine_bytes > 0) {
        return clients->machine_bytes / 100 * (uint64_t)-limit; /* a share, in per cent */
    }
    return limit > 0 ? (uint64_t)limit : UINT64_MAX;
}

enum rd_err clients_new(struct server *server, const struct command_table *commands,
                        struct clients **out) {
    static const struct spread_record nothing_spread;
    struct clients *clients = calloc(1, sizeof(*clients));
    if (clients == NULL) {
        return RD_ENOMEM;
    }
    clients->server = server;
    clients->commands = commands;
    clients->spread.record = &nothing_spread;
    resp_limits_default(&clients->limits);
    clients->limits.max_args = MOST_ARGUMENTS;
    pace_init(&clients->pace);
    clients->large_line.share.percent = 100; /* until follow_config */
    hash_random_bytes(&clients->listening.channels.seed, sizeof clients->listening.channels.seed);
    clients->listening.channels.on_change = listening_on_change;
    hash_random_bytes(&clients->waits.seed, sizeof clients->waits.seed);
    clients->readers.seed = clients->waits.seed;
    clients->now_us = clock_now().mono_us;
    clients->machine_bytes = spare_memory_total(); /* settings_fit_memory keeps it up to date */
    clients->memory_limit = memory_limit(clients);
    clients->command_stats = calloc(command_total(commands), sizeof(*clients->command_stats));
    clients->tick = event_new(server->base, -1, EV_PERSIST, on_tick, clients);
    struct timeval interval = {.tv_sec = TICK_SECONDS};
    if (clients->command_stats == NULL || clients->tick == NULL ||
        access_new(commands, &clients->access) != RD_OK || lanes_init(&clients->lanes) != RD_OK ||
        topology_new(&clients->topology) != RD_OK || event_add(clients->tick, &interval) != 0) {
        clients_free(&clients);
        return RD_ENOMEM;
    }
    *out = clients;
    return RD_OK;
}

void clients_free(struct clients **clients_at) {
    struct clients *clients = *clients_at;
    *clients_at = NULL;
    if (clients == NULL) {
        return;
    }
    clients->running_ready = true; /* nothing starts any more */
    for (struct client *next, *client = clients->first; client != NULL; client = next) {
        next = client->next;
        client_free(client);
    }
    for (struct call *next, *call = clients->orphans; call != NULL; call = next) {
        next = call->next;
        call_free(call);
    }
    for (struct call *next, *call = clients->free_calls; call != NULL; call = next) {
        next = call->next;
        call_free(call);
    }
    if (clients->tick != NULL) {
        event_free(clients->tick);
    }
    if (clients->look != NULL) {
        event_free(clients->look);
    }
    large_line_free(&clients->large_line);
    pause_free(&clients->pause);
    flush_pauses_free(&clients->flush_pauses);
    hang_up_free(&clients->stalls);
    for (size_t i = 0; i < CLIENT_READS; i++) {
        buf_free(&clients->reads[i].scratch);
    }
    access_free(&clients->access);
    topology_free(&clients->topology);
    buf_free(&clients->computed);
    lanes_free(&clients->lanes);
    tickets_free(&clients->tickets);
    slowlog_clear(&clients->slowlog);
    free(clients->command_stats);
    free(clients);
}

/* ---- connections come ------------------------------------------------------------------------------- */

/* Returns the port; 0: there is none. */
static uint16_t note_local_address(struct client *client, const struct config *config) {
    char *out = client->local_address;
    const size_t size = sizeof client->local_address;
    struct sockaddr_storage local = {0};
    socklen_t len = sizeof(local);
    char ip[INET6_ADDRSTRLEN] = "?";
    const bool is_known = getsockname(client->fd, (struct sockaddr *)&local, &len) == 0;
    uint16_t port = 0;
    if (is_known && local.ss_family == AF_INET) {
        const struct sockaddr_in *in4 = (const struct sockaddr_in *)&local;
        port = ntohs(in4->sin_port);
        inet_ntop(AF_INET, &in4->sin_addr, ip, sizeof(ip));
        snprintf(out, size, "%s:%u", ip, (unsigned)port);
    } else if (is_known && local.ss_family == AF_INET6) {
        const struct sockaddr_in6 *in6 = (const struct sockaddr_in6 *)&local;
        port = ntohs(in6->sin6_port);
        inet_ntop(AF_INET6, &in6->sin6_addr, ip, sizeof(ip));
        snprintf(out, size, "[%s]:%u", ip, (unsigned)port);
    } else if (is_known && local.ss_family == AF_UNIX && len > sizeof local.ss_family) {
        const char *path = ((struct sockaddr_un *)&local)->sun_path;
        client->at_unix_socket = true;
        client->at_standalone_port =
            path[0] != '\0' && strcmp(path, config->standalone_unixsocket) == 0;
        snprintf(out, size, "%.*s:0", CLIENT_PATH_BYTES, path);
    } else {
        snprintf(out, size, "?:0");
    }
    return port;
}

static void note_port(struct client *client, const struct config *config) {
    const uint16_t port = note_local_address(client, config);
    const struct listener_row *row = port != 0 ? listener_table_at_port(config, port) : NULL;
    if (row != NULL) {
        client->at_sentinel_port = listener_table_is_sentinel(row);
        client->at_standalone_port = listener_table_is_standalone(row);
    }
    client->is_mapped = client->at_standalone_port && !database_is_whole(config->partitioner, 0);
    client->database = database_map_in(client->is_mapped, 0);
}

/* The line that a connection is refused with; NULL: it is welcome. */
static const char *refusal(const struct clients *clients, int fd, const char *address,
                           bool secure) {
    if (clients->count >= (size_t)clients->server->config->maxclients) {
        log_refused(clients->server->log, REFUSED_CROWD, address);
        return "-ERR max number of clients reached\r\n";
    }
    return secure ? NULL : client_denial(clients, fd); /* else it is told behind the handshake */
}

void clients_accept(struct clients *clients, int fd, const char *address, struct tls_context *tls) {
    struct server *server = clients->server;
    const char *line = refusal(clients, fd, address, tls != NULL);
    if (line != NULL) {
        server->counters.connections_rejected++;
        if (tls == NULL && send(fd, line, strlen(line), MSG_NOSIGNAL | MSG_DONTWAIT) < 0) {
            log_line(server->log, LOG_VERBOSE,
                     "Refused a connection from %s, which had gone already.", address);
        }
        close(fd);
        return;
    }
    struct client *client = NULL;
    struct tls *session = NULL;
    enum rd_err err = RD_OK;
    if (tls != NULL) {
        enum tls_auth auth = (enum tls_auth)server->config->tls_auth_clients;
        enum tls_side side = server->config->tls_session_caching ? TLS_RESUMABLE : TLS_ACCEPTED;
        err = tls_new(tls, fd, side, auth, &session);
    }
    if (err != RD_OK) {
        close(fd);
    } else {
        err = client_new(clients, fd, session, address, &client);
    }
    if (err != RD_OK) {
        server->counters.connections_rejected++;
        log_line(server->log, LOG_WARNING, "Out of memory for a connection from %s.", address);
        return;
    }
    note_port(client, server->config);
    server->counters.connections_received++;
    client->previous = clients->last;
    if (clients->last == NULL) {
        clients->first = client;
    } else {
        clients->last->next = client;
    }
    clients->last = client;
    clients->count++;
    clients->has_had_standalone_client |= client->at_standalone_port;
    hang_up_on_accept(client);
}

/* ---- and go ----------------------------------------------------------------------------------------- */

/* Takes a connection that is not in the dirty list out and frees it. */
static void remove_client(struct clients *clients, struct client *client) {
    assert(!client->dirty);
    if (client->previous == NULL) {
        clients->first = client->next;
    } else {
        client->previous->next = client->next;
    }
    if (client->next == NULL) {
        clients->last = client->previous;
    } else {
        client->next->previous = client->previous;
    }
    clients->count--;
    client_forget_memory(client);
    for (struct call *call = client->first_call; call != NULL; call = call->next) {
        (void)call_ask_again(call); /* what comes behind it may be a write */
    }
    client_free(client);
}

static void follow_config(struct clients *clients) {
    const struct config *config = clients->server->config;
    clients->limits.max_bulk_bytes = config->proto_max_bulk_bytes;
    clients->limits.max_command_bytes = config->client_query_buffer_bytes;
    clients->large_line.share.percent = (uint32_t)config->large_value_percent;
}

/* When the password goes, those who have not said it go on without one. */
static void follow_password(struct clients *clients) {
    bool open = clients_need_no_login(clients);
    struct client *client = open && !clients->open ? clients->first : NULL;
    for (; client != NULL; client = client->next) {
        client_let_in(client);
    }
    clients->open = open;
}

/* Parses, writes and closes what is in the dirty list, many connections at a time. One that stays marked as dirty meanwhile needs no second
 * look for what others add to its output before it is sent; what is added later brings it back to the list. */
static void flush_dirty(struct clients *clients) {
    struct client *batch[VOLLEY_CALLS];
    while (clients->first_dirty != NULL) {
        size_t count = 0;
        while (clients->first_dirty != NULL && count < VOLLEY_CALLS) {
            struct client *client = batch[count++] = clients->first_dirty;
            clients->first_dirty = client->next_dirty;
            if (!client->doomed) {
                client_parse(client);
            }
        }
        for (size_t i = 0; i < count; i++) {
            batch[i]->dirty = false;
            if (!batch[i]->doomed) {
                client_send(batch[i]);
            }
        }
        volley_fire(clients->server->volley);
        for (size_t i = 0; i < count; i++) {
            if (batch[i]->dirty) {
                continue;
            }
            if (!client_goes_on(batch[i])) {
                remove_client(clients, batch[i]);
                continue;
            }
            if (client_may_have_room(batch[i])) {
                client_parse(batch[i]);
            }
            client_count_memory(batch[i]);
        }
    }
}

void clients_flush(struct clients *clients) {
    clients->busy_us = 0;
    follow_config(clients);
    clients->now_us = driver_now(clients->server->driver).mono_us;
    call_run_settled(clients);
    handshake_line_advance(clients);
    follow_password(clients); /* before the reply to CONFIG SET leaves */
    flush_dirty(clients);
    while (clients->first_starved != NULL && client_pace_allows(clients)) {
        struct client *client = clients->first_starved;
        clients->first_starved = client->next_starved;
        if (clients->first_starved == NULL) {
            clients->last_starved = NULL;
        }
        client->starved = false;
        client_parse_turn(client);
        client_touch(client);
    }
    flush_dirty(clients);
    if (clients->memory_bytes > clients->memory_limit) {
        clients_evict(clients);
        flush_dirty(clients);
    }
    follow_password(clients); /* it may have been set in between */
}

void clients_on_expected(void *arg, const uint64_t *tags, size_t count) {
    const struct clients *clients = arg;
    if (clients->tickets.open < CALLS_IN_CACHE) {
        return;
    }
    for (size_t i = 0; i < count; i++) {
        const struct call *call = tickets_guess(&clients->tickets, tags[i]);
        if (call != NULL) {
            touch(call, sizeof *call);
        }
    }
    for (size_t i = 0; i < count; i++) {
        const struct call *call = tickets_guess(&clients->tickets, tags[i]);
        if (call != NULL) {
            prefetch_to_write(buf_data(&call->out));
        }
    }
}

void clients_on_reply(void *clients, uint64_t tag, struct client_reply *reply) {
    call_answer(clients, tag, reply);
}

void clients_on_glance(void *clients, uint64_t tag, const struct client_glance *glance) {
    call_answer_glance(clients, tag, glance);
}

size_t clients_busy(const struct clients *clients) {
    size_t busy = 0;
    for (const struct client *client = clients->first; client != NULL; client = client->next) {
        busy += client->in_flight > 0 || buf_len(&client->out) > 0;
    }
    /* A blocking command may have to put an element back, and pauses between its attempts. */
    for (const struct call *call = clients->orphans; call != NULL; call = call->next) {
        busy += call->row != NULL && (call->row->flags & COMMAND_BLOCKING) != 0;
    }
    return busy;
}

void clients_dismiss(struct client *client) {
    client->last_words = true;
    (void)call_end_wait(client, WAIT_ENDS_STOP);
    client_touch(client);
}

void clients_stop(struct clients *clients) {
    pause_end(clients);
    for (struct client *client = clients->first; client != NULL; client = client->next) {
        clients_dismiss(client);
    }
}

/* ---- each second ------------------------------------------------------------------------------------ */

static void sample_rates(struct clients *clients) {
    const struct server_counters *counters = &clients->server->counters;
    clients->rates[clients->rate_count++ % RATE_SAMPLES] = (struct rate_sample){
        .mono_us = clock_now().mono_us,
        .commands = counters->commands_processed,
        .input_bytes = counters->input_bytes,
        .output_bytes = counters->output_bytes,
    };
}

/* True if the next move is the peer's: to ask for something, or to take what there is, so that reads find room. */
static bool waits_for_peer(const struct client *client) {
    return !client->large.held && (client->in_flight == 0 || client->first_call->put_off != NULL);
}

static void on_tick(evutil_socket_t fd, short what, void *arg) {
    (void)fd;
    (void)what;
    struct clients *clients = arg;
    uint64_t now = clock_now().mono_us;
    uint64_t timeout_us = (uint64_t)clients->server->config->timeout_s * 1000000;
    clients->memory_limit = memory_limit(clients);
    for (struct client *client = clients->first; client != NULL; client = client->next) {
        uint64_t idle_us = now - client->active_us;
        client_check_output(client);
        if (timeout_us > 0 && idle_us > timeout_us && waits_for_peer(client) &&
            !listening_is(client) && !client->monitors) {
            log_line(clients->server->log, LOG_VERBOSE, "Closing idle client id=%llu addr=%s",
                     (unsigned long long)client->id, client->address);
            client->doomed = true;
            client_touch(client);
        } else if ((client->tls != NULL && handshake_line_tick(client)) ||
                   (client->discard_bytes > 0 && idle_us > CLIENT_DISCARD_IDLE_US &&
                    client->in_flight == 0)) {
            client->doomed = true;
            client_touch(client);
        } else if (idle_us > IDLE_TRIM_US && client->in_flight == 0 && buf_len(&client->in) == 0) {
            buf_reset(&client->in, 0);
            resp_command_trim(&client->reader);
            if (buf_len(&client->out) == 0) {
                buf_reset(&client->out, 0);
            }
            client_count_memory(client);
        }
    }
    sample_rates(clients);
    allocator_give_back();
}
