/* Finds the values that a path leads to, depth first. See json_path.h.
 *
 * Filters compare as in RedisJSON: a comparison holds if it does for any value of its paths, and !=
 * holds where == does not. Numbers compare by their values, and only numbers and strings have an
 * order. */
#include <stdio.h>

#include "base/bounds.h"
#include "exec/types/json/json_path.h"
#include "exec/types/json/json_regex.h"

/* Bounds the stack: each filter can begin at the root again. */
#define MOST_RECURSION (3 * JSON_MOST_DEPTH)

#define REGEX_STEPS 32 /* so much work of a pattern is a step */

/* The same where a job would take over. A search may be tried twice in one iteration of the loop,
 * by the client's node and by the owner. */
#define REGEX_STEPS_BEFORE_JOB 8
#define QUOTED_PATTERN_BYTES 80

struct matcher {
    struct document *document;
    const struct document_node *root;
    unsigned recursion;
    struct buf left, right; /* for strings that have escapes */
    struct json_regex regex;
    struct resp_slice pattern; /* from which that was last compiled */
    bool is_compiled;
};

/* Where the matches of one path go. */
struct search {
    struct matcher *matcher;
    const struct json_step *until;
    struct buf *all; /* NULL: the search ends with the first one that passes */
    bool is_found;
    /* Of a side of a comparison; else all matches pass. */
    const struct json_filter *comparison;
    const struct document_node *current; /* what @ stands for */
    const struct document_node *left;    /* NULL: this is the search for it */
};

static void follow(struct search *search, const struct json_step *step,
                   const struct document_node *node);

static bool goes_on(const struct search *search) {
    return !search->is_found && !search->matcher->document->is_exhausted;
}

/* ---- filters --------------------------------------------------------------------------------- */

static bool passes(const struct search *search, const struct document_node *node);

/* True if a value of `term` passes. */
static bool finds(struct search search, const struct json_term *term) {
    if (term->kind == TERM_LITERAL)
        return passes(&search, &(struct document_node){.value = term->literal});
    follow(&search, term->steps, term->kind == TERM_ROOT ? search.matcher->root : search.current);
    return search.is_found;
}

static bool decode(struct matcher *matcher, const struct json_element *string, struct buf *room,
                   struct resp_slice *out) {
    if (string->type != JSON_STRING ||
        !document_spend(matcher->document, string->body.len / DOCUMENT_STEP_BYTES))
        return false;
    const enum rd_err err = json_text_string(string->body, room, out);
    elements_note(matcher->document->elements, err);
    return err == RD_OK;
}

/* False: they have no order. */
static bool compare(struct matcher *matcher, const struct json_element *a,
                    const struct json_element *b, int *order) {
    struct resp_slice left;
    struct resp_slice right;
    if (json_is_number(a->type) && json_is_number(b->type)) {
        const struct json_number x = json_text_number(a->body);
        const struct json_number y = json_text_number(b->body);
        *order = x.is_integer && y.is_integer ? (x.whole > y.whole) - (x.whole < y.whole)
                                              : (x.real > y.real) - (x.real < y.real);
        return true;
    }
    if (!decode(matcher, a, &matcher->left, &left) || !decode(matcher, b, &matcher->right, &right))
        return false;
    *order = resp_slice_compare(left, right);
    return true;
}

static void refuse_pattern(struct document *document, struct resp_slice pattern, size_t at) {
    char *error = document_alloc(document, JSON_ERROR_BYTES);
    if (error != NULL)
        (void)snprintf(error, JSON_ERROR_BYTES,
                       "ERR the pattern '%.*s' is wrong or not supported, near position %zu",
                       (int)least(pattern.len, QUOTED_PATTERN_BYTES), (const char *)pattern.data,
                       at);
    document->error = error;
}

static bool compile(struct matcher *matcher, const struct json_element *pattern) {
    struct document *document = matcher->document;
    struct resp_slice text;
    size_t read_bytes = 0;
    if (pattern->body.data == matcher->pattern.data && pattern->body.len == matcher->pattern.len)
        return matcher->is_compiled;
    if (!decode(matcher, pattern, &matcher->right, &text))
        return false;
    const enum rd_err err = json_regex_compile(text, &matcher->regex, &read_bytes);
    elements_note(document->elements, err == RD_ENOMEM ? err : RD_OK);
    if (err == RD_EPROTO)
        refuse_pattern(document, text, read_bytes);
    document->is_exhausted |= err == RD_ETOOLARGE || err == RD_EPROTO;
    (void)document_spend(document, (text.len + json_regex_size(&matcher->regex)) / REGEX_STEPS);
    matcher->pattern = pattern->body;
    matcher->is_compiled = err == RD_OK;
    return matcher->is_compiled;
}

static bool matches(struct matcher *matcher, const struct json_element *string,
                    const struct json_element *pattern) {
    struct document *document = matcher->document;
    struct resp_slice text;
    uint64_t work = 0;
    if (!compile(matcher, pattern) || !decode(matcher, string, &matcher->left, &text))
        return false;
    document_allow_search(document, string->body);
    const uint64_t steps = document->steps_left + document->search_steps_left + 1;
    const uint64_t step_work = document->has_search_steps ? REGEX_STEPS : REGEX_STEPS_BEFORE_JOB;
    const bool is_found = json_regex_find(&matcher->regex, text, steps * step_work, &work);
    return document_spend_on_search(document, work / step_work) && is_found;
}

static bool holds_between(struct matcher *matcher, enum json_test test,
                          const struct document_node *a, const struct document_node *b) {
    struct document *document = matcher->document;
    int order = 0;
    if (test == TEST_MATCHES)
        return matches(matcher, &a->value, &b->value);
    if (!compare(matcher, &a->value, &b->value, &order))
        return test != TEST_LESS && test != TEST_GREATER &&
               document_equal(document, a, document, b);
    if (order == 0)
        return test == TEST_EQUAL || test == TEST_AT_MOST || test == TEST_AT_LEAST;
    return order < 0 ? test == TEST_LESS || test == TEST_AT_MOST
                     : test == TEST_GREATER || test == TEST_AT_LEAST;
}

/* For != it looks for a pair that is equal. */
static bool passes(const struct search *search, const struct document_node *node) {
    const struct json_filter *comparison = search->comparison;
    if (comparison == NULL)
        return true;
    if (search->left == NULL) {
        struct search right = *search;
        right.left = node;
        return finds(right, &comparison->right);
    }
    const enum json_test test = comparison->test == TEST_UNEQUAL ? TEST_EQUAL : comparison->test;
    return holds_between(search->matcher, test, search->left, node);
}

static bool holds(struct matcher *matcher, const struct json_filter *filter,
                  const struct document_node *current) {
    struct search search = {.matcher = matcher, .current = current};
    if (!document_spend(matcher->document, 1))
        return false;
    if (filter->test == TEST_NOT)
        return !holds(matcher, filter->first, current);
    if (filter->test == TEST_ALL || filter->test == TEST_ANY) {
        const struct json_filter *part = filter->first;
        while (part != NULL && holds(matcher, part, current) == (filter->test == TEST_ALL))
            part = part->next;
        return (part == NULL) == (filter->test == TEST_ALL);
    }
    search.comparison = filter->test == TEST_EXISTS ? NULL : filter;
    return finds(search, &filter->left) != (filter->test == TEST_UNEQUAL);
}

/* ---- steps ----------------------------------------------------------------------------------- */

static int64_t clamp(int64_t index, int64_t count, int64_t low, int64_t high) {
    index += index < 0 ? count : 0;
    return index < low ? low : index > high ? high : index;
}

static void select_items(struct search *search, const struct json_step *step,
                         const struct json_selector *selector, const struct document_node *array) {
    struct document *document = search->matcher->document;
    const struct document_range range = document_range(document, document_id(&array->value));
    const int64_t count = range.count;
    const int64_t stride = selector->kind == SELECT_INDEX ? 1 : selector->step;
    const int64_t low = stride < 0 ? -1 : 0; /* the bounds, of which one is before or behind all */
    const int64_t high = count + low;
    int64_t at = stride < 0 ? high : low;
    int64_t end = stride < 0 ? low : high;
    struct document_node item;
    at = selector->has_start ? clamp(selector->start, count, low, high) : at;
    end = selector->has_end ? clamp(selector->end, count, low, high) : end;
    if (selector->kind == SELECT_INDEX && at < end)
        end = selector->start < -count ? at : at + 1;
    for (; stride != 0 && (stride > 0 ? at < end : at > end) && goes_on(search); at += stride) {
        if (!document_child(document, array, range.first + (uint32_t)at, &item))
            return;
        follow(search, step->next, &item);
    }
}

/* Follows `next` from each child that passes `filter`, which may be NULL. */
static void select_children(struct search *search, const struct json_step *next,
                            const struct json_filter *filter, const struct document_node *node) {
    struct document_walk walk;
    const struct document_node *child = NULL;
    document_walk_begin(search->matcher->document, node, &walk);
    while (goes_on(search) && (child = document_walk_next(&walk)) != NULL)
        if (filter == NULL || holds(search->matcher, filter, child))
            follow(search, next, child);
    document_walk_end(&walk);
}

static void apply(struct search *search, const struct json_step *step,
                  const struct json_selector *selector, const struct document_node *node) {
    struct document *document = search->matcher->document;
    struct document_node member;
    if (!document_spend(document, 1 + selector->name.len / DOCUMENT_STEP_BYTES))
        return;
    if (selector->kind == SELECT_ALL || selector->kind == SELECT_FILTER)
        select_children(search, step->next, selector->filter, node);
    else if (selector->kind != SELECT_NAME && node->value.type == JSON_ARRAY)
        select_items(search, step, selector, node);
    else if (selector->kind == SELECT_NAME &&
             document_member(document, node, selector->name, &member))
        follow(search, step->next, &member);
}

static void follow(struct search *search, const struct json_step *step,
                   const struct document_node *node) {
    struct matcher *matcher = search->matcher;
    matcher->document->is_exhausted |= matcher->recursion == MOST_RECURSION;
    if (!document_spend(matcher->document, 1))
        return;
    if (step == search->until) {
        if (search->all != NULL)
            elements_note(matcher->document->elements, buf_append(search->all, node, sizeof *node));
        else
            search->is_found = passes(search, node);
        return;
    }
    if (!json_is_container(node->value.type))
        return;
    matcher->recursion++;
    for (const struct json_selector *selector = step->selectors;
         selector != NULL && goes_on(search); selector = selector->next)
        apply(search, step, selector, node);
    if (step->descends && goes_on(search))
        select_children(search, step, NULL, node);
    matcher->recursion--;
}

void json_path_match(struct document *document, const struct document_node *root,
                     const struct json_step *steps, const struct json_step *until,
                     struct buf *matches) {
    struct matcher matcher = {.document = document, .root = root};
    struct search search = {.matcher = &matcher, .until = until, .all = matches};
    if (steps != NULL && steps->descends)
        (void)elements_have_all(document->elements);
    follow(&search, steps, root);
    buf_free(&matcher.left);
    buf_free(&matcher.right);
    json_regex_free(&matcher.regex);
}
