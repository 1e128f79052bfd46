/* Judges whether writes may go to another server than the source; see failover_watch.h.
 *
 * 1. A replica says for a minute that a silent link is up. Only a command that has come through it
 *    proves that, be it the primary's PING.
 * 2. Sentinels publish a hello on the primary, which passes it on in its stream. CLIENT PAUSE WRITE
 *    holds that PUBLISH back, and the Sentinel's PINGs behind it, so they think it is down.
 * 3. A replica that is promoted closes its link. The source shows nothing else of it. */
#include "tools/import/failover_watch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "resp/info_text.h"
#include "tools/import/source/aof_reader.h"

#define HELLO_OVERDUE_MS 2500
#define LIST_EVERY_MS 1000
#define GONE_AFTER_ABSENCES 2 /* a blocked Sentinel is absent for a moment when it reconnects */

void failover_watch_command(struct failover_watch *watch, const struct resp_slice *argv,
                            size_t argc) {
    watch->has_command = true;
    watch->has_hello |= argc == 3 && aof_reader_is(argv[0], "publish") &&
                        aof_reader_is(argv[1], "__sentinel__:hello");
}

/* ---- replicas -------------------------------------------------------------------------------- */

/* The next address of a list, or its first one after NULL. NULL: there are no more. */
static const char *next_address(const struct buf *list, const char *address) {
    const char *first = (const char *)buf_data(list);
    const size_t at = address == NULL ? 0 : (size_t)(address - first) + strlen(address) + 1;
    return at < buf_len(list) ? first + at : NULL;
}

static bool has_address(const struct buf *list, const char *wanted) {
    const char *address = next_address(list, NULL);
    while (address != NULL && strcmp(address, wanted) != 0) {
        address = next_address(list, address);
    }
    return address != NULL;
}

static enum rd_err add_missing(struct buf *out, const struct buf *list, const struct buf *present) {
    enum rd_err err = RD_OK;
    for (const char *address = next_address(list, NULL); address != NULL && err == RD_OK;
         address = next_address(list, address)) {
        err = has_address(present, address) ? RD_OK : buf_append(out, address, strlen(address) + 1);
    }
    return err;
}

/* The lines are "slave0:ip=HOST,port=PORT,...". Imports have port 0, and cannot be promoted. */
static enum rd_err read_replicas(const char *info, struct buf *out) {
    enum rd_err err = RD_OK;
    for (const char *at = info; err == RD_OK && (at = strstr(at, ":ip=")) != NULL;) {
        at += strlen(":ip=");
        const int host_len = (int)strcspn(at, ",\r\n");
        const bool has_port = strncmp(at + host_len, ",port=", strlen(",port=")) == 0;
        const long port = has_port ? strtol(at + host_len + strlen(",port="), NULL, 10) : 0;
        const bool is_ipv6 = memchr(at, ':', (size_t)host_len) != NULL;
        if (port != 0) {
            err = buf_printf(out, is_ipv6 ? "[%.*s]:%ld%c" : "%.*s:%ld%c", host_len, at, port, 0);
        }
    }
    return err;
}

/* A source that has become a replica gets the writes of whichever server was promoted. */
static enum rd_err note_replicas(struct failover_watch *watch, struct failover_round round) {
    struct buf present = {0};
    struct buf departed = {0};
    enum rd_err err = RD_OK;
    if (!watch->is_replica) {
        err = read_replicas(round.info, &present);
        err = err == RD_OK ? add_missing(&departed, &watch->replicas, &present) : err;
        watch->writing_ms = buf_len(&departed) > 0 ? 0 : watch->writing_ms;
        err = err == RD_OK ? add_missing(&departed, &watch->departed, &present) : err;
    }
    failover_watch_free(watch);
    watch->replicas = present;
    watch->departed = departed;
    return err;
}

enum rd_err failover_watch_round(struct failover_watch *watch, struct failover_round round) {
    const bool was_replica = watch->is_replica;
    watch->is_replica = info_text_is(round.info, "role", "slave");
    watch->is_link_up = info_text_is(round.info, "master_link_status", "up");
    watch->is_promoted = !watch->is_replica && (was_replica || watch->is_promoted);
    watch->writing_ms = was_replica ? 0 : watch->writing_ms;
    enum rd_err err = note_replicas(watch, round);
    /* One late write proves nothing: it may have waited for the end of a pause. */
    watch->writing_ms =
        round.has_writes && watch->writing_ms == 0 ? round.to_ms : watch->writing_ms;
    if (round.has_writes && round.from_ms >= watch->writing_ms + FAILOVER_SETTLED_MS) {
        watch->is_promoted = false;
        buf_truncate(&watch->departed, 0);
    }
    if (watch->has_command || !watch->is_link_up) {
        watch->command_ms = watch->is_link_up ? round.from_ms : 0;
    }
    if (watch->has_hello) {
        watch->has_sentinels = true;
        watch->hello_ms = round.from_ms;
        watch->sentinel_ms = round.to_ms;
        watch->absences = 0;
    }
    watch->has_command = watch->has_hello = false;
    return err;
}

/* ---- Sentinels ------------------------------------------------------------------------------- */

bool failover_watch_wants_clients(const struct failover_watch *watch, uint64_t now_ms) {
    return watch->listed_ms == 0 ||
           (watch->has_sentinels && now_ms >= watch->listed_ms + LIST_EVERY_MS &&
            (!watch->lists_sentinels || now_ms >= watch->sentinel_ms + HELLO_OVERDUE_MS));
}

void failover_watch_clients(struct failover_watch *watch, const char *list, uint64_t now_ms) {
    watch->listed_ms = now_ms;
    if (strstr(list, " name=sentinel-") != NULL) {
        watch->sentinel_ms = watch->has_sentinels ? watch->sentinel_ms : now_ms;
        watch->has_sentinels = watch->lists_sentinels = true;
        watch->absences = 0;
    } else if (watch->lists_sentinels && ++watch->absences >= GONE_AFTER_ABSENCES) {
        watch->has_sentinels = false;
    }
}

/* ---- the verdict ----------------------------------------------------------------------------- */

enum failover_risk failover_watch_risk(const struct failover_watch *watch, uint64_t since_ms,
                                       uint64_t now_ms) {
    const bool awaits_primary = watch->is_replica && watch->command_ms < since_ms;
    if ((watch->is_replica && !watch->is_link_up) ||
        (awaits_primary && now_ms >= since_ms + FAILOVER_PRIMARY_SILENCE_MS)) {
        return FAILOVER_NO_PRIMARY;
    }
    if (watch->is_promoted || buf_len(&watch->departed) > 0) {
        return watch->is_promoted ? FAILOVER_PROMOTED : FAILOVER_REPLICA_LEFT;
    }
    if (watch->has_sentinels && now_ms >= watch->sentinel_ms + FAILOVER_SENTINEL_SILENCE_MS) {
        return FAILOVER_SENTINELS_BLOCKED;
    }
    return awaits_primary || (watch->has_sentinels && watch->hello_ms < since_ms)
               ? FAILOVER_UNPROVEN
               : FAILOVER_NONE;
}

void failover_watch_free(struct failover_watch *watch) {
    buf_free(&watch->replicas);
    buf_free(&watch->departed);
}
