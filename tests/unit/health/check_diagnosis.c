/* The table of problems, the rules that find them, and the manual's page. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/prng.h"
#include "base/show.h"
#include "health/diagnosis.h"
#include "health/spread_text.h"
#include "replication/core/node_conf.h"
#include "replication/values/ring/database.h"
#include "tests/lib/run.h"

#define HEALTHY                                                                                    \
    "\nreplication_factor:3\nread_quorum:2\nwrite_quorum:2\ncluster_open:1\nmembers_up:3"          \
    "\npartitions:64\npeer_secret:ok\nstore_writable:1\ntransfers_in:0\ntransfers_out:0\n"
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

enum { MEMBERS = 3, TEXT_BYTES = 4096 };

/* Of three members. Those from `first` on say `info`, which overrides what a healthy one says. */
static struct cluster_report report_with(size_t first, const char *info) {
    struct cluster_report report;
    char text[TEXT_BYTES];
    ck_assert_int_eq(cluster_report_make(MEMBERS, &report), RD_OK);
    report.count = MEMBERS;
    for (size_t i = 0; i < MEMBERS; i++) {
        struct report_member *member = &report.members[i];
        *member = (struct report_member){
            .id = "0123456789abcdef", .state = "up", .status = "member", .answered = true};
        (void)snprintf(member->address, sizeof member->address, "10.0.0.%zu:7001", i + 1);
        cluster_report_clear_figures(member);
        (void)snprintf(text, sizeof text, "\n%s" HEALTHY, i >= first ? info : "");
        cluster_report_read_info(&report, member, text);
    }
    return report;
}

/* Checks that there is just this finding, and frees the report. */
static void expect_only(struct cluster_report *report, enum problem_code code, const char *text) {
    struct diagnosis diagnosis;
    ck_assert_int_eq(diagnosis_make(report, &diagnosis), RD_OK);
    ck_assert_uint_eq(diagnosis.count, 1);
    ck_assert_str_eq(problem_row(diagnosis.findings[0].code)->code, problem_row(code)->code);
    ck_assert_ptr_nonnull(strstr(diagnosis.findings[0].text, text));
    ck_assert(diagnosis_is_well(&diagnosis) == (problem_row(code)->severity == SEVERITY_WARNING));
    diagnosis_free(&diagnosis);
    cluster_report_free(report);
}

static const struct {
    enum problem_code code;
    const char *info;
} symptoms[] = {
    {PROBLEM_NOT_SERVING, "cluster_open:0"},
    {PROBLEM_NO_QUORUM, "partitions_without_quorum:5"},
    {PROBLEM_NO_MAJORITY, "strict_databases_without_majority:1"},
    {PROBLEM_SECOND_CLUSTER, "other_cluster:c\nother_cluster_age:" NODE_OLDER_CLUSTER},
    {PROBLEM_YOUNGER_CLUSTER, "other_cluster:c\nother_cluster_age:" NODE_YOUNGER_CLUSTER},
    {PROBLEM_OTHER_CLUSTER, "other_cluster:c"},
    {PROBLEM_CLONE, "refused_clone:c"},
    {PROBLEM_MAXMEMORY_FULL, "maxmemory_full:1"},
    {PROBLEM_DISK_FULL, "disk_full:1"},
    {PROBLEM_DISK_REJECTS_WRITES, "store_writable:0"},
    {PROBLEM_CORRUPT_ROWS, "corrupt_rows:1"},
    {PROBLEM_CERTIFICATE_EXPIRED, "tls_certificate_days_left:-1"},
    {PROBLEM_MEMBERS_UNREACHED, "members_up:2"},
    {PROBLEM_NO_VOTE, "strict_without_vote:1"},
    {PROBLEM_DISK_LOW, "disk_free_bytes:29\ndisk_reserve_bytes:10"},
    {PROBLEM_DISK_ERRORS, "store_errors:1"},
    {PROBLEM_DISK_NOT_SYNCED, "disk_marks_pending:1"},
    {PROBLEM_DISK_BEHIND, "disk_behind:1"},
    {PROBLEM_SLOW_DISK, "slow_disk:1"},
    {PROBLEM_SLOW_NETWORK, "slow_network:1"},
    {PROBLEM_CLOCK_WRONG, "clocks_wrong:1"},
    {PROBLEM_PARTITIONS_MOVING, "transfers_out:1"},
    {PROBLEM_KEYS_MOVING, "spread_changing:1\nspread_keys_moved:5"},
    {PROBLEM_KEYS_MOVING, "spread_changing:1\nspread_trouble:no majority"},
    {PROBLEM_SPREAD_REFUSALS, "spread_refused:a prefix of database 1"},
    {PROBLEM_REPAIRING, "recovery:repair"},
    {PROBLEM_HINTS_PENDING, "hints_pending:1"},
    {PROBLEM_PARTIAL_EVICTION, "maxmemory:1\nmaxmemory_policy:allkeys-lru"},
    {PROBLEM_HISTORY_STOPPED, "last_cut_age_seconds:121"},
    {PROBLEM_HISTORY_TOO_SHORT, "last_cut_age_seconds:1\nhistory_missing_seconds:60"},
    {PROBLEM_BACKUP_MISSED, "last_backup_age_seconds:99000"},
    {PROBLEM_IMPORT_RUNNING, "running_import:i"},
    {PROBLEM_STEPPED_DOWN, "stepped_down:1"},
    {PROBLEM_NO_SECRET, "peer_secret:none\nlinks_unencrypted:1"},
    {PROBLEM_PLAIN_LINKS, "links_unencrypted:1"},
    {PROBLEM_SHORT_SECRET, "peer_secret:short"},
    {PROBLEM_CERTIFICATE_EXPIRES, "tls_certificate_days_left:3\ntls_certificate_renewal_due:1"},
};

START_TEST(a_symptom_of_another_member_is_found_with_its_advice) {
    struct cluster_report report = report_with(MEMBERS - 1, symptoms[_i].info);
    expect_only(&report, symptoms[_i].code, problem_row(symptoms[_i].code)->advice);
}
END_TEST

START_TEST(advice_names_the_node_or_the_region) {
    struct cluster_report report = report_with(MEMBERS, "");
    (void)snprintf(report.members[1].state, sizeof report.members[1].state, "down");
    expect_only(&report, PROBLEM_MEMBER_DOWN, "DYNCLUSTER REPLACE 01234567 (doc/");
    report = report_with(0, "region0:name=eu,nodes=2,nodes_up=2,replicas=3\n"
                            "region1:name=us,nodes=1,nodes_up=0,replicas=1");
    expect_only(&report, PROBLEM_REGION_DOWN, "DYNCLUSTER REMOVE REGION us FORCE (doc/");
}
END_TEST

START_TEST(the_standalone_database_has_one_name_at_each_port) {
    struct cluster_report report = report_with(MEMBERS - 1, "strict_without_vote:4,8193");
    expect_only(&report, PROBLEM_NO_VOTE, "database 0 of standalone-port, and 4.");
    report = report_with(MEMBERS - 1, "database_0:standalone\nstrict_without_vote:0,4");
    expect_only(&report, PROBLEM_NO_VOTE, "database 0 of standalone-port, and 4.");
    report = report_with(MEMBERS - 1, "database_0:whole\nstrict_without_vote:0,,99999,...");
    expect_only(&report, PROBLEM_NO_VOTE, "database 0.");
}
END_TEST

START_TEST(a_database_that_is_down_is_named) {
    struct cluster_report report = report_with(
        MEMBERS - 1,
        "strict_databases:4,5\nstrict_databases_without_majority:1\ndatabases_without_majority:4");
    expect_only(&report, PROBLEM_NO_MAJORITY, "has no majority in strict database 4, whose");
    report =
        report_with(MEMBERS - 1, "partitions_without_quorum:1\ndatabases_without_majority:8193");
    expect_only(&report, PROBLEM_NO_QUORUM, "no quorum in database 0 of standalone-port, whose");
    report =
        report_with(MEMBERS - 1, "partitions_without_quorum:9\ndatabases_without_majority:2,3");
    expect_only(&report, PROBLEM_NO_QUORUM,
                "in 9 partitions, whose requests fail. They hold database 2,3.");
}
END_TEST

START_TEST(a_long_hold_names_the_member_and_the_way_out) {
    struct cluster_report report = report_with(0, "spread_held_ms:1500\nspread_waits_for:abc");
    (void)snprintf(report.members[1].id, sizeof report.members[1].id, "abc");
    expect_only(&report, PROBLEM_SPREAD_HELD, "DYNCLUSTER REMOVE abc ");
}
END_TEST

/* Lines are damaged at random. Whatever is read of them can be written, and read again. */
START_TEST(spread_prefixes_are_read_as_they_were_written) {
    enum { RUNS = 500 };
    static struct spread_record record;
    static struct spread_record read;
    struct prng prng;
    size_t wrong = 0;
    prng_seed(&prng, 2);
    for (int run = 0; run < RUNS; run++) {
        struct buf text = {0};
        struct spread_rule *rule = &record.rules[0];
        record.count = 1;
        *rule = (struct spread_rule){.database = run % 2 == 0 ? DATABASE_STANDALONE : 3,
                                     .state = (uint8_t)prng_below(&prng, SPREAD_MOVES_BACK + 1),
                                     .is_held = run % 3 == 0,
                                     .len = (uint8_t)prng_below(&prng, SPREAD_PREFIX_BYTES + 1)};
        for (size_t i = 0; i < rule->len; i++) {
            rule->prefix[i] = (uint8_t)prng_below(&prng, 256);
        }
        wrong += buf_append(&text, "\n", 1) != RD_OK ||
                 spread_text_write(&record, &text) != RD_OK || buf_append(&text, "", 1) != RD_OK;
        spread_text_read((const char *)buf_data(&text), &read);
        wrong += read.count != 1 || read.rules[0].database != rule->database ||
                 read.rules[0].state != rule->state || read.rules[0].is_held != rule->is_held ||
                 !resp_slice_equal(spread_rule_prefix(rule), spread_rule_prefix(&read.rules[0]));
        text.base[prng_below(&prng, buf_len(&text) - 1)] = (uint8_t)"\\,=x0"[prng_below(&prng, 6)];
        spread_text_read((const char *)buf_data(&text), &read);
        wrong += read.count > 1 || read.rules[0].len > SPREAD_PREFIX_BYTES;
        buf_free(&text);
    }
    ck_assert_uint_eq(wrong, 0);
}
END_TEST

START_TEST(what_all_members_say_alike_is_found_once) {
    struct cluster_report report = report_with(0, "running_import:i");
    expect_only(&report, PROBLEM_IMPORT_RUNNING, "An import is running: i.");
}
END_TEST

START_TEST(lost_hints_are_named_while_there_are_hints) {
    struct cluster_report report =
        report_with(MEMBERS - 1, _i == 0 ? "hints_refused:1" : "hints_refused:1\nhints_pending:1");
    struct diagnosis diagnosis;
    ck_assert_int_eq(diagnosis_make(&report, &diagnosis), RD_OK);
    ck_assert_uint_eq(diagnosis.count, _i == 0 ? 0 : 2);
    ck_assert(_i == 0 || diagnosis.findings[1].code == PROBLEM_HINTS_LOST);
    diagnosis_free(&diagnosis);
    cluster_report_free(&report);
}
END_TEST

/* Symptoms are mixed, and some of their bytes are changed. */
START_TEST(damaged_reports_give_printable_findings) {
    enum { RUNS = 300, LINES = 12, CHANGES = 8 };
    struct prng prng;
    size_t unprintable = 0;
    prng_seed(&prng, 1);
    for (int run = 0; run < RUNS; run++) {
        char info[TEXT_BYTES / 2] = "region0:name=a,nodes=1e30,nodes_up=0,behind_seconds=nan\n";
        struct diagnosis diagnosis;
        for (int i = 0; i < LINES; i++) {
            (void)snprintf(info + strlen(info), sizeof info - strlen(info), "%s%s\n",
                           symptoms[prng_below(&prng, COUNT(symptoms))].info,
                           i % 2 == 0 ? "" : "223372036854775807");
        }
        for (int i = 0; i < CHANGES; i++) {
            info[prng_below(&prng, strlen(info))] = (char)(1 + prng_below(&prng, UINT8_MAX));
        }
        struct cluster_report report = report_with(0, info);
        ck_assert_int_eq(diagnosis_make(&report, &diagnosis), RD_OK);
        for (size_t i = 0; i < diagnosis.count; i++) {
            unprintable +=
                !show_is_plain(diagnosis.findings[i].text, strlen(diagnosis.findings[i].text));
        }
        diagnosis_free(&diagnosis);
        cluster_report_free(&report);
    }
    ck_assert_uint_eq(unprintable, 0);
}
END_TEST

static FILE *open_page(const char *name, const char *mode) {
    char path[TEXT_BYTES];
    const char *top = getenv("TOP_SRCDIR");
    (void)snprintf(path, sizeof path, "%s/doc/%.*s", top == NULL ? "." : top,
                   (int)strcspn(name, "#"), name);
    FILE *file = fopen(path, mode);
    ck_assert_msg(file != NULL, "%s cannot be opened", path);
    return file;
}

START_TEST(each_row_is_complete) {
    for (enum problem_code code = 0; code < PROBLEM_CODES; code++) {
        const struct problem_row *row = problem_row(code);
        ck_assert(row->code != NULL && row->meaning != NULL && row->advice != NULL);
        for (enum problem_code earlier = 0; earlier < code; earlier++) {
            ck_assert_str_ne(problem_row(earlier)->code, row->code);
        }
        if (row->manual != NULL) {
            ck_assert_int_eq(fclose(open_page(row->manual, "re")), 0);
        }
    }
}
END_TEST

/* UPDATE_DOCS=1 in the environment writes it anew. */
START_TEST(the_manual_has_the_table) {
    static const char name[] = "reference/problems.md";
    struct buf wanted = {0};
    ck_assert_int_eq(problems_markdown(&wanted), RD_OK);
    const size_t len = buf_len(&wanted);
    if (getenv("UPDATE_DOCS") != NULL) {
        FILE *file = open_page(name, "we");
        ck_assert_uint_eq(fwrite(buf_data(&wanted), 1, len, file), len);
        ck_assert_int_eq(fclose(file), 0);
    }
    char *found = malloc(len + 1);
    FILE *file = open_page(name, "re");
    ck_assert_ptr_nonnull(found);
    ck_assert_msg(fread(found, 1, len + 1, file) == len &&
                      memcmp(found, buf_data(&wanted), len) == 0,
                  "doc/%s is not what the table says; UPDATE_DOCS=1 writes it anew", name);
    ck_assert_int_eq(fclose(file), 0);
    free(found);
    buf_free(&wanted);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("diagnosis");
    TCase *tcase = tcase_create("diagnosis");
    tcase_add_loop_test(tcase, a_symptom_of_another_member_is_found_with_its_advice, 0,
                        COUNT(symptoms));
    tcase_add_test(tcase, advice_names_the_node_or_the_region);
    tcase_add_test(tcase, the_standalone_database_has_one_name_at_each_port);
    tcase_add_test(tcase, a_database_that_is_down_is_named);
    tcase_add_test(tcase, a_long_hold_names_the_member_and_the_way_out);
    tcase_add_test(tcase, spread_prefixes_are_read_as_they_were_written);
    tcase_add_test(tcase, what_all_members_say_alike_is_found_once);
    tcase_add_loop_test(tcase, lost_hints_are_named_while_there_are_hints, 0, 2);
    tcase_add_test(tcase, damaged_reports_give_printable_findings);
    tcase_add_test(tcase, each_row_is_complete);
    tcase_add_test(tcase, the_manual_has_the_table);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
