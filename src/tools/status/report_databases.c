/* Joins and prints the members' lists of databases. See report_databases.h. */
#include "tools/status/report_databases.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/show.h"
#include "health/rehearsals.h"
#include "replication/values/ring/database_name.h"
#include "resp/info_text.h"

#define LINE_BYTES 1024
#define CELL_BYTES 48
#define SHORT_ID_HEX 12
#define ROW "%-20s  %-7s  %10s  %9s  %-*s "
#define BEHIND_SHARE 0.99 /* a replica with fewer of the keys is shown with its count */

/* What one member says of one database. */
struct line {
    char text[LINE_BYTES]; /* empty: it does not list it */
    int64_t keys, bytes;   /* -1: it has not answered, or runs an older release */
    int64_t spread_keys, spread_bytes;
};

struct database {
    uint32_t number;
    const char *kind;
    bool is_sharded;
    struct line listed;                 /* of the first member that lists it */
    int64_t keys, bytes;                /* of one copy; -1: not known */
    int64_t spread_keys;                /* of `keys` */
    const struct report_member *leader; /* NULL: there is none now */
    int64_t used_bytes;  /* on the fullest node, as a limit counts them; -1: not known */
    int64_t limit_bytes; /* 0: it has none of its own */
    char policy[CELL_BYTES];
};

static const char *list_of(const struct report_member *member) {
    return buf_len(&member->databases) > 0 ? (const char *)buf_data(&member->databases) : "";
}

static int64_t figure(const char *line, const char *label) {
    const char *at = strstr(line, label);
    const long long value = at != NULL ? strtoll(at + strlen(label), NULL, 10) : 0;
    return value > 0 && value < INT64_MAX / 2 ? value : 0;
}

static struct line read_line(const struct report_member *member, uint32_t number) {
    struct line line = {.keys = -1, .bytes = -1};
    for (int is_sharded = 0; is_sharded <= (number == 0) && line.text[0] == '\0'; is_sharded++) {
        char name[CELL_BYTES];
        (void)snprintf(name, sizeof name, "dbstat_%s", database_word(number, is_sharded).text);
        const struct resp_slice value = info_text_value(list_of(member), name);
        if (value.data != NULL) {
            show_plainly(line.text, sizeof line.text, value.data, value.len);
        }
    }
    if (buf_len(&member->databases) > 0) {
        line.keys = figure(line.text, ",keys=");
        line.bytes = figure(line.text, ",bytes=");
        line.spread_keys = figure(line.text, ",spread_keys=");
        line.spread_bytes = figure(line.text, ",spread_bytes=");
    }
    return line;
}

static bool is_replica(const struct database *database, const struct report_member *member) {
    const char *ids = strstr(database->listed.text, ",replicas=");
    char id[SHORT_ID_HEX + 1];
    (void)snprintf(id, sizeof id, "%.*s", SHORT_ID_HEX, member->id);
    return database->is_sharded ? member->partitions > 0 : ids != NULL && strstr(ids, id) != NULL;
}

/* Adds the keys that lie on all members. Those that have answered stand for the others, by their
 * share of the partitions. */
static void add_up_shards(const struct cluster_report *report, struct database *database) {
    const double all = (double)report->members[0].figures[FIGURE_PARTITIONS];
    double keys = 0;
    double bytes = 0;
    double partitions = 0;
    for (size_t i = 0; i < report->count; i++) {
        const struct line line = read_line(&report->members[i], database->number);
        if (line.keys >= 0 && report->members[i].partitions > 0) {
            keys += (double)(database->is_sharded ? line.keys : line.spread_keys);
            bytes += (double)(database->is_sharded ? line.bytes : line.spread_bytes);
            partitions += (double)report->members[i].partitions;
        }
    }
    if (partitions == 0 || all <= 0) {
        return;
    }
    const int64_t all_keys = (int64_t)(keys * all / partitions + 0.5);
    const int64_t all_bytes = (int64_t)(bytes * all / partitions);
    if (database->is_sharded) {
        database->keys = all_keys;
        database->bytes = all_bytes;
    } else if (database->keys >= 0) {
        database->spread_keys = all_keys;
        database->keys += all_keys;
        database->bytes += all_bytes;
    }
}

/* The leader's copy counts, and without one the fullest. */
static void choose_copy(const struct cluster_report *report, struct database *database) {
    for (size_t i = 0; i < report->count && database->leader == NULL; i++) {
        const struct report_member *member = &report->members[i];
        const struct line line = read_line(member, database->number);
        database->leader = figure(line.text, ",leader=") == 1 ? member : NULL;
        if (database->leader != NULL ||
            (line.keys > database->keys && (line.keys > 0 || is_replica(database, member)))) {
            database->keys = line.keys;
            database->bytes = line.bytes;
        }
    }
}

/* The size is known if all members that hold the database have counted it. */
static void find_fullest(const struct cluster_report *report, struct database *database) {
    const char *policy = strstr(database->listed.text, ",policy=");
    policy = policy != NULL ? policy + strlen(",policy=") : "";
    (void)snprintf(database->policy, CELL_BYTES, "%.*s", (int)strcspn(policy, ","), policy);
    database->limit_bytes = figure(database->listed.text, ",maxmemory=");
    database->used_bytes = 0;
    for (size_t i = 0; i < report->count && database->used_bytes >= 0; i++) {
        const struct line line = read_line(&report->members[i], database->number);
        const int64_t used = figure(line.text, ",used=");
        if (line.text[0] != '\0' &&
            (strstr(line.text, ",used=") == NULL || strstr(line.text, ",used=-") != NULL)) {
            database->used_bytes = -1;
        } else if (used > database->used_bytes) {
            database->used_bytes = used;
        }
    }
    database->used_bytes = database->keys < 0 ? -1 : database->used_bytes;
}

/* The database in place `index`: that of standalone-port, and then the others by their numbers.
 * False: no member lists it. */
static bool find_database(const struct cluster_report *report, uint32_t index,
                          struct database *out) {
    *out = (struct database){
        .number = index == 0 ? DATABASE_STANDALONE : index - 1, .keys = -1, .bytes = -1};
    for (size_t i = 0; i < report->count && out->listed.text[0] == '\0'; i++) {
        out->listed = read_line(&report->members[i], out->number);
    }
    if (out->listed.text[0] == '\0' || index == DATABASE_STANDALONE + 1) {
        return false;
    }
    out->is_sharded = strstr(out->listed.text, "kind=sharded") != NULL;
    out->kind = strstr(out->listed.text, "kind=strict") != NULL ? "strict" : "whole";
    out->kind = out->is_sharded ? "sharded" : out->kind;
    if (!out->is_sharded) {
        choose_copy(report, out);
    }
    add_up_shards(report, out);
    find_fullest(report, out);
    return true;
}

/* ---- for people ------------------------------------------------------------------------------ */

static void write_size(int64_t bytes, char out[CELL_BYTES - 1]) {
    static const char *const units[] = {"KB", "MB", "GB", "TB"};
    double size = (double)bytes / 1024;
    size_t unit = 0;
    for (; size >= 1024 && unit + 1 < sizeof units / sizeof units[0]; unit++) {
        size /= 1024;
    }
    (void)snprintf(out, CELL_BYTES - 1, "%.1f %s", size, units[unit]);
}

static void print_replicas(const struct cluster_report *report, const struct database *database) {
    size_t count = 0;
    size_t silent = 0;
    for (size_t i = 0; i < report->count; i++) {
        const struct report_member *member = &report->members[i];
        const int64_t keys = read_line(member, database->number).keys;
        const bool is_home = is_replica(database, member);
        count += is_home;
        silent += is_home && keys < 0;
        if (database->is_sharded || (!is_home && keys <= 0)) {
            continue;
        }
        printf(" %s", member->address);
        if (!cluster_report_is_up(member)) {
            printf(" (%s)", strcmp(member->state, "up") != 0 ? member->state : member->status);
        } else if (!is_home) {
            printf(" (moving, has %" PRId64 ")", keys);
        } else if (keys >= 0 &&
                   (double)keys < BEHIND_SHARE * (double)(database->keys - database->spread_keys)) {
            printf(" (has %" PRId64 ")", keys);
        }
    }
    if (database->is_sharded) {
        printf(" spread over %zu node%s", count, count == 1 ? "" : "s");
    }
    if (database->is_sharded && silent > 0) {
        printf(" (estimated without %zu of them)", silent);
    }
    printf("\n");
}

/* True if its keys lie on all members, so that no limit counts the size of all. */
static bool is_scattered(const struct database *database) {
    return database->is_sharded || database->spread_keys > 0;
}

static void print_row(const struct cluster_report *report, const struct database *database,
                      int width) {
    char keys[CELL_BYTES] = "-";
    char size[CELL_BYTES] = "-";
    if (database->keys >= 0) {
        (void)snprintf(keys, sizeof keys, "%" PRId64, database->keys);
        const bool is_counted = !is_scattered(database) && database->used_bytes >= 0;
        size[0] = '~';
        write_size(is_counted ? database->used_bytes : database->bytes, size + !is_counted);
    }
    printf(ROW, database->is_sharded ? "0 of port" : database_name(database->number).text,
           database->kind, keys, size, width,
           database->leader != NULL ? database->leader->address : "-");
    print_replicas(report, database);
}

static bool print_limit(const struct database *database) {
    char used[CELL_BYTES] = "an unknown part";
    char limit[CELL_BYTES];
    const char *name = database->is_sharded ? "0 of port" : NULL;
    const struct database_name numbered = database_name(database->number);
    if (database->limit_bytes == 0 && !(is_scattered(database) && database->used_bytes > 0)) {
        return false;
    }
    if (database->used_bytes >= 0) {
        write_size(database->used_bytes, used);
    }
    printf("Database %s uses %s", name != NULL ? name : numbered.text, used);
    if (database->limit_bytes > 0) {
        write_size(database->limit_bytes, limit);
        printf(" of its limit of %s (%s)", limit, database->policy);
    }
    printf("%s.\n", is_scattered(database) ? " on its fullest node" : "");
    return true;
}

static void print_prefixes(const struct cluster_report *report) {
    static const char *const phrases[] = {[SPREAD_WHOLE] = "is about to be spread",
                                          [SPREAD_MOVES_OUT] = "is being spread",
                                          [SPREAD_OUT] = "is spread over all nodes",
                                          [SPREAD_MOVES_BACK] = "is being brought back"};
    struct spread_record record;
    struct rehearsal_cursor cursor = {0};
    struct rehearsal_verdict verdict;
    const char *gap = "";
    cluster_report_spread(report, &record);
    for (const struct spread_rule *rule = record.rules; rule < record.rules + record.count;
         rule++) {
        char prefix[SPREAD_TEXT_PREFIX_BYTES];
        printf("Prefix \"%s\" of database %s %s%s.\n", spread_text_prefix(rule, prefix),
               database_name(rule->database).text, phrases[rule->state],
               rule->is_held ? "; its commands are held" : "");
        gap = "\n";
    }
    while (rehearsals_next(report, &cursor, &verdict)) {
        printf("%s\n", verdict.text);
        gap = "\n";
    }
    printf("%s", gap);
}

bool report_databases_are_pending(const struct cluster_report *report, int64_t age_ms) {
    bool is_pending = false;
    for (size_t i = 0; i < report->count; i++) {
        const struct report_member *member = &report->members[i];
        if (member->error[0] != '\0') {
            return false;
        }
        is_pending |= info_text_number(list_of(member), "sizes_age_ms") > age_ms;
    }
    return is_pending;
}

void report_databases_print(const struct cluster_report *report) {
    struct database database;
    bool has_head = false;
    int width = (int)strlen("MASTER");
    for (size_t i = 0; i < report->count; i++) {
        const int len = (int)strlen(report->members[i].address);
        width = len > width ? len : width;
    }
    for (uint32_t i = 0; i <= DATABASE_SCRIPTS; i++) {
        if (!find_database(report, i, &database)) {
            continue;
        }
        if (!has_head) {
            printf(ROW " REPLICAS\n", "DATABASE", "KIND", "KEYS", "SIZE", width, "MASTER");
            has_head = true;
        }
        print_row(report, &database, width);
    }
    printf("%s", has_head ? "\n" : "");
    bool has_limits = false;
    for (uint32_t i = 0; i <= DATABASE_SCRIPTS; i++) {
        has_limits |= find_database(report, i, &database) && print_limit(&database);
    }
    printf("%s", has_limits ? "\n" : "");
    print_prefixes(report);
}

/* ---- for programs ---------------------------------------------------------------------------- */

void report_print_string(const char *before, const char *text) {
    printf("%s\"", before);
    for (; *text != 0; text++) {
        printf("%s%c", *text == '"' || *text == '\\' ? "\\" : "", *text);
    }
    printf("\"");
}

static void print_number(const char *name, int64_t number) {
    if (number < 0) {
        printf(", \"%s\": null", name);
    } else {
        printf(", \"%s\": %" PRId64, name, number);
    }
}

/* Members are named by their ids, of which only hex digits are printed: nothing needs escaping. */
static void print_id(const struct report_member *member) {
    printf("\"%.*s\"", (int)strspn(member->id, "0123456789abcdef"), member->id);
}

static void print_prefix_objects(const struct cluster_report *report, uint32_t database) {
    struct spread_record record;
    const char *separator = "";
    cluster_report_spread(report, &record);
    for (const struct spread_rule *rule = record.rules; rule < record.rules + record.count;
         rule++) {
        char prefix[SPREAD_TEXT_PREFIX_BYTES];
        if (rule->database == database) {
            printf("%s", separator);
            report_print_string("{\"prefix\": ", spread_text_prefix(rule, prefix));
            printf(", \"state\": \"%s\", \"held\": %s}", spread_text_state(rule),
                   rule->is_held ? "true" : "false");
            separator = ", ";
        }
    }
}

static void print_object(const struct cluster_report *report, const struct database *database) {
    const char *separator = "";
    printf("{\"name\": \"%s\", \"kind\": \"%s\"",
           database_word(database->number, database->is_sharded).text, database->kind);
    print_number("keys", database->keys);
    print_number("bytes", database->bytes);
    printf(", \"leader\": %s", database->leader == NULL ? "null" : "");
    if (database->leader != NULL) {
        print_id(database->leader);
    }
    printf(", \"replicas\": [");
    for (size_t i = 0; i < report->count; i++) {
        const struct report_member *member = &report->members[i];
        const struct line line = read_line(member, database->number);
        if (is_replica(database, member) || line.keys > 0) {
            printf("%s{\"id\": ", separator);
            print_id(member);
            printf(", \"home\": %s", is_replica(database, member) ? "true" : "false");
            print_number("keys", line.keys);
            print_number("bytes", line.bytes);
            printf("}");
            separator = ", ";
        }
    }
    printf("], \"spread\": [");
    print_prefix_objects(report, database->number);
    printf("]");
    print_number("used", database->used_bytes);
    print_number("maxmemory", database->limit_bytes);
    report_print_string(", \"policy\": ", database->policy);
    printf("}");
}

void report_databases_print_rehearsals(const struct cluster_report *report) {
    struct rehearsal_cursor cursor = {0};
    struct rehearsal_verdict verdict;
    for (const char *separator = "\n  "; rehearsals_next(report, &cursor, &verdict);
         separator = ",\n  ") {
        printf("%s{\"database\": \"%s\"", separator, database_word(verdict.database, false).text);
        report_print_string(", \"prefix\": ", verdict.prefix);
        print_number("commands", verdict.commands);
        print_number("conflicts", verdict.conflicts);
        print_number("split", verdict.split);
        report_print_string(", \"example\": ", verdict.example);
        report_print_string(", \"text\": ", verdict.text);
        printf("}");
    }
}

void report_databases_print_json(const struct cluster_report *report) {
    struct database database;
    const char *separator = "\n  ";
    for (uint32_t i = 0; i <= DATABASE_SCRIPTS; i++) {
        if (find_database(report, i, &database)) {
            printf("%s", separator);
            print_object(report, &database);
            separator = ",\n  ";
        }
    }
}
