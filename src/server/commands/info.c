/* INFO. One function per section; each appends "name:value" lines and returns the first error of the buffer.
 *
 * Names and units are Redis's where Redis has the field. Fields that have no meaning here are left out, except
 * those that tools insist on.
 */
#include "server/commands/info.h"

#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "config.h"

#include "base/text.h"
#include "net/tls.h"
#include "net/volley.h"
#include "replication/node.h"
#include "replication/node_clock.h"
#include "replication/node_level.h"
#include "replication/values/database.h"
#include "server/allocator.h"
#include "server/clients/access.h"
#include "server/clients/client.h"
#include "server/clients/client_list.h"
#include "server/clients/tracking.h"
#include "server/clock.h"
#include "server/config/config.h"
#include "server/driver.h"
#include "server/server.h"
#include "server/table/command_table.h"
#include "server/vitals.h"
#include "store/open.h"
#include "store/store.h"

#define ULL(x) ((unsigned long long)(x))
#define CLOCK_WRONG_MS 1000 /* from so much on the log warns of a clock, too */

typedef enum rd_err section_fn(struct server *server, struct buf *out);

static enum rd_err info_server(struct server *server, struct buf *out) {
    struct utsname os = {0};
    struct instant now = clock_now();
    uint64_t uptime_s = (now.mono_us - server->started_mono_us) / 1000000;
    bool named = uname(&os) == 0;
    int64_t port = server->config->port != 0 ? server->config->port : server->config->tls_port;
    enum rd_err err = buf_printf(
        out,
        "redis_version:%s\r\nredis_git_sha1:00000000\r\nredis_git_dirty:0\r\nredis_mode:%s\r\n"
        "redynamo_version:%s\r\nos:%s %s %s\r\narch_bits:%zu\r\nmonotonic_clock:POSIX "
        "clock_gettime\r\n"
        "multiplexing_api:%s\r\nprocess_id:%ld\r\nrun_id:%s\r\ntcp_port:%lld\r\nserver_time_usec:%"
        "llu\r\n"
        "uptime_in_seconds:%llu\r\nuptime_in_days:%llu\r\nlru_clock:%llu\r\nexecutable:%"
        "s\r\nconfig_file:%s\r\n",
        INFO_REDIS_VERSION,
        server->config->partitioner == PARTITIONER_CRC16 ? "cluster" : "standalone",
        PACKAGE_VERSION, named ? os.sysname : "?", named ? os.release : "?",
        named ? os.machine : "?", sizeof(void *) * 8,
        volley_is_joint(server->volley) ? "libevent+io_uring" : "libevent", (long)getpid(),
        server->run_id, (long long)port, ULL(now.wall_us), ULL(uptime_s), ULL(uptime_s / 86400),
        ULL(now.wall_us / 1000000 & 0xffffff), server->executable, server->config->file);
    if (err == RD_OK && server->tls != NULL) {
        int64_t left_s = tls_context_ends_s(server->tls) - (int64_t)(now.wall_us / 1000000);
        int64_t days = left_s >= 0 ? left_s / 86400 : -1; /* -1: it has expired */
        err = buf_printf(out, "tls_certificate_days_left:%lld\r\n", (long long)days);
    }
    return err;
}

static enum rd_err info_clients(struct server *server, struct buf *out) {
    const struct clients *clients = server->clients;
    size_t input = 0, output = 0;
    for (const struct client *client = clients->first; client != NULL; client = client->next) {
        input = buf_len(&client->in) > input ? buf_len(&client->in) : input;
        output = buf_len(&client->out) > output ? buf_len(&client->out) : output;
    }
    struct driver_stats driver = {0};
    driver_stats(server->driver, &driver);
    return buf_printf(out,
                      "connected_clients:%zu\r\ncluster_connections:%llu\r\nmaxclients:%lld\r\n"
                      "client_recent_max_input_buffer:%zu\r\nclient_recent_max_output_buffer:%"
                      "zu\r\nblocked_clients:%zu\r\ntracking_clients:%zu\r\npubsub_clients:%zu\r\n"
                      "clients_in_timeout_table:0\r\n"
                      "requests_in_flight:%zu\r\nrequests_window:%u\r\n",
                      clients->count, ULL(driver.links), (long long)server->config->maxclients,
                      input, output, clients->blocked, tracking_count(clients).clients,
                      listening_clients(clients), clients->tickets.open, clients->pace.window);
}

/* A size as people read it. */
static void human(uint64_t bytes, char out[32]) {
    static const char units[] = "BKMGTP";
    double value = (double)bytes;
    size_t unit = 0;
    while (value >= 1024 && unit + 2 < sizeof(units)) {
        value /= 1024;
        unit++;
    }
    if (unit == 0) {
        snprintf(out, 32, "%lluB", ULL(bytes));
    } else {
        snprintf(out, 32, "%.2f%c", value, units[unit]);
    }
}

/* A figure, and the same as people read it. */
static enum rd_err put_size(struct buf *out, const char *name, uint64_t bytes) {
    char text[32];
    human(bytes, text);
    return buf_printf(out, "%s:%llu\r\n%s_human:%s\r\n", name, ULL(bytes), name, text);
}

static double ratio(uint64_t a, uint64_t b) {
    return b == 0 ? 0 : (double)a / (double)b;
}

/* Where memory goes, and what the allocator makes of it. */
static enum rd_err put_memory_details(const struct memory_figures *m, struct buf *out) {
    uint64_t data = m->used > m->startup ? m->used - m->startup : 0;
    return buf_printf(
        out,
        "used_memory_peak_perc:%.2f%%\r\nused_memory_overhead:%llu\r\nused_memory_startup:%llu\r\n"
        "used_memory_dataset:%llu\r\nused_memory_dataset_perc:%.2f%%\r\n"
        "allocator_allocated:%llu\r\nallocator_active:%llu\r\nallocator_resident:%llu\r\n"
        "allocator_frag_ratio:%.2f\r\nallocator_frag_bytes:%lld\r\nallocator_rss_ratio:%.2f\r\n"
        "allocator_rss_bytes:%lld\r\nrss_overhead_ratio:%.2f\r\nrss_overhead_bytes:%lld\r\n"
        "mem_fragmentation_bytes:%lld\r\nmem_clients_normal:%llu\r\nmem_clients_slaves:0\r\n"
        "mem_replication_backlog:0\r\nmem_total_replication_buffers:0\r\nmem_aof_buffer:0\r\n"
        "mem_cluster_links:0\r\nmem_not_counted_for_evict:0\r\nused_memory_lua:%llu\r\n"
        "used_memory_scripts:%llu\r\nnumber_of_cached_scripts:%llu\r\nactive_defrag_running:0\r\n"
        "lazyfree_pending_objects:0\r\n",
        100 * ratio(m->used, m->peak), ULL(m->overhead), ULL(m->startup), ULL(m->dataset),
        100 * ratio(m->dataset < data ? m->dataset : data, data), ULL(m->allocated), ULL(m->active),
        ULL(m->mapped), ratio(m->active, m->allocated), (long long)(m->active - m->allocated),
        ratio(m->mapped, m->active), (long long)(m->mapped - m->active),
        ratio(m->resident, m->mapped), (long long)(m->resident - m->mapped),
        (long long)(m->resident - m->used), ULL(m->clients), ULL(m->lua), ULL(m->scripts),
        ULL(m->script_count));
}

static enum rd_err info_memory(struct server *server, struct buf *out) {
    struct memory_figures m;
    vitals_memory(server->vitals, server->clients->memory_bytes, &m);
    enum rd_err err = put_size(out, "used_memory", m.used);
    err = err != RD_OK ? err : put_size(out, "used_memory_rss", m.resident);
    err = err != RD_OK ? err : put_size(out, "used_memory_peak", m.peak);
    err = err != RD_OK ? err : put_size(out, "total_system_memory", m.system);
    err = err != RD_OK ? err : put_size(out, "maxmemory", 0);
    err = err != RD_OK ? err : put_memory_details(&m, out);
    return err != RD_OK
               ? err
               : buf_printf(out,
                            "maxmemory_policy:noeviction\r\nmem_fragmentation_ratio:%.2f\r\n"
                            "mem_allocator:%s\r\ncache_size:%llu\r\n",
                            ratio(m.resident, m.used), allocator_name(),
                            ULL(server->config->cache_bytes));
}

/* Names of snapshots and logs that agents ask for. There is one store, always up to date: its last
 * commit is the last save, its size that of the log. */
static enum rd_err put_saves(struct server *server, const struct store_stats *stats,
                             struct buf *out) {
    struct driver_stats driver = {0};
    driver_stats(server->driver, &driver);
    return buf_printf(
        out,
        "rdb_changes_since_last_save:%llu\r\nrdb_last_save_time:%llu\r\n"
        "rdb_last_bgsave_time_sec:-1\r\nrdb_current_bgsave_time_sec:-1\r\nrdb_saves:0\r\n"
        "rdb_last_cow_size:0\r\naof_rewrite_scheduled:0\r\naof_last_rewrite_time_sec:-1\r\n"
        "aof_current_rewrite_time_sec:-1\r\naof_last_cow_size:0\r\naof_current_size:%llu\r\n"
        "aof_base_size:%llu\r\naof_pending_rewrite:0\r\naof_buffer_length:0\r\n"
        "aof_pending_bio_fsync:0\r\naof_delayed_fsync:0\r\nmodule_fork_in_progress:0\r\n"
        "module_fork_last_cow_size:0\r\n",
        ULL(driver.unsaved_rows), ULL(driver.saved_wall_us / 1000000), ULL(stats->bytes_on_disk),
        ULL(stats->row_bytes < stats->bytes_on_disk ? stats->row_bytes : stats->bytes_on_disk));
}

static enum rd_err info_persistence(struct server *server, struct buf *out) {
    static const char *const modes[] = {"always", "everysec", "no"};
    struct store_stats stats = {0};
    store_stats(driver_store(server->driver), &stats);
    uint64_t asked = stats.cache_hits + stats.cache_misses;
    enum rd_err err = put_saves(server, &stats, out);
    if (err != RD_OK) {
        return err;
    }
    return buf_printf(
        out,
        "loading:0\r\nasync_loading:0\r\nrdb_bgsave_in_progress:0\r\nrdb_last_bgsave_status:"
        "ok\r\naof_enabled:1\r\n"
        "aof_rewrite_in_progress:0\r\naof_last_bgrewrite_status:ok\r\naof_last_write_status:%s\r\n"
        "appendfsync:%s\r\nstore_bytes:%llu\r\nstore_gets:%llu\r\nstore_puts:%llu\r\nstore_commits:"
        "%llu\r\n"
        "store_commit_errors:%llu\r\nstore_corrupt_rows:%llu\r\n"
        "store_journal_bytes:%llu\r\nstore_memtable_bytes:%llu\r\nstore_memtable_rows:%llu\r\n"
        "store_cache_bytes:%llu\r\nstore_cache_hits:%llu\r\nstore_cache_misses:%llu\r\n"
        "store_cache_hit_ratio:%.3f\r\nstore_merges:%llu\r\nstore_merge_last_ms:%llu\r\n"
        "store_merge_rows:%llu\r\nstore_merge_errors:%llu\r\nstore_fsync_p99_us:%llu\r\n"
        "store_delayed_us:%llu\r\nstorage_engine:%s\r\n",
        stats.writable ? "ok" : "err", modes[server->config->appendfsync], ULL(stats.bytes_on_disk),
        ULL(stats.gets), ULL(stats.puts), ULL(stats.commits), ULL(stats.commit_errors),
        ULL(stats.corrupt_rows), ULL(stats.journal_bytes), ULL(stats.memtable_bytes),
        ULL(stats.memtable_rows), ULL(stats.cache_bytes), ULL(stats.cache_hits),
        ULL(stats.cache_misses), asked == 0 ? 0.0 : (double)stats.cache_hits / (double)asked,
        ULL(stats.merges), ULL(stats.merge_last_ms), ULL(stats.merge_rows), ULL(stats.merge_errors),
        ULL(stats.fsync_p99_us), ULL(stats.delayed_us),
        store_engine_name(store_engine_of(driver_store(server->driver))));
}

/* The change per second over the samples that are kept. */
static void rates(const struct clients *clients, double *commands, double *input, double *output) {
    *commands = *input = *output = 0;
    size_t kept = clients->rate_count < RATE_SAMPLES ? clients->rate_count : RATE_SAMPLES;
    if (kept < 2) {
        return;
    }
    const struct rate_sample *newest = &clients->rates[(clients->rate_count - 1) % RATE_SAMPLES];
    const struct rate_sample *oldest = &clients->rates[(clients->rate_count - kept) % RATE_SAMPLES];
    double seconds = (double)(newest->mono_us - oldest->mono_us) / 1e6;
    if (seconds > 0) {
        *commands = (double)(newest->commands - oldest->commands) / seconds;
        *input = (double)(newest->input_bytes - oldest->input_bytes) / seconds / 1024;
        *output = (double)(newest->output_bytes - oldest->output_bytes) / seconds / 1024;
    }
}

static enum rd_err info_denials(const struct server *server, struct buf *out) {
    const uint64_t *totals = server->clients->access->denials.totals;
    return buf_printf(out,
                      "acl_access_denied_auth:%llu\r\nacl_access_denied_cmd:%llu\r\n"
                      "acl_access_denied_key:%llu\r\nacl_access_denied_channel:%llu\r\n",
                      ULL(totals[ACL_DENIED_AUTH]), ULL(totals[ACL_DENIED_COMMAND]),
                      ULL(totals[ACL_DENIED_KEY]), ULL(totals[ACL_DENIED_CHANNEL]));
}

static enum rd_err info_stats(struct server *server, struct buf *out) {
    const struct server_counters *c = &server->counters;
    const struct channels *channels = &server->clients->listening.channels;
    const struct tracking_counts tracked = tracking_count(server->clients);
    double commands, input, output;
    struct node_stats node;
    struct driver_stats driver = {0};
    driver_stats(server->driver, &driver);
    rates(server->clients, &commands, &input, &output);
    node_stats(driver_node(server->driver), &node);
    enum rd_err err = buf_printf(
        out,
        "total_connections_received:%llu\r\ntotal_commands_processed:%llu\r\ninstantaneous_ops_per_"
        "sec:%.0f\r\n"
        "total_net_input_bytes:%llu\r\ntotal_net_output_bytes:%llu\r\ninstantaneous_input_kbps:%."
        "2f\r\n"
        "instantaneous_output_kbps:%.2f\r\nrejected_connections:%llu\r\nexpired_keys:%"
        "llu\r\nevicted_"
        "keys:0\r\n"
        "keyspace_hits:%llu\r\nkeyspace_misses:%llu\r\npubsub_channels:%zu\r\npubsub_patterns:%"
        "zu\r\n"
        "pubsubshard_channels:%zu\r\n"
        "total_error_replies:%llu\r\nclient_query_buffer_limit_disconnections:%llu\r\n"
        "client_output_buffer_limit_disconnections:%llu\r\nlatest_fork_usec:0\r\ntotal_forks:0\r\n"
        "sync_full:0\r\nsync_partial_ok:0\r\nsync_partial_err:0\r\nmigrate_cached_sockets:0\r\n"
        "slave_expires_tracked_keys:0\r\nexpired_stale_perc:0.00\r\n"
        "expired_time_cap_reached_count:0\r\nevicted_clients:%llu\r\ntracking_total_keys:%zu\r\n"
        "tracking_total_items:%zu\r\ntracking_total_prefixes:%zu\r\n"
        "unexpected_error_replies:0\r\ntotal_net_repl_input_bytes:%llu\r\n"
        "total_net_repl_output_bytes:%llu\r\n",
        ULL(c->connections_received), ULL(c->commands_processed), commands, ULL(c->input_bytes),
        ULL(c->output_bytes), input, output, ULL(c->connections_rejected), ULL(node.expired_reaped),
        ULL(c->keyspace_hits), ULL(c->keyspace_misses), channels_count(channels, CHANNEL_PLAIN),
        channels_count(channels, CHANNEL_PATTERN), channels_count(channels, CHANNEL_SHARD),
        ULL(c->errors_replied), ULL(c->query_limit_disconnects), ULL(c->output_limit_disconnects),
        ULL(server->clients->evicted_count), tracked.keys, tracked.items, tracked.prefixes,
        ULL(driver.bytes_in), ULL(driver.bytes_out));
    return err != RD_OK ? err : info_denials(server, out);
}

/* What members that are away have missed is kept for them as hints: that is the backlog. */
static enum rd_err info_replication(struct server *server, struct buf *out) {
    struct node_stats node;
    node_stats(driver_node(server->driver), &node);
    return buf_printf(out,
                      "role:master\r\nconnected_slaves:0\r\nmaster_failover_state:no-"
                      "failover\r\nmaster_replid:%s\r\nmaster_replid2:%040d\r\n"
                      "master_repl_offset:0\r\nsecond_repl_offset:-1\r\nrepl_backlog_active:%d\r\n"
                      "repl_backlog_size:%llu\r\nrepl_backlog_first_byte_offset:0\r\n"
                      "repl_backlog_histlen:%llu\r\n",
                      server->run_id, 0, node.hints_pending > 0,
                      ULL(server->config->max_hint_bytes), ULL(node.hint_bytes));
}

static enum rd_err put_cpu(int who, const char *of, struct buf *out) {
    struct rusage used = {0};
    if (getrusage(who, &used) != 0) {
        return RD_OK;
    }
    return buf_printf(out, "used_cpu_sys%s:%ld.%06ld\r\nused_cpu_user%s:%ld.%06ld\r\n", of,
                      (long)used.ru_stime.tv_sec, (long)used.ru_stime.tv_usec, of,
                      (long)used.ru_utime.tv_sec, (long)used.ru_utime.tv_usec);
}

static enum rd_err info_cpu(struct server *server, struct buf *out) {
    (void)server;
    enum rd_err err = put_cpu(RUSAGE_SELF, "", out);
    err = err != RD_OK ? err : put_cpu(RUSAGE_CHILDREN, "_children", out);
    return err != RD_OK ? err : put_cpu(RUSAGE_THREAD, "_main_thread", out);
}

static enum rd_err info_commandstats(struct server *server, struct buf *out) {
    const struct command_table *commands = server->clients->commands;
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < command_total(commands) && err == RD_OK; i++) {
        const struct command_stats *stats = &server->clients->command_stats[i];
        if (stats->calls > 0 || stats->rejected > 0) {
            err = buf_printf(out,
                             "cmdstat_%s:calls=%llu,usec=%llu,usec_per_call=%.2f,rejected_calls=%"
                             "llu,failed_calls=%llu\r\n",
                             command_by_ordinal(commands, i)->name, ULL(stats->calls),
                             ULL(stats->usec),
                             stats->calls > 0 ? (double)stats->usec / (double)stats->calls : 0.0,
                             ULL(stats->rejected), ULL(stats->failed));
        }
    }
    return err;
}

static enum rd_err info_latencystats(struct server *server, struct buf *out) {
    const struct vitals *vitals = server->vitals;
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < vitals->command_count && err == RD_OK; i++) {
        const struct histogram *times = vitals->commands[i];
        if (times != NULL) {
            err = buf_printf(out, "latency_percentiles_usec_%s:p50=%.3f,p99=%.3f,p99.9=%.3f\r\n",
                             command_by_ordinal(server->clients->commands, i)->name,
                             histogram_percentile(times, 0.5), histogram_percentile(times, 0.99),
                             histogram_percentile(times, 0.999));
        }
    }
    return err;
}

static enum rd_err info_errorstats(struct server *server, struct buf *out) {
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < server->clients->error_count && err == RD_OK; i++) {
        const struct error_stats *stats = &server->clients->errors[i];
        err = buf_printf(out, "errorstat_%s:count=%llu\r\n", stats->code, ULL(stats->count));
    }
    return err;
}

static enum rd_err info_cluster(struct server *server, struct buf *out) {
    return buf_printf(out, "cluster_enabled:%d\r\n",
                      server->config->partitioner == PARTITIONER_CRC16);
}

/* Of the keys that expire only the number of all that this node has is known; of some of them as
 * many expire as of all. */
static enum rd_err put_database(struct server *server, uint32_t number, uint64_t keys,
                                struct buf *out) {
    struct node_stats node;
    struct store_stats store = {0};
    node_stats(driver_node(server->driver), &node);
    store_stats(driver_store(server->driver), &store);
    uint64_t all = store.live_keys > 0 ? store.live_keys : 1;
    uint64_t expires = keys >= all
                           ? node.expiring
                           : (uint64_t)((double)node.expiring * (double)keys / (double)all + 0.5);
    return keys == 0
               ? RD_OK
               : buf_printf(out, "db%u:keys=%llu,expires=%llu,avg_ttl=%llu\r\n", number, ULL(keys),
                            ULL(expires < keys ? expires : keys), ULL(node.expiring_ms));
}

/* `keys`: of database 0. */
static enum rd_err put_keyspace(struct server *server, uint64_t keys, struct buf *out) {
    struct store *store = driver_store(server->driver);
    enum rd_err err = put_database(server, 0, keys, out);
    bool more = store_above_count(store, 0, SLOT_COUNT - 1) > 0;
    for (uint32_t i = 1; i < DATABASE_SCRIPTS && more && err == RD_OK; i++) {
        uint16_t slot = database_slot(i);
        uint64_t count = store_above_count(store, slot, slot);
        err = count == 0 ? RD_OK : put_database(server, i, count, out);
    }
    return err;
}

/* How wrong this machine's clock is, and each clock of a member that is up and a second or more
 * off. What the clock of an offline member shows is not known. */
static enum rd_err put_clocks(struct server *server, struct buf *out) {
    const struct node *node = driver_node(server->driver);
    struct instant now = driver_now(server->driver);
    int64_t own_ms = 0;
    size_t wrong = 0;
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < node_member_count(node) && err == RD_OK; i++) {
        struct member_view member;
        char id[NODE_ID_HEX + 1];
        int64_t ahead_ms;
        node_member(node, i, now, &member);
        if (member.state == MEMBER_DOWN || member.status == MEMBER_REMOVED ||
            !node_clock_ahead(node, i, now, &ahead_ms)) {
            continue;
        }
        own_ms = member.self ? ahead_ms : own_ms;
        if (ahead_ms < CLOCK_WRONG_MS && ahead_ms > -CLOCK_WRONG_MS) {
            continue;
        }
        text_hex(member.id.bytes, NODE_ID_BYTES, id);
        err = buf_printf(out, "clock_wrong%zu:node=%s,address=%s:%u,ahead_ms=%lld\r\n", wrong, id,
                         member.address.host, (unsigned)member.address.port, (long long)ahead_ms);
        wrong++;
    }
    return err != RD_OK ? err
                        : buf_printf(out,
                                     "clocks_wrong:%zu\r\nclock_ahead_ms:%lld\r\n"
                                     "clock_waits_ms:%llu\r\n",
                                     wrong, (long long)own_ms, ULL(node_clock_waits_ms(node, now)));
}

static enum rd_err info_dynamo(struct server *server, struct buf *out) {
    struct node *node = driver_node(server->driver);
    struct node_stats s = {0};
    node_stats(node, &s);
    struct driver_stats driver = {0};
    driver_stats(server->driver, &driver);
    struct node_id self = node_self(node);
    char id[NODE_ID_HEX + 1];
    text_hex(self.bytes, sizeof(self.bytes), id);
    uint32_t n = 0, r = 0, w = 0;
    node_quorum(node, &n, &r, &w);
    enum rd_err err = buf_printf(
        out,
        "node_id:%s\r\ncluster_name:%s\r\ncluster_id:%s\r\ncluster_open:%d\r\ncluster_"
        "born:%d\r\ncluster_level:%d\r\ncluster_level_possible:%d\r\nmembers:%u\r\nmembers_up:%"
        "u\r\nmembers_joining:%u\r\n"
        "replication_factor:%u\r\nread_quorum:%u\r\nwrite_quorum:%u\r\npartitions:%"
        "u\r\npartitions_owned:%llu\r\n"
        "hints_pending:%llu\r\nhints_delivered:%llu\r\nhint_bytes:%llu\r\nhints_kept:%llu\r\n"
        "hints_dropped:%llu\r\nhints_refused:%llu\r\nsloppy_acknowledgements:%llu\r\n"
        "read_repairs:%llu\r\nantientropy_exchanges:%llu\r\n"
        "antientropy_keys_repaired:%llu\r\nantientropy_bytes:%llu\r\nleaves_mended:%llu"
        "\r\ntombstones:%llu\r\ntombstones_reaped:%llu\r\nvectors_pruned:%llu"
        "\r\ntransfers_pending:%u\r\ntransfers_given:%llu\r\n",
        id, server->config->cluster_name, s.cluster_id, s.open, s.born, (int)node_level(node),
        (int)node_level_possible(node), s.members, s.members_up, s.members_joining, n, r, w,
        node_partitions(node), ULL(s.partitions_owned), ULL(s.hints_pending),
        ULL(s.hints_delivered), ULL(s.hint_bytes), ULL(s.hints_kept), ULL(s.hints_dropped),
        ULL(s.hints_refused), ULL(s.stand_ins), ULL(s.read_repairs), ULL(s.antientropy_exchanges),
        ULL(s.antientropy_keys_repaired), ULL(s.antientropy_bytes), ULL(s.leaves_mended),
        ULL(s.tombstones), ULL(s.tombstones_reaped), ULL(s.vectors_pruned), s.transfers_pending,
        ULL(s.transfers_given));
    if (err != RD_OK) {
        return err;
    }
    err = buf_printf(
        out,
        "sibling_reads:%llu\r\nquorum_failures_read:%llu\r\nquorum_failures_write:%llu\r\nrequests_"
        "forwarded:%llu\r\n"
        "node_requests_in_flight:%llu\r\nkeys_in_flight:%llu\r\nsecond_rounds:%llu\r\nlate_answers:"
        "%llu\r\n"
        "fresh_incarnations:%llu\r\ndot_clashes:%llu\r\nstore_errors:%llu\r\ncorrupt_rows:%"
        "llu\r\nlinks:%llu\r\n"
        "links_refused:%llu\r\nlinks_dropped:%llu\r\nframes_refused:%llu\r\nframes_in:%"
        "llu\r\nframes_out:%llu\r\n"
        "peer_bytes_in:%llu\r\npeer_bytes_out:%llu\r\nturns:%llu\r\n",
        ULL(s.sibling_reads), ULL(s.quorum_failures_read), ULL(s.quorum_failures_write),
        ULL(s.requests_forwarded), ULL(s.requests_in_flight), ULL(s.keys_in_flight),
        ULL(s.second_rounds), ULL(s.late_answers), ULL(s.fresh_incarnations), ULL(s.dot_clashes),
        ULL(s.store_errors), ULL(s.corrupt_rows), ULL(driver.links), ULL(s.links_refused),
        ULL(driver.links_dropped), ULL(s.frames_refused), ULL(driver.frames_in),
        ULL(driver.frames_out), ULL(driver.bytes_in), ULL(driver.bytes_out), ULL(driver.turns));
    return err != RD_OK ? err : put_clocks(server, out);
}

static const struct {
    const char *name;
    section_fn *write;
    bool by_default;
} sections[] = {
    {"Server", info_server, true},
    {"Clients", info_clients, true},
    {"Memory", info_memory, true},
    {"Persistence", info_persistence, true},
    {"Stats", info_stats, true},
    {"Replication", info_replication, true},
    {"CPU", info_cpu, true},
    {"Commandstats", info_commandstats, false},
    {"Errorstats", info_errorstats, true},
    {"Latencystats", info_latencystats, false},
    {"Cluster", info_cluster, true},
    {"Keyspace", NULL, true}, /* put_keyspace: it depends on who asks */
    {"Dynamo", info_dynamo, true},
};

static bool is_word(const struct resp_slice *name, const char *word) {
    return name->len == strlen(word) && strncasecmp((const char *)name->data, word, name->len) == 0;
}

static bool is_wanted(const char *section, bool by_default, const struct resp_slice *names,
                      size_t count) {
    if (count == 0) {
        return by_default;
    }
    for (size_t i = 0; i < count; i++) {
        if (is_word(&names[i], section) || is_word(&names[i], "all") ||
            is_word(&names[i], "everything") || (by_default && is_word(&names[i], "default"))) {
            return true;
        }
    }
    return false;
}

enum rd_err info_write(struct server *server, const struct resp_slice *names, size_t count,
                       uint64_t keys, struct buf *out) {
    enum rd_err err = RD_OK;
    bool first = true;
    for (size_t i = 0; i < sizeof(sections) / sizeof(sections[0]) && err == RD_OK; i++) {
        if (!is_wanted(sections[i].name, sections[i].by_default, names, count)) {
            continue;
        }
        err = buf_printf(out, "%s# %s\r\n", first ? "" : "\r\n", sections[i].name);
        if (err == RD_OK) {
            err = sections[i].write == NULL ? put_keyspace(server, keys, out)
                                            : sections[i].write(server, out);
        }
        first = false;
    }
    return err;
}
