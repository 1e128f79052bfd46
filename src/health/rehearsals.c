/* Adds up the members' rehearsals. See rehearsals.h. */
#include "health/rehearsals.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/show.h"
#include "base/text.h"
#include "replication/values/ring/database_name.h"
#include "resp/info_text.h"

#define MOST_COUNT (INT64_C(1) << 50) /* of one member, so that sums fit */

/* Without data behind the last. */
static struct resp_slice line_of(const struct report_member *member, size_t index) {
    char name[sizeof "rehearsal_18446744073709551615"];
    (void)snprintf(name, sizeof name, "rehearsal_%zu", index);
    return buf_len(&member->rehearsal) > 0
               ? info_text_value((const char *)buf_data(&member->rehearsal), name)
               : (struct resp_slice){0};
}

static bool have_equal(struct resp_slice one, struct resp_slice other, const char *name) {
    const struct resp_slice a = spread_text_field(one, name);
    const struct resp_slice b = spread_text_field(other, name);
    return a.len == b.len && (a.len == 0 || memcmp(a.data, b.data, a.len) == 0);
}

/* The member's line on the same database and prefix as `like`. Without data if it has none. */
static struct resp_slice find_line(const struct report_member *member, struct resp_slice like) {
    struct resp_slice line = line_of(member, 0);
    for (size_t i = 1;
         line.data != NULL && !(have_equal(line, like, "db") && have_equal(line, like, "prefix"));
         i++) {
        line = line_of(member, i);
    }
    return line;
}

static int64_t count_in(struct resp_slice line, const char *name) {
    const struct resp_slice text = spread_text_field(line, name);
    uint64_t count = 0;
    return text.len > 0 && text_u64((const char *)text.data, text.len, &count) == RD_OK &&
                   count < MOST_COUNT
               ? (int64_t)count
               : 0;
}

static void add_line(struct resp_slice line, struct rehearsal_verdict *sum) {
    const struct resp_slice example = spread_text_field(line, "example");
    sum->commands += count_in(line, "commands");
    sum->conflicts += count_in(line, "conflicts");
    sum->split += count_in(line, "split");
    if (sum->example[0] == '\0' && example.len > 0) {
        show_plainly(sum->example, sizeof sum->example, example.data, example.len);
    }
}

/* `silent`: so many members have not told their counts. */
static void write_text(struct rehearsal_verdict *verdict, size_t silent) {
    char outcome[VERDICT_EXAMPLE_BYTES + 120] = "no command has used it yet";
    char split[120] = "";
    if (verdict->conflicts > 0) {
        (void)snprintf(outcome, sizeof outcome,
                       "it cannot be spread. %" PRId64 " of %" PRId64
                       " commands would fail, such as %s",
                       verdict->conflicts, verdict->commands, verdict->example);
    } else if (verdict->commands > 0) {
        (void)snprintf(outcome, sizeof outcome,
                       "it can be spread. None of %" PRId64 " commands would fail",
                       verdict->commands);
    } else if (strchr(verdict->prefix, '*') != NULL) {
        (void)snprintf(outcome, sizeof outcome,
                       "no command has used it. A prefix is no pattern, so leave out the *");
    }
    if (verdict->split > 0) {
        (void)snprintf(split, sizeof split, " %" PRId64 " would no longer be atomic.",
                       verdict->split);
    }
    (void)snprintf(verdict->text, sizeof verdict->text,
                   "Rehearsal of \"%s\" in database %s: %s.%s%s", verdict->prefix,
                   database_name(verdict->database).text, outcome, split,
                   silent > 0 ? " The counts of members that did not answer are missing." : "");
}

/* False: an earlier member has such a line too, or it is malformed. */
static bool judge(const struct cluster_report *report, size_t first, struct resp_slice line,
                  struct rehearsal_verdict *out) {
    const struct resp_slice prefix = spread_text_field(line, "prefix");
    size_t silent = 0;
    *out = (struct rehearsal_verdict){0};
    if (prefix.data == NULL || !spread_text_database(line, &out->database)) {
        return false;
    }
    show_plainly(out->prefix, sizeof out->prefix, prefix.data, prefix.len);
    for (size_t i = 0; i < report->count; i++) {
        const struct resp_slice own = find_line(&report->members[i], line);
        if (own.data != NULL && i < first) {
            return false;
        }
        add_line(own, out);
        silent += !report->members[i].answered;
    }
    write_text(out, silent);
    return true;
}

bool rehearsals_next(const struct cluster_report *report, struct rehearsal_cursor *cursor,
                     struct rehearsal_verdict *out) {
    while (cursor->member < report->count) {
        const struct resp_slice line = line_of(&report->members[cursor->member], cursor->line++);
        if (line.data == NULL) {
            *cursor = (struct rehearsal_cursor){.member = cursor->member + 1};
        } else if (judge(report, cursor->member, line, out)) {
            return true;
        }
    }
    return false;
}
