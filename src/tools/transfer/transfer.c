/* What import and export have in common; see transfer.h. */
#include "tools/transfer/transfer.h"

#include <inttypes.h>
#include <stdarg.h>
#include <unistd.h>

#include "base/show.h"
#include "health/spread_text.h"
#include "replication/values/ring/database.h"
#include "resp/info_text.h"
#include "store/common/timing.h"

#define SHOWN_NAME_BYTES 200
#define BAR_EVERY_US 100000
#define LINE_EVERY_US 5000000

/* It is called for each key, and snprintf would be a tenth of what that costs. */
struct resp_slice transfer_number(char text[TRANSFER_NUMBER_BYTES], uint64_t number) {
    size_t len = 1;
    for (uint64_t rest = number; rest >= 10; rest /= 10) {
        len++;
    }
    text[len] = 0;
    for (size_t i = len; i-- > 0; number /= 10) {
        text[i] = (char)('0' + number % 10);
    }
    return (struct resp_slice){(const uint8_t *)text, len};
}

size_t transfer_restore_words(const struct transfer *transfer, const struct transfer_key *key,
                              char time[TRANSFER_NUMBER_BYTES], struct resp_slice *words) {
    words[0] = resp_slice_text("RESTORE");
    words[1] = key->name;
    words[2] = transfer_number(time, key->expires_ms);
    words[3] = key->payload;
    words[4] = resp_slice_text("ABSTTL");
    words[5] = resp_slice_text("REPLACE");
    return transfer->replace ? 6 : 5;
}

size_t transfer_load_words(const struct transfer *transfer, struct resp_slice code,
                           struct resp_slice *words) {
    size_t count = transfer->replace ? 4 : 3;
    words[0] = resp_slice_text("FUNCTION");
    words[1] = resp_slice_text("LOAD");
    words[2] = resp_slice_text("REPLACE");
    words[count - 1] = code;
    return count;
}

void transfer_fail(struct transfer *transfer, const char *format, ...) {
    if (transfer_goes_on(transfer)) {
        va_list args;
        va_start(args, format);
        vsnprintf(transfer->error, sizeof transfer->error, format, args);
        va_end(args);
    }
}

bool transfer_is_connected(struct transfer *transfer, const struct connection *connection) {
    if (connection_error(connection) != NULL) {
        transfer_fail(transfer, "%s", connection_error(connection));
    }
    return transfer_goes_on(transfer);
}

bool transfer_demand(struct transfer *transfer, const struct connection *connection,
                     const struct reply *reply, enum reply_type type, const char *command) {
    if (transfer_is_connected(transfer, connection) && reply->type != type) {
        transfer_fail(transfer, "%s has answered %s with: %s", connection_address(connection),
                      command,
                      reply->type == REPLY_ERROR ? (const char *)reply->text.data
                                                 : "a reply of the wrong type");
    }
    return transfer_goes_on(transfer);
}

/* False: the server has no such database, or the transfer has stopped. */
static bool select_database(struct transfer *transfer, struct connection *connection, uint64_t db) {
    char number[TRANSFER_NUMBER_BYTES];
    transfer_number(number, db);
    const struct reply *reply = connection_call(connection, "SELECT", number, NULL);
    return !connection_error_has(reply, "out of range") &&
           !connection_error_has(reply, "cluster mode") &&
           transfer_demand(transfer, connection, reply, REPLY_STATUS, "SELECT");
}

enum transfer_zero transfer_ask_zero(struct connection *connection) {
    const struct reply *reply = connection_call(connection, "INFO", "dynamo", NULL);
    const char *info =
        reply != NULL && reply->type == REPLY_STRING ? (const char *)reply->text.data : "";
    if (info_text_is(info, "database_0", "standalone")) {
        return TRANSFER_ZERO_STANDALONE;
    }
    return info_text_is(info, "database_0", "sharded") ? TRANSFER_ZERO_SHARDED
                                                       : TRANSFER_ZERO_OTHER;
}

void transfer_ask_spread(struct connection *connection, struct spread_record *out) {
    const struct reply *reply = connection_call(connection, "INFO", "databases", NULL);
    spread_text_read(
        reply != NULL && reply->type == REPLY_STRING ? (const char *)reply->text.data : "", out);
}

bool transfer_select_from(struct transfer *transfer, struct connection *connection, uint64_t *db) {
    while (*db < TRANSFER_MOST_DATABASES && transfer_goes_on(transfer)) {
        if (select_database(transfer, connection, *db) &&
            (*db != DATABASE_STANDALONE ||
             transfer_ask_zero(connection) != TRANSFER_ZERO_STANDALONE)) {
            return true;
        }
        if (*db > DATABASE_STANDALONE) {
            break;
        }
        *db = *db < DATABASE_STANDALONE ? DATABASE_STANDALONE : *db + 1;
    }
    return false;
}

const struct reply *transfer_scan(struct transfer *transfer, struct connection *connection,
                                  struct transfer_scan *scan) {
    if (strcmp(scan->cursor, "0") == 0 || !transfer_goes_on(transfer)) {
        return NULL;
    }
    const struct reply *reply =
        connection_call(connection, "SCAN", scan->cursor[0] == 0 ? "0" : scan->cursor, "COUNT",
                        scan->wants_many ? "2000" : "200", NULL);
    if (!transfer_demand(transfer, connection, reply, REPLY_ARRAY, "SCAN") ||
        !transfer_demand(transfer, connection, reply->count == 2 ? &reply->items[0] : reply,
                         REPLY_STRING, "SCAN")) {
        return NULL;
    }
    snprintf(scan->cursor, sizeof scan->cursor, "%s", (const char *)reply->items[0].text.data);
    return &reply->items[1];
}

bool transfer_is_redis_cluster(const struct reply *info) {
    const char *text = info == NULL ? "" : (const char *)info->text.data;
    return strstr(text, "cluster_enabled:1") != NULL && strstr(text, "redynamo_version:") == NULL;
}

/* ---- what the user sees ---------------------------------------------------------------------- */

void transfer_clear_line(struct transfer *transfer) {
    if (transfer->has_bar) {
        fputs("\r\x1b[K", stderr);
        transfer->has_bar = false;
    }
}

void transfer_say(struct transfer *transfer, const char *format, ...) {
    char text[sizeof transfer->error];
    char shown[sizeof text];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    show_plainly(shown, sizeof shown, text, strlen(text));
    transfer_clear_line(transfer);
    fprintf(stderr, "%s\n", shown);
}

void transfer_status(struct transfer *transfer, const char *text) {
    uint64_t now_us = timing_now_us();
    bool is_terminal = isatty(STDERR_FILENO);
    if (now_us - transfer->shown_us < (is_terminal ? BAR_EVERY_US : LINE_EVERY_US)) {
        return;
    }
    transfer_clear_line(transfer);
    fprintf(stderr, is_terminal ? "%s" : "%s\n", text);
    transfer->has_bar = is_terminal;
    transfer->shown_us = now_us;
}

void transfer_show(struct transfer *transfer, double share) {
    static const char full[] = "########################################";
    const int width = (int)sizeof full - 1;
    uint64_t now_us = timing_now_us();
    if (now_us - transfer->looked_us < BAR_EVERY_US) {
        return;
    }
    transfer->looked_us = now_us;
    share = share < 1 ? share : 1;
    if (isatty(STDERR_FILENO)) {
        fprintf(stderr, "\r[%-*.*s] %3.0f %%  %" PRIu64 " keys", width, (int)(share * width), full,
                100 * share, transfer->keys);
        transfer->has_bar = true;
    } else if (now_us - transfer->shown_us < LINE_EVERY_US) {
        return;
    } else if (transfer->shown_us != 0) {
        fprintf(stderr, "%.0f %% done, %" PRIu64 " keys\n", 100 * share, transfer->keys);
    }
    transfer->shown_us = now_us;
}

void transfer_quote(FILE *to, struct resp_slice bytes) {
    bool is_plain = show_is_plain(bytes.data, bytes.len);
    fputc('"', to);
    for (size_t i = 0; i < bytes.len; i++) {
        uint8_t byte = bytes.data[i];
        if (is_plain || (byte >= ' ' && byte <= '~')) {
            fprintf(to, byte == '"' || byte == '\\' ? "\\%c" : "%c", byte);
        } else {
            fprintf(to, "\\x%02x", byte);
        }
    }
    fputc('"', to);
}

static void list(struct transfer *transfer, const char *what, struct resp_slice name,
                 const char *reason) {
    char shown[sizeof transfer->error];
    transfer_clear_line(transfer);
    fprintf(transfer->list, "%s ", what);
    transfer_quote(transfer->list, name);
    show_plainly(shown, sizeof shown, reason, strlen(reason));
    fprintf(transfer->list, ": %s\n", shown);
}

void transfer_list_key(struct transfer *transfer, uint64_t db, struct resp_slice name,
                       const char *reason) {
    char what[48];
    snprintf(what, sizeof what, "db %" PRIu64 " key", db);
    list(transfer, what, name, reason);
}

void transfer_leave_key(struct transfer *transfer, uint64_t db, struct resp_slice name,
                        const char *reason) {
    transfer_list_key(transfer, db, name, reason);
    transfer->left_out++;
}

void transfer_stop_at_key(struct transfer *transfer, uint64_t db, struct resp_slice name,
                          const char *reason) {
    if (transfer_goes_on(transfer)) {
        transfer_leave_key(transfer, db, name, reason);
        transfer_fail(transfer, "stopped at key \"%.*s\": %s",
                      (int)(name.len < SHOWN_NAME_BYTES ? name.len : SHOWN_NAME_BYTES),
                      (const char *)name.data, reason);
    }
}

void transfer_leave_library(struct transfer *transfer, struct resp_slice code, const char *reason) {
    const uint8_t *end = code.len == 0 ? NULL : memchr(code.data, '\n', code.len);
    code.len = end == NULL ? code.len : (size_t)(end - code.data);
    list(transfer, "library", code, reason);
    transfer->left_out++;
}

void transfer_leave_other(struct transfer *transfer, const char *what, const char *name,
                          const char *reason) {
    list(transfer, what, resp_slice_text(name), reason);
    transfer->others_left_out++;
}

static const char *plural(uint64_t count, const char *one, const char *many) {
    return count == 1 ? one : many;
}

static void say_counts(const struct transfer *transfer, const char *verb) {
    if (!transfer_goes_on(transfer) && transfer->keys + transfer->libraries == 0) {
        fprintf(stderr, "%s no keys.", verb);
        return;
    }
    fprintf(stderr, "%s %" PRIu64 " %s", verb, transfer->keys,
            plural(transfer->keys, "key", "keys"));
    if (transfer->take_library != NULL) {
        fprintf(stderr, " and %" PRIu64 " %s of functions", transfer->libraries,
                plural(transfer->libraries, "library", "libraries"));
    }
    fputs(transfer_goes_on(transfer) ? "." : " before that.", stderr);
}

enum tool_status transfer_end(struct transfer *transfer, const char *verb) {
    char shown[sizeof transfer->error];
    const uint64_t listed = transfer->left_out + transfer->others_left_out + transfer->skipped;
    transfer_clear_line(transfer);
    if (!transfer_goes_on(transfer)) {
        size_t len = show_plainly(shown, sizeof shown, transfer->error, strlen(transfer->error));
        fprintf(stderr, "redynamo-tools: %s%s\n", shown, shown[len - 1] == '.' ? "" : ".");
    }
    say_counts(transfer, verb);
    if (transfer->commands > 0) {
        fprintf(stderr, " Commands applied: %" PRIu64 ".", transfer->commands);
    }
    if (transfer->expired > 0) {
        fprintf(stderr, " Already expired: %" PRIu64 ".", transfer->expired);
    }
    if (listed > 0) {
        fprintf(stderr, " Left out and listed: %" PRIu64 ".", listed);
    }
    fputc('\n', stderr);
    return !transfer_goes_on(transfer) ? TOOL_FAILED : listed > 0 ? TOOL_PARTLY : TOOL_DONE;
}
