/* The commands on Bloom filters, with RedisBloom's replies: their functions, and their rows. */
#include "exec/types/bloom/bloom_commands.h"

#include "base/text.h"
#include "exec/types/bloom/bloom_filter.h"
#include "exec/types/collections.h"
#include "exec/types/row_words.h"
#include "exec/types/value_kind.h"

/* True if the command is to go on, with a key that holds a filter or nothing. */
static bool begin(struct value_op *op) {
    return !value_checked(op) && collection_is(op, KIND_BLOOM);
}

/* ---- settings -------------------------------------------------------------------------------- */

static double capped(double rate) {
    return rate < BLOOM_HIGHEST_ERROR_RATE ? rate : BLOOM_HIGHEST_ERROR_RATE;
}

/* What a new filter has unless the command says otherwise. */
static struct bloom_settings defaults_of(const struct value_op *op) {
    if (op->bloom == NULL || op->bloom->capacity == 0)
        return (struct bloom_settings){.capacity = 100, .expansion = 2, .error_rate = 0.01};
    struct bloom_settings settings = *op->bloom;
    settings.error_rate = capped(settings.error_rate);
    return settings;
}

/* `outside`: the error for a number that is not between `low` and `high`. */
static bool parse_count(struct value_op *op, size_t index, int64_t low, int64_t high,
                        const char *error, const char *outside, uint64_t *out) {
    int64_t number = 0;
    if (!value_arg_i64(op, index, error, &number))
        return false;
    if (number < low || number > high)
        value_error(op, outside);
    *out = (uint64_t)number;
    return !op->replied;
}

static bool parse_rate(struct value_op *op, size_t index, const char *error, const char *outside,
                       double *out) {
    double rate = 0;
    if (!collection_double(op->argv[index], &rate))
        value_error(op, error);
    else if (rate <= 0 || rate >= 1)
        value_error(op, outside);
    *out = capped(rate);
    return !op->replied;
}

static bool parse_reserve(struct value_op *op, struct bloom_settings *out) {
    bool scales = true;
    bool has_expansion = false;
    if (!parse_rate(op, 2, "ERR bad error rate",
                    "ERR error rate must be in the range (0.000000, 1.000000)", &out->error_rate) ||
        !parse_count(op, 3, 1, BLOOM_MOST_CAPACITY, "ERR bad capacity",
                     "ERR capacity must be in the range [1, 1073741824]", &out->capacity))
        return false;
    for (size_t i = 4; i < op->argc && !op->replied; i++) {
        if (value_arg_is(op, i, "nonscaling"))
            scales = false;
        else if (!value_arg_is(op, i, "expansion"))
            value_error(op, "ERR syntax error");
        else if (++i == op->argc)
            value_error(op, "ERR no expansion");
        else
            has_expansion =
                parse_count(op, i, 0, BLOOM_MOST_EXPANSION, "ERR bad expansion",
                            "ERR expansion must be in the range [0, 32768]", &out->expansion);
    }
    if (!op->replied && !scales && has_expansion && out->expansion > 0)
        value_error(op, "Nonscaling filters cannot expand");
    out->expansion = scales ? out->expansion : 0;
    return !op->replied;
}

static bool create(struct value_op *op, struct bloom_filter *filter,
                   const struct bloom_settings *settings) {
    if (!bloom_filter_reserve(filter, settings))
        value_error(op, "ERR could not create filter");
    return !op->replied;
}

static void value_bf_reserve(struct value_op *op) {
    struct bloom_settings settings = defaults_of(op);
    struct bloom_filter filter;
    if (!parse_reserve(op, &settings) || !begin(op))
        return;
    if (value_collects(op->elements)) {
        value_error(op, "ERR item exists");
        return;
    }
    bloom_filter_open(op->elements, &filter);
    if (create(op, &filter, &settings))
        resp_write_ok(&op->w);
    bloom_filter_close(&filter);
}

/* ---- adding ---------------------------------------------------------------------------------- */

/* False: the entry is an error. */
static bool add_item(struct value_op *op, struct bloom_filter *filter, struct resp_slice item) {
    const enum bloom_outcome outcome = bloom_filter_add(filter, item);
    if (outcome == BLOOM_FULL)
        resp_write_error(&op->w, "ERR non scaling filter is full");
    else if (outcome == BLOOM_TOO_LARGE)
        resp_write_error(&op->w, "ERR problem inserting into filter");
    else
        resp_write_bool(&op->w, outcome == BLOOM_ADDED);
    return outcome <= BLOOM_ADDED;
}

/* The items are the arguments from `first` on. The array of replies ends with the first error. */
static void add_items(struct value_op *op, size_t first, bool as_array,
                      const struct bloom_settings *settings) {
    struct bloom_filter filter;
    struct resp_deferred replies;
    bloom_filter_open(op->elements, &filter);
    if (value_collects(op->elements) || create(op, &filter, settings)) {
        if (as_array)
            resp_write_open(&op->w, &replies);
        while (first < op->argc && add_item(op, &filter, op->argv[first]))
            first++;
        if (as_array)
            resp_write_close_array(&op->w, &replies);
    }
    bloom_filter_close(&filter);
}

static void value_bf_add(struct value_op *op) {
    const struct bloom_settings settings = defaults_of(op);
    if (begin(op))
        add_items(op, 2, false, &settings);
}

static void value_bf_madd(struct value_op *op) {
    const struct bloom_settings settings = defaults_of(op);
    if (begin(op))
        add_items(op, 2, true, &settings);
}

static void parse_insert_setting(struct value_op *op, size_t index, struct bloom_settings *out) {
    const bool is_rate = value_arg_is(op, index, "error");
    const bool is_capacity = value_arg_is(op, index, "capacity");
    if (!is_rate && !is_capacity && !value_arg_is(op, index, "expansion"))
        value_error(op, "Unknown argument received");
    else if (index + 1 == op->argc)
        collection_arity(op);
    else if (is_rate)
        (void)parse_rate(op, index + 1, "Bad error rate", "Bad error rate", &out->error_rate);
    else if (is_capacity)
        (void)parse_count(op, index + 1, 1, BLOOM_MOST_CAPACITY, "Bad capacity", "Bad capacity",
                          &out->capacity);
    else
        (void)parse_count(op, index + 1, 0, BLOOM_MOST_EXPANSION, "Bad expansion", "Bad expansion",
                          &out->expansion);
}

static void value_bf_insert(struct value_op *op) {
    struct bloom_settings settings = defaults_of(op);
    bool creates = true;
    bool scales = true;
    size_t at = 2;
    for (; at < op->argc && !op->replied && !value_arg_is(op, at, "items"); at++) {
        if (value_arg_is(op, at, "nocreate"))
            creates = false;
        else if (value_arg_is(op, at, "nonscaling"))
            scales = false;
        else
            parse_insert_setting(op, at++, &settings);
    }
    settings.expansion = scales ? settings.expansion : 0;
    if (!op->replied && at + 1 >= op->argc)
        collection_arity(op);
    if (!begin(op))
        return;
    if (creates || value_collects(op->elements))
        add_items(op, at + 1, true, &settings);
    else
        value_error(op, "ERR not found");
}

/* ---- asking ---------------------------------------------------------------------------------- */

/* As in RedisBloom, a key of another type has no items. */
static void find_items(struct value_op *op, bool as_array) {
    struct bloom_filter filter = {0};
    if (value_checked(op))
        return;
    const bool is_filter = op->value == NULL && op->elements->kind == KIND_BLOOM;
    if (is_filter)
        bloom_filter_open(op->elements, &filter);
    if (as_array)
        resp_write_array(&op->w, op->argc - 2);
    for (size_t i = 2; i < op->argc; i++)
        resp_write_bool(&op->w, is_filter && bloom_filter_has(&filter, op->argv[i]));
    bloom_filter_close(&filter);
}

static void value_bf_exists(struct value_op *op) {
    find_items(op, false);
}

static void value_bf_mexists(struct value_op *op) {
    find_items(op, true);
}

static struct bloom_facts facts_of(struct value_op *op) {
    struct bloom_filter filter;
    bloom_filter_open(op->elements, &filter);
    const struct bloom_facts facts = bloom_filter_facts(&filter);
    bloom_filter_close(&filter);
    return facts;
}

static void value_bf_card(struct value_op *op) {
    if (begin(op))
        resp_write_int(&op->w, (int64_t)facts_of(op).items);
}

static void value_bf_info(struct value_op *op) {
    static const struct {
        const char *option, *name;
    } fields[] = {{"capacity", "Capacity"},
                  {"size", "Size"},
                  {"filters", "Number of filters"},
                  {"items", "Number of items inserted"},
                  {"expansion", "Expansion rate"}};
    const bool wants_one = op->argc == 3;
    size_t first = 0;
    while (wants_one && first < COUNT(fields) && !value_arg_is(op, 2, fields[first].option))
        first++;
    if (op->argc > 3)
        collection_arity(op);
    if (!begin(op))
        return;
    if (!value_collects(op->elements) || first == COUNT(fields)) {
        value_error(op,
                    value_collects(op->elements) ? "Invalid information value" : "ERR not found");
        return;
    }
    const struct bloom_facts facts = facts_of(op);
    const uint64_t values[] = {facts.capacity, facts.bytes, facts.layers, facts.items,
                               facts.expansion};
    const bool has_names = !wants_one || op->w.proto == 3;
    const size_t count = wants_one ? 1 : COUNT(fields);
    (void)(has_names ? resp_write_map(&op->w, count) : resp_write_array(&op->w, count));
    for (size_t i = first; i < first + count; i++) {
        if (has_names)
            resp_write_simple(&op->w, fields[i].name);
        if (i + 1 == COUNT(fields) && facts.expansion == 0)
            resp_write_null(&op->w);
        else
            resp_write_int(&op->w, (int64_t)values[i]);
    }
}

/* ---- rows ------------------------------------------------------------------------------------ */

#define FILTERS .acl = COMMAND_ACL_BLOOM, .group = "bf", .since = "8.0.0"
#define PER_LAYER "O(L) where L is the number of layers"
#define PER_ITEM "O(L) for each item, where L is the number of layers"
#define ADDS EVENTS(EVENT("bf.add", MODULE, IF_ANSWERED))

static const struct command rows[] = {
    {"bf.add", ROUTE(CHANGE), 3, KEYS(1, 1, 1, "RW insert"), .flags = WRITE | OOM, FILTERS,
     .complexity = PER_LAYER, .summary = "Adds an item to a Bloom filter; says whether it is new.",
     .syntax = "key item", .value = value_bf_add, ADDS},
    {"bf.card", ROUTE(READ), 2, KEYS(1, 1, 1, "RO access"), .flags = READS | FAST, FILTERS,
     .complexity = PER_LAYER, .summary = "Counts the items that were new when they were added.",
     .syntax = "key", .value = value_bf_card},
    {"bf.exists", ROUTE(READ), 3, KEYS(1, 1, 1, "RO access"), .flags = READS | FAST, FILTERS,
     .complexity = PER_LAYER, .summary = "Says whether an item has probably been added.",
     .syntax = "key item", .value = value_bf_exists},
    {"bf.info", ROUTE(READ), -2, KEYS(1, 1, 1, "RO access"), .flags = READS | FAST, FILTERS,
     .complexity = PER_LAYER, .summary = "Shows the capacity, size and fill of a filter.",
     .syntax = "key [field: CAPACITY|SIZE|FILTERS|ITEMS|EXPANSION]", .value = value_bf_info},
    {"bf.insert", ROUTE(CHANGE), -4, KEYS(1, 1, 1, "RW insert"), .flags = WRITE | OOM, FILTERS,
     .complexity = PER_ITEM,
     .summary = "Adds items, and creates the filter with these settings if there is none.",
     .syntax = "key [CAPACITY capacity] [ERROR error] [EXPANSION expansion] [NOCREATE] "
               "[NONSCALING] ITEMS item...",
     .value = value_bf_insert, ADDS},
    {"bf.madd", ROUTE(CHANGE), -3, KEYS(1, 1, 1, "RW insert"), .flags = WRITE | OOM, FILTERS,
     .complexity = PER_ITEM, .summary = "Adds items; says of each whether it is new.",
     .syntax = "key item...", .value = value_bf_madd, ADDS},
    {"bf.mexists", ROUTE(READ), -3, KEYS(1, 1, 1, "RO access"), .flags = READS, FILTERS,
     .complexity = PER_ITEM, .summary = "Says of each item whether it has probably been added.",
     .syntax = "key item...", .value = value_bf_mexists},
    {"bf.reserve", ROUTE(CHANGE), -4, KEYS(1, 1, 1, "RW insert"), .flags = WRITE | OOM | FAST,
     FILTERS, .complexity = "O(1)",
     .summary = "Creates an empty filter with an error rate and a capacity.",
     .syntax = "key error-rate capacity [EXPANSION expansion] [NONSCALING]",
     .value = value_bf_reserve, EVENTS(EVENT("bf.reserve", MODULE, IF_POSITIVE))},
};

const struct command_table bloom_rows = {.rows = rows, .count = COUNT(rows)};
