/* Which connections CLIENT LIST and CLIENT KILL are about. See client_filter.h. */
#include "server/commands/connection/client_filter.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/bounds.h"
#include "base/text.h"
#include "exec/table/database_map.h"
#include "replication/version/codec.h"
#include "server/clients/calls/call.h"
#include "server/clients/client_ids.h"
#include "server/clients/client_state.h"
#include "server/clients/connections/access.h"
#include "server/clients/connections/client.h"
#include "server/clients/connections/client_list.h"
#include "server/clients/listening.h"
#include "server/clients/pubsub/sentinel.h"
#include "server/clock.h"
#include "server/config/config.h"
#include "server/server.h"

#define NEGATION "NOT-"
#define US_PER_S 1000000
#define SHOWN_BYTES 128
#define SLOTS (2 * (size_t)CLIENT_TESTS) /* each test, with and without NOT- */

/* For "%.*s". */
#define SHOWN(text) (int)least((text)->len, SHOWN_BYTES), (const char *)(text)->data

/* All that Valkey has. A connection here has only some of them (client_flags). */
#define FLAG_LETTERS "OSMPxbtRBdcuAUreTIiEN"

/* Each connection has one of the first two. */
enum type { TYPE_NORMAL, TYPE_PUBSUB, TYPE_OTHER };

/* A filter as an argument names it. */
struct name {
    enum client_test test; /* CLIENT_TESTS: it is none */
    bool is_negated;
};

/* ---- parsing --------------------------------------------------------------------------------- */

static struct name name_at(const struct call *call, size_t index) {
    static const char *const words[CLIENT_TESTS] = {"id",   "type", "user",     "addr",    "laddr",
                                                    "ip",   "name", "lib-name", "lib-ver", "flags",
                                                    "capa", "db",   "maxage",   "idle"};
    const char *text = (const char *)call->argv[index].data;
    const size_t len = call->argv[index].len;
    const bool is_negated =
        len > strlen(NEGATION) && strncasecmp(text, NEGATION, strlen(NEGATION)) == 0;
    const size_t skipped = is_negated ? strlen(NEGATION) : 0;
    for (enum client_test test = 0; test < (is_negated ? CLIENT_TEST_MAXAGE : CLIENT_TESTS); test++)
        if (len - skipped == strlen(words[test]) &&
            strncasecmp(text + skipped, words[test], len - skipped) == 0)
            return (struct name){test, is_negated};
    return (struct name){CLIENT_TESTS, false};
}

bool client_filter_is_named(const struct call *call, size_t index) {
    return name_at(call, index).test != CLIENT_TESTS || call_arg_is(call, index, "skipme");
}

static bool is_number(const struct resp_slice *text, int64_t *out) {
    return text_i64((const char *)text->data, text->len, out) == RD_OK;
}

static int compare_ids(const void *a, const void *b) {
    const int64_t left = *(const int64_t *)a;
    const int64_t right = *(const int64_t *)b;
    return (left > right) - (left < right);
}

bool client_filter_check_id(struct call *call, int64_t id) {
    struct member_view member;
    if (id <= 0 || !client_ids_find_elsewhere(call->clients, (uint64_t)id, &member))
        return true;
    const struct node_address address = sentinel_address(&member, call->client);
    call_errorf(call,
                "ERR client id %lld belongs to another node, %s:%u. It can be used only on a "
                "connection to that node",
                (long long)id, address.host,
                (unsigned)(address.port != 0 ? address.port : member.address.port));
    return false;
}

/* Takes all numbers from argument `at` on. */
static bool parse_ids(struct call *call, size_t at, struct client_operand *out) {
    size_t count = 0;
    int64_t id = 0;
    bool are_positive = true;
    for (; at + count < call->argc && is_number(&call->argv[at + count], &id); count++)
        are_positive &= id > 0;
    if (count == 0 || !are_positive) {
        call_error(call, "ERR client-id should be greater than 0");
        return false;
    }
    free(out->ids);
    out->ids = calloc(count, sizeof *out->ids);
    if (out->ids == NULL) {
        call_fail(call, RD_ENOMEM, NULL);
        return false;
    }
    for (size_t i = 0; i < count; i++)
        (void)is_number(&call->argv[at + i], &out->ids[i]);
    qsort(out->ids, count, sizeof *out->ids, compare_ids);
    out->number = (int64_t)count;
    return true;
}

static bool parse_type(struct call *call, size_t at, struct client_operand *out) {
    static const char *const words[] = {"normal",  "pubsub",  "master",
                                        "primary", "replica", "slave"};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (call_arg_is(call, at, words[i])) {
            out->number = (int64_t)least(i, TYPE_OTHER);
            return true;
        }
    }
    call_errorf(call, "ERR Unknown client type '%.*s'", SHOWN(out->text));
    return false;
}

static bool parse_letters(struct call *call, struct name name, const struct resp_slice *text) {
    const bool are_flags = name.test == CLIENT_TEST_FLAGS;
    const char *negated = are_flags ? NEGATION "FLAGS" : NEGATION "CAPA";
    for (size_t i = 0; i < text->len; i++) {
        if (text->data[i] == '\0' ||
            strchr(are_flags ? FLAG_LETTERS : "r", text->data[i]) == NULL) {
            call_errorf(call, "ERR Unknown %s found in the %s filter: %.*s",
                        are_flags ? "flags" : "capa", name.is_negated ? negated : "provided",
                        SHOWN(text));
            return false;
        }
    }
    return true;
}

static bool parse_database(struct call *call, struct name name, struct client_operand *out) {
    const uint32_t count = config_databases(call_server(call)->config);
    const char *negation = name.is_negated ? NEGATION : "";
    if (!is_number(out->text, &out->number))
        call_errorf(call, "ERR %sDB is not an integer or out of range", negation);
    else if (out->number < 0 || (out->number >= count && out->number != DATABASE_STANDALONE))
        call_errorf(call, "ERR %sDB number should be between 0 and %u", negation, count - 1);
    else {
        out->number = database_map_in(call->is_mapped, (uint32_t)out->number);
        return true;
    }
    return false;
}

static bool parse_seconds(struct call *call, const char *word, struct client_operand *out) {
    if (!is_number(out->text, &out->number))
        call_errorf(call, "ERR %s is not an integer or out of range", word);
    else if (out->number <= 0)
        call_errorf(call, "ERR %s should be greater than 0", word);
    else
        return true;
    return false;
}

/* The operand is argument `at`. */
static bool parse_operand(struct call *call, struct name name, size_t at,
                          struct client_operand *out) {
    out->text = &call->argv[at];
    switch (name.test) {
    case CLIENT_TEST_ID:
        return parse_ids(call, at, out);
    case CLIENT_TEST_TYPE:
        return parse_type(call, at, out);
    case CLIENT_TEST_USER:
        if (acl_accounts_find(&call->clients->access->accounts, *out->text) != NULL)
            return true;
        call_errorf(call, "ERR No such user '%.*s'", SHOWN(out->text));
        return false;
    case CLIENT_TEST_FLAGS:
    case CLIENT_TEST_CAPA:
        return parse_letters(call, name, out->text);
    case CLIENT_TEST_DB:
        return parse_database(call, name, out);
    case CLIENT_TEST_MAXAGE:
        return parse_seconds(call, "maxage", out);
    case CLIENT_TEST_IDLE:
        return parse_seconds(call, "idle", out);
    default:
        return true;
    }
}

bool client_filter_parse(struct call *call, struct client_filter *filter) {
    for (size_t at = 2; at < call->argc; at += 2) {
        const struct name name = name_at(call, at);
        const bool has_operand = at + 1 < call->argc;
        if (has_operand && name.test != CLIENT_TESTS) {
            struct client_operand *operand =
                name.is_negated ? &filter->unwanted[name.test] : &filter->wanted[name.test];
            if (!parse_operand(call, name, at + 1, operand))
                return false;
            at += name.test == CLIENT_TEST_ID ? (size_t)operand->number - 1 : 0;
        } else if (has_operand && call_arg_is(call, at, "skipme") &&
                   (call_arg_is(call, at + 1, "yes") || call_arg_is(call, at + 1, "no"))) {
            filter->skipped = call_arg_is(call, at + 1, "yes") ? call->client : NULL;
        } else {
            call_error(call, "ERR syntax error");
            return false;
        }
    }
    return true;
}

bool client_filter_check_ids(struct call *call, const struct client_filter *filter) {
    const struct client_operand *wanted = &filter->wanted[CLIENT_TEST_ID];
    for (int64_t i = 0; i < wanted->number; i++)
        if (!client_filter_check_id(call, wanted->ids[i]))
            return false;
    return true;
}

bool client_filter_has_remote_id(struct clients *clients, const struct client_filter *filter) {
    const struct client_operand *wanted = &filter->wanted[CLIENT_TEST_ID];
    struct member_view member;
    for (int64_t i = 0; i < wanted->number; i++)
        if (wanted->ids[i] > 0 &&
            client_ids_find_elsewhere(clients, (uint64_t)wanted->ids[i], &member))
            return true;
    return false;
}

void client_filter_free(struct client_filter *filter) {
    free(filter->wanted[CLIENT_TEST_ID].ids);
    free(filter->unwanted[CLIENT_TEST_ID].ids);
}

/* ---- testing --------------------------------------------------------------------------------- */

static bool is_text(const struct resp_slice *operand, const char *text) {
    return text != NULL && resp_slice_equal(*operand, resp_slice_text(text));
}

/* `address` is "host:port", and an IPv6 host may be in brackets. */
static bool is_host(const struct resp_slice *operand, const char *address) {
    const char *port = strrchr(address, ':');
    const size_t bracket = address[0] == '[';
    return port != NULL &&
           resp_slice_equal(*operand, (struct resp_slice){(const uint8_t *)address + bracket,
                                                          (size_t)(port - address) - 2 * bracket});
}

static bool has_letters(const struct resp_slice *operand, const char *letters) {
    for (size_t i = 0; i < operand->len; i++)
        if (strchr(letters, operand->data[i]) == NULL)
            return false;
    return true;
}

static bool is_as_long_ago(const struct client_operand *operand, uint64_t then_us) {
    return (clock_now().mono_us - then_us) / US_PER_S >= (uint64_t)operand->number;
}

static bool matches(enum client_test test, const struct client_operand *operand,
                    const struct client *client) {
    const int64_t id = (int64_t)client->id;
    char flags[CLIENT_FLAGS_BYTES];
    switch (test) {
    case CLIENT_TEST_ID:
        return bsearch(&id, operand->ids, (size_t)operand->number, sizeof id, compare_ids) != NULL;
    case CLIENT_TEST_TYPE:
        return operand->number == (listening_is(client) ? TYPE_PUBSUB : TYPE_NORMAL);
    case CLIENT_TEST_USER:
        return resp_slice_equal(*operand->text, client->account->name);
    case CLIENT_TEST_ADDR:
        return is_text(operand->text, client->address);
    case CLIENT_TEST_LADDR:
        return is_text(operand->text, client->local_address);
    case CLIENT_TEST_IP:
        return is_host(operand->text, client->address);
    case CLIENT_TEST_NAME:
        return is_text(operand->text, client->name);
    case CLIENT_TEST_LIB_NAME:
        return is_text(operand->text, client->lib_name);
    case CLIENT_TEST_LIB_VER:
        return is_text(operand->text, client->lib_version);
    case CLIENT_TEST_FLAGS:
        client_flags(client, flags);
        return has_letters(operand->text, flags);
    case CLIENT_TEST_CAPA:
        return has_letters(operand->text, client->takes_redirects ? "r" : "");
    case CLIENT_TEST_DB:
        return operand->number == client->database;
    default:
        return is_as_long_ago(operand,
                              test == CLIENT_TEST_IDLE ? client->active_us : client->born_us);
    }
}

bool client_filter_passes(const struct client_filter *filter, const struct client *client) {
    for (enum client_test test = 0; test < CLIENT_TESTS; test++) {
        const struct client_operand *wanted = &filter->wanted[test];
        const struct client_operand *unwanted = &filter->unwanted[test];
        if ((wanted->text != NULL && !matches(test, wanted, client)) ||
            (unwanted->text != NULL && matches(test, unwanted, client)))
            return false;
    }
    return client != filter->skipped;
}

enum rd_err client_filter_list(const struct clients *clients, const struct client_filter *filter,
                               bool is_mapped, struct buf *out) {
    enum rd_err err = RD_OK;
    for (const struct client *at = clients->first; at != NULL && err == RD_OK; at = at->next) {
        if (!client_filter_passes(filter, at))
            continue;
        err = client_describe(at, is_mapped, out);
        err = err != RD_OK ? err : buf_append(out, "\n", 1);
    }
    return err;
}

bool client_filter_unblock(struct clients *clients, const struct client_filter *filter,
                           bool with_error) {
    struct client *client = clients->first;
    while (client != NULL && !client_filter_passes(filter, client))
        client = client->next;
    return client != NULL &&
           call_end_wait(client, with_error ? WAIT_ENDS_ERROR : WAIT_ENDS_TIMEOUT);
}

uint64_t client_filter_kill(struct clients *clients, const struct client_filter *filter,
                            const struct client *own) {
    uint64_t killed = 0;
    for (struct client *client = clients->first; client != NULL; client = client->next) {
        if (client->doomed || !client_filter_passes(filter, client))
            continue;
        if (client == own) {
            client->last_words = true;
        } else {
            client->doomed = true;
            client_touch(client);
        }
        killed++;
    }
    return killed;
}

/* ---- between nodes --------------------------------------------------------------------------- */

/* A pair for each filter. Its name has two numbers (version/codec.h): twice the test, plus 1 with
 * NOT-, and the operand's number. Its value is the operand's text, or the ids as words. */
static enum rd_err pack_operand(uint64_t slot, const struct client_operand *operand,
                                struct buf *pairs) {
    struct buf name = {0};
    struct buf ids = {0};
    enum rd_err err = append_number(&name, slot);
    err = err != RD_OK ? err : append_number(&name, (uint64_t)operand->number);
    for (int64_t i = 0; operand->ids != NULL && i < operand->number && err == RD_OK; i++) {
        uint8_t word[sizeof(uint64_t)];
        bytes_put_u64(word, (uint64_t)operand->ids[i]);
        err = buf_append(&ids, word, sizeof word);
    }
    const struct resp_slice value = operand->ids != NULL ? resp_slice_of(&ids) : *operand->text;
    err = err != RD_OK ? err : client_reply_add_key(pairs, resp_slice_of(&name));
    err = err != RD_OK ? err : client_reply_add_key(pairs, value);
    buf_free(&name);
    buf_free(&ids);
    return err;
}

enum rd_err client_filter_pack(const struct client_filter *filter, struct buf *pairs) {
    enum rd_err err = RD_OK;
    for (size_t slot = 0; slot < SLOTS && err == RD_OK; slot++) {
        const struct client_operand *operand =
            slot % 2 == 0 ? &filter->wanted[slot / 2] : &filter->unwanted[slot / 2];
        err = operand->text != NULL ? pack_operand(slot, operand, pairs) : RD_OK;
    }
    return err;
}

static enum rd_err unpack_ids(struct client_operand *operand) {
    const size_t count = operand->text->len / sizeof(uint64_t);
    if (count == 0 || count != (uint64_t)operand->number)
        return RD_EPROTO;
    operand->ids = calloc(count, sizeof *operand->ids);
    for (size_t i = 0; operand->ids != NULL && i < count; i++)
        operand->ids[i] = (int64_t)bytes_get_u64(operand->text->data + i * sizeof(uint64_t));
    return operand->ids != NULL ? RD_OK : RD_ENOMEM;
}

enum rd_err client_filter_unpack(const struct buf *pairs, size_t at, struct relayed_filter *out) {
    struct client_filter *filter = &out->filter;
    struct resp_slice *texts = out->texts;
    while (at < buf_len(pairs)) {
        struct resp_slice name;
        uint64_t slot = 0;
        uint64_t number = 0;
        if (client_reply_take_key(pairs, &at, &name) != RD_OK || !take_number(&name, &slot) ||
            !take_number(&name, &number) || slot >= SLOTS)
            return RD_EPROTO;
        struct client_operand *operand =
            slot % 2 == 0 ? &filter->wanted[slot / 2] : &filter->unwanted[slot / 2];
        if (operand->text != NULL || client_reply_take_key(pairs, &at, &texts[slot]) != RD_OK)
            return RD_EPROTO;
        *operand = (struct client_operand){.text = &texts[slot], .number = (int64_t)number};
        const enum rd_err err = slot / 2 == CLIENT_TEST_ID ? unpack_ids(operand) : RD_OK;
        if (err != RD_OK)
            return err;
    }
    return RD_OK;
}

enum rd_err client_filter_kill_packed(struct clients *clients, const struct buf *pairs,
                                      uint64_t *killed) {
    struct relayed_filter relayed = {0};
    enum rd_err err = client_filter_unpack(pairs, 0, &relayed);
    if (err == RD_OK && relayed.filter.wanted[CLIENT_TEST_USER].text == NULL)
        err = RD_EPROTO;
    if (err == RD_OK)
        *killed = client_filter_kill(clients, &relayed.filter, NULL);
    client_filter_free(&relayed.filter);
    return err;
}
