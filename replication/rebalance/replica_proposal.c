/* Which changes of replica counts are allowed. See replica_proposal.h. */
#include "replication/rebalance/replica_proposal.h"

#include <stdarg.h>
#include <stdio.h>
#include <strings.h>

#include "base/text.h"
#include "replication/rebalance/outlook.h"

__attribute__((format(printf, 2, 3))) static enum rd_err refuse_with(char why[BIRTH_WHY_BYTES],
                                                                     const char *format, ...) {
    va_list args;
    va_start(args, format);
    (void)vsnprintf(why, BIRTH_WHY_BYTES, format, args);
    va_end(args);
    return RD_EREFUSED;
}

void replica_proposal_current(const struct coordinator *co, struct replica_table *out) {
    const struct placement *placement = co->placement;
    uint16_t wanted[PREFLIST_MAX_N];
    *out = co->birth->certificate.layout.record.new_table;
    if (out->count == 0 && placement->regions == NULL) {
        out->rows[out->count++].replicas = (uint8_t)co->core->conf.n;
    } else if (out->count == 0) {
        for (size_t i = placement_wanted(placement, 0, wanted); i > 0; i--) {
            replica_table_add(out, resp_slice_text(placement->regions[wanted[i - 1]].name));
        }
    }
}

/* All members must know of regions before a far one has a replica, or they would fold counters
 * without asking it. So this is a change of its own. */
static enum rd_err name_first_region(const struct placement *placement,
                                     struct replica_record *record, char why[BIRTH_WHY_BYTES]) {
    const char *name = record->new_table.rows[0].region;
    size_t count = 0;
    const struct ring_member *members = ring_members(placement_assignment(placement)->ring, &count);
    if (strcasecmp(name, "plan") == 0 && strchr(members[0].zone, '/') == NULL) {
        return refuse_with(
            why,
            "that would name the region '%s'. To preview a change, send DYNCLUSTER PLAN REPLICAS",
            name);
    }
    if (record->new_table.count > 1) {
        return refuse_with(why,
                           "first name the region of the present nodes, with DYNCLUSTER REPLICAS "
                           "NAME %u. Then add the nodes of the others",
                           record->old_n);
    }
    for (size_t i = 0; i < count; i++) {
        if (region_compare(members[i].zone, "", name) != 0) {
            return refuse_with(why,
                               "a node has 'zone %s', which names another region. Use that name, "
                               "or have the node leave and join with a zone without a slash",
                               members[i].zone);
        }
    }
    memcpy(record->first_region, name, RING_ZONE_BYTES);
    memcpy(record->old_table.rows[0].region, name, RING_ZONE_BYTES);
    return RD_OK;
}

static unsigned count_nodes(const struct placement *placement, const char *region) {
    unsigned nodes = 0;
    for (size_t i = 0; i < placement->present; i++) {
        nodes += placement->regions == NULL ||
                 strcmp(placement->regions[placement->to_member[i]].name, region) == 0;
    }
    return nodes;
}

static enum rd_err check_nodes(const struct placement *placement, const struct replica_table *table,
                               char why[BIRTH_WHY_BYTES]) {
    for (const struct replica_table_row *row = table->rows; row < table->rows + table->count;
         row++) {
        const unsigned nodes = count_nodes(placement, row->region);
        if (nodes < row->replicas) {
            return refuse_with(
                why,
                "each replica needs a node, and %s%s has %u: add nodes first, or give it fewer",
                row->region[0] != '\0' ? "region " : "the cluster", row->region, nodes);
        }
    }
    return RD_OK;
}

/* A region that has no node left does not count. */
static bool has_more_somewhere(const struct placement *placement, const struct replica_table *table,
                               const struct replica_table *other) {
    for (size_t i = 0; i < table->count; i++) {
        const struct replica_table_row *row = &table->rows[i];
        if (row->replicas > replica_table_get(other, resp_slice_text(row->region)) &&
            count_nodes(placement, row->region) > 0) {
            return true;
        }
    }
    return false;
}

/* A region with fewer nodes than replicas has no places for the others. */
static bool ends_places(const struct placement *placement, const struct replica_record *record) {
    for (size_t i = 0; i < record->old_table.count; i++) {
        const struct replica_table_row *row = &record->old_table.rows[i];
        if (least(row->replicas, count_nodes(placement, row->region)) >
            replica_table_get(&record->new_table, resp_slice_text(row->region))) {
            return true;
        }
    }
    return false;
}

static enum rd_err check_tables(const struct coordinator *co, struct replica_record *record,
                                char why[BIRTH_WHY_BYTES]) {
    const bool names_regions = replica_table_has_regions(&record->new_table);
    char text[REPLICA_TABLE_TEXT_BYTES];
    enum rd_err err = RD_OK;
    if (co->core->conf.group != 0) {
        return refuse_with(why, "a cluster with replica groups cannot change its replicas");
    }
    if (co->core->conf.has_regions && !names_regions) {
        return refuse_with(why, "this cluster has regions: give the replicas of each, now %s",
                           replica_table_show(&record->old_table, text));
    }
    if (!co->core->conf.has_regions && names_regions) {
        err = name_first_region(co->placement, record, why);
    }
    err = err != RD_OK ? err : check_nodes(co->placement, &record->new_table, why);
    /* Places would end before others are made, and leave fewer copies than either table has. */
    if (err == RD_OK && has_more_somewhere(co->placement, &record->new_table, &record->old_table) &&
        ends_places(co->placement, record)) {
        return refuse_with(why,
                           "add replicas first, and take others away with a second command. Name "
                           "all regions that keep theirs, now %s",
                           replica_table_show(&record->old_table, text));
    }
    return err;
}

/* Rule 5 of replica_change.h. `record` is the open one, with the tables of the new change. */
static enum rd_err turn_round(const struct coordinator *co, struct replica_record *record,
                              char why[BIRTH_WHY_BYTES]) {
    const struct replica_record *last = &co->birth->certificate.layout.record;
    char text[REPLICA_TABLE_TEXT_BYTES];
    if (!has_more_somewhere(co->placement, &last->new_table, &last->old_table) ||
        last->old_n > replica_table_sum(&last->new_table)) {
        return refuse_with(why, "the last change of replicas has not ended: see INFO dynamo");
    }
    if (memcmp(&record->new_table, &last->old_table, sizeof last->old_table) != 0) {
        return refuse_with(why,
                           "the last change of replicas has not ended: see INFO dynamo, or undo it "
                           "with DYNCLUSTER REPLICAS %s",
                           replica_table_show(&last->old_table, text));
    }
    record->version++;
    record->step = REPLICAS_MOVING;
    record->old_n = co->core->conf.n;
    return check_nodes(co->placement, &record->new_table, why);
}

enum rd_err replica_proposal_make(const struct coordinator *co, struct resp_slice text,
                                  struct replica_record *out, char why[BIRTH_WHY_BYTES]) {
    const struct replica_record *last = &co->birth->certificate.layout.record;
    const struct node_conf *conf = &co->core->conf;
    *out = *last;
    const char *wrong = replica_table_parse(text, &out->new_table);
    if (wrong != NULL) {
        return refuse_with(why, "%s", wrong);
    }
    if (co->birth->state != BIRTH_BORN || !placement_is_known(co->placement)) {
        return refuse_with(why, "the cluster has not been founded yet: write a key first");
    }
    replica_proposal_current(co, &out->old_table);
    /* Regions that share replication-factor by their zones get fixed counts, even the same ones. */
    if (memcmp(&out->old_table, &out->new_table, sizeof out->new_table) == 0 &&
        (last->version != 0 || !conf->has_regions)) {
        return RD_OK;
    }
    if (replica_record_is_open(last)) {
        return turn_round(co, out, why);
    }
    out->version++;
    out->step = REPLICAS_ANNOUNCED;
    out->founded_n = last->version != 0 ? last->founded_n : conf->n;
    out->old_n = conf->n;
    return check_tables(co, out, why);
}

/* Then no place can move, since only another change gives the other regions any. */
static bool do_all_holders_leave(const struct coordinator *co) {
    const struct placement *placement = co->placement;
    bool all = placement->regions != NULL;
    for (size_t i = 0; i < placement->count; i++) {
        const uint16_t member = placement->to_member[i];
        all &= placement_homes_of(placement, member) == 0 ||
               layout_status(&co->birth->certificate.layout, &co->members->items[member].id) ==
                   LAYOUT_LEAVING;
    }
    return all;
}

enum rd_err replica_proposal_check_members(const struct coordinator *co,
                                           char why[BIRTH_WHY_BYTES]) {
    const struct placement *placement = co->placement;
    bool is_changing = !placement_is_settled(placement);
    char hex[NODE_ID_HEX + 1];
    for (size_t i = 0; i < placement->present; i++) {
        const struct member *member = &co->members->items[placement->to_member[i]];
        if (!coordinator_healthy(co, placement->to_member[i])) {
            text_hex(member->id.bytes, NODE_ID_BYTES, hex);
            (void)refuse_with(
                why, "all members must be online, and node %.8s is not; nothing has changed", hex);
            return RD_ENOQUORUM;
        }
        is_changing |= member_is_filling(member) ||
                       layout_status(&co->birth->certificate.layout, &member->id) == LAYOUT_LEAVING;
    }
    return is_changing && !do_all_holders_leave(co)
               ? refuse_with(why, "partitions are moving, or a node is leaving or being "
                                  "rebuilt: wait until that has ended")
               : RD_OK;
}

/* ---- the members' limits --------------------------------------------------------------------- */

struct member_limits replica_proposal_own_limits(const struct core *core) {
    const struct node_conf *conf = &core->conf;
    struct member_limits own = {conf->r, conf->w, conf->set_r, conf->set_w, 0, UINT64_MAX};
    if (core->view.measure_disk != NULL) {
        core->view.measure_disk(core->view.arg, &own.row_bytes, &own.available_bytes);
    }
    const uint64_t limit_bytes = memory_limit_total(&core->limit);
    if (limit_bytes != 0 && limit_bytes <= own.available_bytes) {
        own.available_bytes = UINT64_MAX; /* maxmemory keeps it from filling the disk */
    }
    return own;
}

/* The replicas that a request of `member` counts when the cluster has `table`. */
static uint32_t count_near(const struct placement *placement, const struct replica_table *table,
                           uint16_t member) {
    const struct replica_record done = {.step = REPLICAS_DONE, .new_table = *table};
    return replica_record_most_near(
        &done, resp_slice_text(placement->regions != NULL ? placement->regions[member].name : ""));
}

static uint64_t quorum_among(uint32_t replicas, uint64_t configured) {
    return configured != 0 ? least(configured, replicas) : (replicas / 2) + 1;
}

/* Reads at one member that meet the writes at another must go on doing so. */
static enum rd_err check_overlap(const struct coordinator *co, const struct replica_record *record,
                                 const struct member_limits *limits, uint16_t reader,
                                 char why[BIRTH_WHY_BYTES]) {
    const struct placement *placement = co->placement;
    const uint32_t before = count_near(placement, &record->old_table, reader);
    const uint32_t after = count_near(placement, &record->new_table, reader);
    const uint64_t r = quorum_among(after, limits[reader].set_r);
    char hex[NODE_ID_HEX + 1];
    for (size_t i = 0; i < placement->present; i++) {
        const uint16_t writer = placement->to_member[i];
        const uint64_t w = quorum_among(after, limits[writer].set_w);
        if (placement_same_region(placement, reader, writer) &&
            limits[reader].r + limits[writer].w > before && r + w <= after) {
            text_hex(co->members->items[r <= w ? reader : writer].id.bytes, NODE_ID_BYTES, hex);
            return refuse_with(why,
                               "node %.8s has '%s-quorum %u', so reads of %u replicas would miss "
                               "writes. First set read-quorum and write-quorum to 0 (automatic) on "
                               "all nodes, with CONFIG SET and in their files",
                               hex, r <= w ? "read" : "write", (unsigned)least(r, w), after);
        }
    }
    return RD_OK;
}

/* Takes each partition for as large as those of its giver are on average. */
static uint64_t estimate_gain_bytes(const struct coordinator *co, const struct outlook *outlook,
                                    const struct member_limits *limits, size_t taker) {
    uint64_t bytes = 0;
    for (const struct outlook_move *move = outlook->moves;
         move < outlook->moves + outlook->move_count; move++) {
        if (move->to != taker || move->from == OUTLOOK_NOBODY) {
            continue;
        }
        const struct outlook_node *giver = &outlook->nodes[move->from];
        const uint16_t member = members_find(co->members, &giver->id);
        if (member != MEMBER_NONE) {
            bytes += limits[member].row_bytes / most(giver->before, 1) * move->partitions;
        }
    }
    return bytes;
}

static enum rd_err check_disks(const struct coordinator *co, const struct replica_record *record,
                               const struct member_limits *limits, char why[BIRTH_WHY_BYTES]) {
    const struct assignment_rule rule = placement_rule_of(record, &record->new_table);
    const struct outlook_change change = {.kind = OUTLOOK_REPLICAS, .rule = &rule};
    struct outlook outlook;
    char hex[NODE_ID_HEX + 1];
    enum rd_err err = outlook_make(co->core, co->placement, co->members, &change, &outlook);
    (void)snprintf(why, BIRTH_WHY_BYTES, "%s", rd_err_text(err));
    for (size_t i = 0; err == RD_OK && i < outlook.node_count; i++) {
        const struct outlook_node *node = &outlook.nodes[i];
        const uint16_t member = members_find(co->members, &node->id);
        const uint64_t bytes = estimate_gain_bytes(co, &outlook, limits, i);
        if (member != MEMBER_NONE && node->after > node->before &&
            bytes > limits[member].available_bytes) {
            text_hex(node->id.bytes, NODE_ID_BYTES, hex);
            err = refuse_with(why,
                              "node %.8s would get about %llu MB, and its disk has room for %llu "
                              "MB: enlarge it, or add nodes first",
                              hex, (unsigned long long)(bytes >> 20) + 1,
                              (unsigned long long)(limits[member].available_bytes >> 20));
        }
    }
    outlook_free(&outlook);
    return err;
}

enum rd_err replica_proposal_check_limits(const struct coordinator *co,
                                          const struct replica_record *record,
                                          const struct member_limits *limits,
                                          char why[BIRTH_WHY_BYTES]) {
    enum rd_err err = RD_OK;
    for (size_t i = 0; err == RD_OK && i < co->placement->present; i++) {
        err = check_overlap(co, record, limits, co->placement->to_member[i], why);
    }
    return err != RD_OK ? err : check_disks(co, record, limits, why);
}
