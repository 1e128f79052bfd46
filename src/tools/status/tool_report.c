/* redynamo-tools status: prints a cluster_report as a table, or as JSON. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "health/diagnosis.h"
#include "replication/values/ring/database_name.h"
#include "store/common/timing.h"
#include "tools/local_node.h"
#include "tools/options.h"
#include "tools/status/cluster_report.h"
#include "tools/status/report_databases.h"
#include "tools/tool.h"

#define ANSWER_S 5 /* a node that is silent for so long is reported */
#define CELL_BYTES 48
#define SIZE_TRIES 6 /* with pauses that double, 2 s in all */
#define FIRST_PAUSE_US 30000U
#define ROW "%-*s  %-8.8s  %-7s  %-7s  %5s  %10s  %9s  %9s  %7s  %s\n"
#define REGION_ROW "%-*s  %8s  %8s  %10s  %9s\n"

/* ---- for people ------------------------------------------------------------------------------ */

/* These write a cell of the table and return it, or return "-" for a figure that is not known. */
static const char *count_cell(int64_t count, char out[CELL_BYTES]) {
    snprintf(out, CELL_BYTES, "%" PRId64, count);
    return count < 0 ? "-" : out;
}

static const char *percent_cell(int64_t part, int64_t whole, char out[CELL_BYTES]) {
    if (part < 0 || whole <= 0) {
        return "-";
    }
    snprintf(out, CELL_BYTES, "%.0f%%", 100 * (double)part / (double)whole);
    return out;
}

static const char *bytes_cell(int64_t bytes, char out[CELL_BYTES]) {
    static const char *const units[] = {"KB", "MB", "GB", "TB"};
    double size = (double)bytes / 1024;
    size_t unit = 0;
    for (; size >= 1024 && unit + 1 < sizeof units / sizeof units[0]; unit++) {
        size /= 1024;
    }
    snprintf(out, CELL_BYTES, "%.1f %s", size, units[unit]);
    return bytes < 0 ? "-" : out;
}

static void print_row(const struct report_member *member, int width, int64_t partitions) {
    const int64_t *figures = member->figures;
    const int64_t free_bytes = figures[FIGURE_DISK_FREE_BYTES];
    const int64_t total_bytes = figures[FIGURE_DISK_TOTAL_BYTES];
    const int64_t sharded = figures[FIGURE_SHARDED_KEYS], whole = figures[FIGURE_WHOLE_KEYS];
    const int64_t spread = figures[FIGURE_SPREAD_KEYS] > 0 ? figures[FIGURE_SPREAD_KEYS] : 0;
    char cells[5][CELL_BYTES];
    printf(ROW, width, member->address, member->id, member->state, member->status,
           percent_cell(member->partitions, partitions, cells[0]),
           count_cell(sharded < 0 || whole < 0 ? -1 : sharded + spread + whole, cells[4]),
           percent_cell(total_bytes - free_bytes, total_bytes, cells[1]),
           bytes_cell(free_bytes, cells[2]), count_cell(figures[FIGURE_HINTS_PENDING], cells[3]),
           member->zone[0] != 0 ? member->zone : "-");
}

static void print_transfers(const struct report_member *member) {
    const int64_t *figures = member->figures;
    char rate[CELL_BYTES];
    printf("%s has %" PRId64 " partitions to receive and %" PRId64 " to give: %" PRId64
           " of %" PRId64 " keys moved, %s/s",
           member->address, figures[FIGURE_TRANSFERS_IN], figures[FIGURE_TRANSFERS_OUT],
           figures[FIGURE_TRANSFER_KEYS_DONE], figures[FIGURE_TRANSFER_KEYS],
           bytes_cell(figures[FIGURE_TRANSFER_BYTES_PER_S], rate));
    if (figures[FIGURE_TRANSFER_ETA_S] >= 0) {
        printf(", about %" PRId64 " s left", figures[FIGURE_TRANSFER_ETA_S]);
    }
    printf(".\n");
}

/* NULL: it is doing nothing of that kind. */
static const char *recovery_text(const struct report_member *member) {
    static const char *const texts[][2] = {
        {"rebuild", "is being rebuilt"}, {"hints", "delivers hints"}, {"repair", "repairs keys"}};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        if (strcmp(member->recovery, texts[i][0]) == 0) {
            return texts[i][1];
        }
    }
    return NULL;
}

static void print_recovery(const struct report_member *member) {
    const int64_t *figures = member->figures;
    printf("%s %s: ", member->address, recovery_text(member));
    if (figures[FIGURE_RECOVERY_PERCENT] >= 0) {
        printf("%" PRId64 "%% done, ", figures[FIGURE_RECOVERY_PERCENT]);
    }
    printf("%" PRId64 " keys/s", figures[FIGURE_RECOVERY_KEYS_PER_S]);
    if (figures[FIGURE_RECOVERY_LEFT_S] >= 0) {
        printf(", about %" PRId64 " s left", figures[FIGURE_RECOVERY_LEFT_S]);
    }
    printf(".\n");
}

static void print_regions(const struct cluster_report *report) {
    int width = (int)strlen("REGION");
    for (size_t i = 0; i < report->region_count; i++) {
        const int len = (int)strlen(report->regions[i].name);
        width = len > width ? len : width;
    }
    printf("\n" REGION_ROW, width, "REGION", "NODES UP", "REPLICAS", "ROUND TRIP", "BEHIND");
    for (size_t i = 0; i < report->region_count; i++) {
        const struct report_region *region = &report->regions[i];
        char cells[4][CELL_BYTES];
        snprintf(cells[0], CELL_BYTES, "%" PRId64 " of %" PRId64, region->nodes_up, region->nodes);
        snprintf(cells[1], CELL_BYTES, "%" PRId64 " ms", region->round_trip_ms);
        snprintf(cells[2], CELL_BYTES, "%.1f s", (double)region->behind_ms / 1000);
        printf(REGION_ROW, width, region->name, cells[0], count_cell(region->replicas, cells[3]),
               i > 0 ? cells[1] : "-", cells[2]);
    }
}

static void print_reach(const struct report_backups *backups) {
    const time_t begin = (time_t)backups->begin_s;
    char covered[REPORT_AGE_BYTES];
    char keep[REPORT_AGE_BYTES];
    char text[CELL_BYTES];
    struct tm parts;
    if (gmtime_r(&begin, &parts) != NULL &&
        strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", &parts) > 0) {
        printf("The history reaches back to %s, and covers %s. Its --keep is %s.\n", text,
               cluster_report_age(backups->covered_s, covered),
               cluster_report_age(backups->keep_s, keep));
    }
}

static void print_backups(const struct cluster_report *report) {
    const struct report_backups backups = cluster_report_backups(report);
    char age[REPORT_AGE_BYTES];
    if (backups.backup_age_s < 0) {
        printf("\nLast backup: none.");
    } else if (backups.without_backup > 0) {
        printf("\nLast backup: %s ago, but none of %zu of the nodes.",
               cluster_report_age(backups.backup_age_s, age), backups.without_backup);
    } else {
        printf("\nLast backup: %s ago.", cluster_report_age(backups.backup_age_s, age));
    }
    if (backups.cut_age_s < 0) {
        printf(" No history is kept.\n");
    } else {
        printf(" Last cut of the history: %s ago.\n", cluster_report_age(backups.cut_age_s, age));
    }
    if (backups.keep_s > 0) {
        print_reach(&backups);
    }
}

static void print_findings(const struct diagnosis *diagnosis) {
    const char *heading = "\nWarnings:\n";
    for (size_t i = 0; i < diagnosis->count; i++) {
        if (diagnosis_is_warning(&diagnosis->findings[i])) {
            printf("%s- %s\n", heading, diagnosis->findings[i].text);
            heading = "";
        }
    }
    printf("\n%s\n", diagnosis_headline(diagnosis));
    for (size_t i = 0; i < diagnosis->count; i++) {
        if (!diagnosis_is_warning(&diagnosis->findings[i])) {
            printf("- %s\n", diagnosis->findings[i].text);
        }
    }
}

static void print_screen(const struct cluster_report *report, const struct diagnosis *diagnosis) {
    int width = (int)strlen("ADDRESS");
    for (size_t i = 0; i < report->count; i++) {
        const int len = (int)strlen(report->members[i].address);
        width = len > width ? len : width;
    }
    report_databases_print(report);
    printf(ROW, width, "ADDRESS", "ID", "STATE", "STATUS", "SHARE", "KEYS", "DISK USED",
           "DISK FREE", "HINTS", "ZONE");
    for (size_t i = 0; i < report->count; i++) {
        print_row(&report->members[i], width, report->members[0].figures[FIGURE_PARTITIONS]);
    }
    if (report->region_count > 0) {
        print_regions(report);
    }
    const char *gap = "\n";
    for (size_t i = 0; i < report->count; i++) {
        const int64_t *figures = report->members[i].figures;
        if (figures[FIGURE_TRANSFERS_IN] + figures[FIGURE_TRANSFERS_OUT] > 0) {
            printf("%s", gap);
            print_transfers(&report->members[i]);
            gap = "";
        }
        if (recovery_text(&report->members[i]) != NULL) {
            printf("%s", gap);
            print_recovery(&report->members[i]);
            gap = "";
        }
    }
    print_backups(report);
    print_findings(diagnosis);
}

/* ---- for programs ---------------------------------------------------------------------------- */

static void print_number(const char *name, int64_t number) {
    char cell[CELL_BYTES];
    printf(", \"%s\": %s", name, number < 0 ? "null" : count_cell(number, cell));
}

static void print_object(const struct report_member *member) {
    report_print_string("{\"id\": ", member->id);
    report_print_string(", \"address\": ", member->address);
    report_print_string(", \"zone\": ", member->zone);
    report_print_string(", \"state\": ", member->state);
    report_print_string(", \"status\": ", member->status);
    printf(", \"answered\": %s", member->answered ? "true" : "false");
    print_number("partitions_owned", member->partitions);
    print_number("last_heard_ms", member->heard_ms);
    for (enum report_figure figure = 0; figure < FIGURE_COUNT; figure++) {
        print_number(cluster_report_figure_name(figure), member->figures[figure]);
    }
    report_print_string(", \"recovery\": ", member->recovery);
    report_print_string(", \"running_import\": ", member->running_import);
    char names[256];
    database_list(&member->strict, DATABASE_STANDALONE_WORD, ',', names, sizeof names);
    report_print_string(", \"strict_databases\": ", names);
    database_list(&member->without_vote, DATABASE_STANDALONE_WORD, ',', names, sizeof names);
    report_print_string(", \"strict_without_vote\": ", names);
    printf("}");
}

static void print_region_object(const struct report_region *region) {
    report_print_string("{\"name\": ", region->name);
    print_number("nodes", region->nodes);
    print_number("nodes_up", region->nodes_up);
    print_number("replicas", region->replicas);
    print_number("round_trip_ms", region->round_trip_ms);
    print_number("behind_ms", region->behind_ms);
    printf("}");
}

/* Those of the warnings, or those of all other findings. */
static void print_texts(const struct diagnosis *diagnosis, bool of_warnings) {
    const char *before = "\n  ";
    for (size_t i = 0; i < diagnosis->count; i++) {
        if (diagnosis_is_warning(&diagnosis->findings[i]) == of_warnings) {
            report_print_string(before, diagnosis->findings[i].text);
            before = ",\n  ";
        }
    }
}

static void print_finding_object(const struct finding *finding) {
    const struct problem_row *row = problem_row(finding->code);
    report_print_string("{\"code\": ", row->code);
    report_print_string(", \"severity\": ", problem_severity_name(row->severity));
    report_print_string(", \"subject\": ", finding->subject);
    report_print_string(", \"text\": ", finding->text);
    printf("}");
}

static void print_json(const struct cluster_report *report, const struct diagnosis *diagnosis) {
    printf("{\"ok\": %s,\n \"problems\": [", diagnosis_is_well(diagnosis) ? "true" : "false");
    print_texts(diagnosis, false);
    printf("],\n \"warnings\": [");
    print_texts(diagnosis, true);
    printf("],\n \"findings\": [");
    for (size_t i = 0; i < diagnosis->count; i++) {
        printf(i == 0 ? "\n  " : ",\n  ");
        print_finding_object(&diagnosis->findings[i]);
    }
    printf("],\n \"databases\": [");
    report_databases_print_json(report);
    printf("],\n \"rehearsal\": [");
    report_databases_print_rehearsals(report);
    printf("],\n \"members\": [");
    for (size_t i = 0; i < report->count; i++) {
        printf(i == 0 ? "\n  " : ",\n  ");
        print_object(&report->members[i]);
    }
    if (report->region_count > 0) {
        printf("],\n \"regions\": [");
    }
    for (size_t i = 0; i < report->region_count; i++) {
        printf(i == 0 ? "\n  " : ",\n  ");
        print_region_object(&report->regions[i]);
    }
    printf("]}\n");
}

/* ---- the subcommand -------------------------------------------------------------------------- */

static enum tool_status fail(const char *why) {
    fprintf(stderr, "redynamo-tools: %s\n", why);
    return TOOL_FAILED;
}

static enum tool_status print_report(const struct cluster_report *report, bool json) {
    struct diagnosis diagnosis;
    const enum rd_err err = diagnosis_make(report, &diagnosis);
    if (err != RD_OK) {
        return fail(rd_err_text(err));
    }
    (json ? print_json : print_screen)(report, &diagnosis);
    const bool is_well = diagnosis_is_well(&diagnosis);
    diagnosis_free(&diagnosis);
    if (fflush(stdout) != 0 || ferror(stdout)) {
        return fail("cannot write to the standard output");
    }
    return is_well ? TOOL_DONE : TOOL_PARTLY;
}

/* Asking has the members measure their databases. That is waited for, unless it takes long. */
static bool gather(const struct connection_options *from, struct cluster_report *report,
                   char error[REPORT_ERROR_BYTES]) {
    const uint64_t began_us = timing_now_us();
    for (unsigned tries = 0; cluster_report_gather(from, report, error); tries++) {
        const int64_t taken_ms = (int64_t)(timing_now_us() - began_us) / 1000;
        if (tries == SIZE_TRIES || !report_databases_are_pending(report, taken_ms + 1)) {
            return true;
        }
        cluster_report_free(report);
        usleep(FIRST_PAUSE_US << tries);
    }
    return false;
}

enum tool_status tool_report(int count, char **args) {
    struct connection_options from = {.password = getenv("REDISCLI_AUTH"), .silence_s = ANSWER_S};
    bool json = false;
    struct local_node local;
    const struct option_row rows[] = {
        {"from", .text = &from.address}, {"json", .flag = &json}, OPTIONS_OF_LOGIN("", from), {0}};
    if (options_read(rows, 0, count, args) < 0 || !local_node_fill_in(&local, "--from", &from)) {
        return TOOL_USAGE;
    }
    struct cluster_report report;
    char error[REPORT_ERROR_BYTES];
    const enum tool_status status =
        gather(&from, &report, error) ? print_report(&report, json) : fail(error);
    cluster_report_free(&report);
    return status;
}
