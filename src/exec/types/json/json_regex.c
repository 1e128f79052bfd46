/* Thompson's construction, and a search that keeps all states at once. See json_regex.h.
 *
 * Jumps are relative, so a part of a program can be moved and repeated. */
#include "exec/types/json/json_regex.h"

#include "base/bounds.h"
#include "exec/types/json/json_text.h"

#define NONE UINT32_MAX /* the character before a text and behind it; a repetition without an end */
#define LAST_CHARACTER 0x10ffff
#define MOST_GROUPS 32 /* within each other */

enum operation {
    OP_CLASS, /* takes a character in one of the `high` RANGEs that follow; `low`: in none */
    OP_RANGE,
    OP_SPLIT, /* goes on with the next, and also `jump` further */
    OP_JUMP,
    OP_BEGIN,
    OP_END,
    OP_BOUNDARY /* between a word and none; `low`: anywhere else */
};

struct instruction {
    enum operation operation;
    int32_t jump;
    uint32_t low, high;
};

size_t json_regex_size(const struct json_regex *regex) {
    return buf_len(&regex->program) / sizeof(struct instruction);
}

static struct instruction *program_of(const struct json_regex *regex) {
    return (struct instruction *)(void *)buf_data(&regex->program);
}

/* ---- compiling ------------------------------------------------------------------------------- */

struct compiler {
    struct json_regex *regex;
    struct resp_slice rest;
    enum rd_err err;
};

static size_t here(const struct compiler *compiler) {
    return json_regex_size(compiler->regex);
}

static bool fail(struct compiler *compiler, enum rd_err err) {
    compiler->err = err;
    return false;
}

static bool take(struct compiler *compiler, const char *word) {
    if (!resp_slice_begins(compiler->rest, word))
        return false;
    compiler->rest.data += strlen(word);
    compiler->rest.len -= strlen(word);
    return true;
}

static bool take_character(struct compiler *compiler, uint32_t *out) {
    return (compiler->rest.len > 0 && json_text_take_character(&compiler->rest, out)) ||
           fail(compiler, RD_EPROTO);
}

static bool insert(struct compiler *compiler, size_t at, struct instruction instruction) {
    const size_t count = here(compiler);
    if (count == JSON_REGEX_MOST_SIZE)
        return fail(compiler, RD_ETOOLARGE);
    if (buf_append(&compiler->regex->program, &instruction, sizeof instruction) != RD_OK)
        return fail(compiler, RD_ENOMEM);
    struct instruction *program = program_of(compiler->regex);
    memmove(&program[at + 1], &program[at], (count - at) * sizeof instruction);
    program[at] = instruction;
    return true;
}

static bool add(struct compiler *compiler, enum operation operation, uint32_t low, uint32_t high) {
    return insert(compiler, here(compiler), (struct instruction){operation, 0, low, high});
}

static bool add_jump(struct compiler *compiler, size_t at, enum operation operation, int64_t jump) {
    return insert(compiler, at, (struct instruction){operation, .jump = (int32_t)jump});
}

/* `pairs`: the ends of ranges, in order. */
static bool add_ranges(struct compiler *compiler, const char *pairs, bool is_opposite) {
    uint32_t next = 0;
    for (; *pairs != '\0'; next = (uint32_t)pairs[1] + 1, pairs += 2)
        if (!(is_opposite ? add(compiler, OP_RANGE, next, (uint32_t)pairs[0] - 1)
                          : add(compiler, OP_RANGE, (uint32_t)pairs[0], (uint32_t)pairs[1])))
            return false;
    return !is_opposite || add(compiler, OP_RANGE, next, LAST_CHARACTER);
}

static bool is_word(uint32_t code) {
    return code == '_' || (code >= '0' && code <= '9') ||
           ((code | ' ') >= 'a' && (code | ' ') <= 'z');
}

/* One character, which may be escaped. */
static bool take_literal(struct compiler *compiler, uint32_t *out) {
    static const char letters[] = "tnvfr"; /* in the order of their codes */
    const bool is_escaped = take(compiler, "\\");
    if (!take_character(compiler, out))
        return false;
    if (!is_escaped || !is_word(*out))
        return true;
    const char *letter = strchr(letters, (int)*out);
    *out = letter != NULL ? (uint32_t)('\t' + (letter - letters)) : 0;
    return letter != NULL || fail(compiler, RD_EPROTO);
}

/* A character, an escape for many, or in brackets a range. */
static bool add_member(struct compiler *compiler, bool is_in_brackets) {
    static const struct {
        const char *escape, *opposite, *pairs;
    } classes[] = {{"\\d", "\\D", "09"}, {"\\w", "\\W", "09AZ__az"}, {"\\s", "\\S", "\t\r  "}};
    uint32_t low = 0;
    for (size_t i = 0; i < sizeof classes / sizeof *classes; i++) {
        const bool is_opposite = take(compiler, classes[i].opposite);
        if (is_opposite || take(compiler, classes[i].escape))
            return add_ranges(compiler, classes[i].pairs, is_opposite);
    }
    if (!take_literal(compiler, &low))
        return false;
    uint32_t high = low;
    if (is_in_brackets && !resp_slice_begins(compiler->rest, "-]") && take(compiler, "-") &&
        !take_literal(compiler, &high))
        return false;
    return low <= high ? add(compiler, OP_RANGE, low, high) : fail(compiler, RD_EPROTO);
}

static bool add_class(struct compiler *compiler) {
    const size_t first = here(compiler);
    const bool is_in_brackets = take(compiler, "[");
    if (!add(compiler, OP_CLASS, is_in_brackets && take(compiler, "^"), 0))
        return false;
    do {
        if (!(!is_in_brackets && take(compiler, ".") ? add_ranges(compiler, "\n\n", true)
                                                     : add_member(compiler, is_in_brackets)))
            return false;
    } while (is_in_brackets && !take(compiler, "]"));
    program_of(compiler->regex)[first].high = (uint32_t)(here(compiler) - first - 1);
    return true;
}

static bool add_choice(struct compiler *compiler, unsigned depth);

static bool add_atom(struct compiler *compiler, unsigned depth) {
    if (take(compiler, "(?:") || take(compiler, "("))
        return add_choice(compiler, depth + 1) &&
               (take(compiler, ")") || fail(compiler, RD_EPROTO));
    if (take(compiler, "^"))
        return add(compiler, OP_BEGIN, 0, 0);
    if (take(compiler, "$"))
        return add(compiler, OP_END, 0, 0);
    const bool is_boundary = take(compiler, "\\b");
    if (is_boundary || take(compiler, "\\B"))
        return add(compiler, OP_BOUNDARY, !is_boundary, 0);
    if (take(compiler, "*") || take(compiler, "+") || take(compiler, "?") || take(compiler, "{"))
        return fail(compiler, RD_EPROTO);
    return add_class(compiler);
}

/* NONE if there is no digit. */
static uint32_t take_count(struct compiler *compiler) {
    struct resp_slice *rest = &compiler->rest;
    uint32_t count = NONE;
    for (; rest->len > 0 && rest->data[0] >= '0' && rest->data[0] <= '9'; rest->data++, rest->len--)
        count = (uint32_t)least((count == NONE ? 0 : count * 10) + rest->data[0] - '0',
                                JSON_REGEX_MOST_SIZE + 1);
    return count;
}

/* Repeats what has been added from `first` on. The original is left out in the end. */
static bool repeat(struct compiler *compiler, size_t first, uint32_t low, uint32_t high) {
    const size_t len = here(compiler) - first;
    const uint32_t copies = len == 0 ? 0 : high == NONE ? low + 1 : high;
    for (uint32_t i = 0; i < copies; i++) {
        const bool loops = i == low && high == NONE;
        if (i >= low && !add_jump(compiler, here(compiler), OP_SPLIT, (int64_t)len + 1 + loops))
            return false;
        for (size_t k = 0; k < len; k++)
            if (!insert(compiler, here(compiler), program_of(compiler->regex)[first + k]))
                return false;
        if (loops && !add_jump(compiler, here(compiler), OP_JUMP, -(int64_t)len - 1))
            return false;
    }
    if (len > 0) {
        struct instruction *program = program_of(compiler->regex);
        const size_t count = here(compiler) - len;
        memmove(&program[first], &program[first + len], (count - first) * sizeof *program);
        buf_truncate(&compiler->regex->program, count * sizeof *program);
    }
    return true;
}

/* Whether a repetition is lazy does not change whether there is a match. */
static bool add_repeated(struct compiler *compiler, unsigned depth) {
    const size_t first = here(compiler);
    uint32_t low = 0;
    uint32_t high = NONE;
    if (!add_atom(compiler, depth))
        return false;
    if (take(compiler, "{")) {
        low = take_count(compiler);
        high = take(compiler, ",") ? take_count(compiler) : low;
        if (low == NONE || low > high || !take(compiler, "}"))
            return fail(compiler, RD_EPROTO);
    } else if (take(compiler, "+")) {
        low = 1;
    } else if (take(compiler, "?")) {
        high = 1;
    } else if (!take(compiler, "*")) {
        return true;
    }
    (void)take(compiler, "?");
    return repeat(compiler, first, low, high);
}

static bool add_sequence(struct compiler *compiler, unsigned depth) {
    while (compiler->rest.len > 0 && compiler->rest.data[0] != '|' && compiler->rest.data[0] != ')')
        if (!add_repeated(compiler, depth))
            return false;
    return true;
}

/* The jump at the end of each alternative leads to that of the next one. */
static bool add_choice(struct compiler *compiler, unsigned depth) {
    if (depth > MOST_GROUPS)
        return fail(compiler, RD_ETOOLARGE);
    for (bool is_first = true;; is_first = false) {
        const size_t first = here(compiler);
        if (!add_sequence(compiler, depth))
            return false;
        const bool has_next = take(compiler, "|");
        if (has_next && !add_jump(compiler, first, OP_SPLIT, (int64_t)(here(compiler) - first) + 2))
            return false;
        if (!is_first)
            program_of(compiler->regex)[first - 1].jump = (int32_t)(here(compiler) - first + 1);
        if (!has_next)
            return true;
        if (!add(compiler, OP_JUMP, 0, 0))
            return false;
    }
}

/* For each instruction a search has a mark, a place in two lists, and two on a stack. */
#define THREAD_WORDS 5

enum rd_err json_regex_compile(struct resp_slice pattern, struct json_regex *regex) {
    struct compiler compiler = {.regex = regex, .rest = pattern};
    uint8_t *unused = NULL;
    buf_truncate(&regex->program, 0);
    regex->ignores_case = take(&compiler, "(?i)");
    if (pattern.len > JSON_REGEX_MOST_SIZE)
        return RD_ETOOLARGE;
    if (!add_choice(&compiler, 0))
        return compiler.err;
    return compiler.rest.len > 0
               ? RD_EPROTO
               : buf_reserve(&regex->threads,
                             (here(&compiler) + 1) * THREAD_WORDS * sizeof(uint32_t), &unused);
}

void json_regex_free(struct json_regex *regex) {
    buf_free(&regex->program);
    buf_free(&regex->threads);
}

/* ---- searching ------------------------------------------------------------------------------- */

struct machine {
    const struct instruction *program;
    uint32_t size;
    uint32_t *marks, position; /* an instruction with this mark has been reached at this position */
    uint32_t *waiting, waiting_count; /* classes that wait for `next` */
    uint32_t *stack;
    uint32_t previous, next; /* the characters on both sides */
    uint64_t work;
};

static bool passes(const struct machine *machine, const struct instruction *at) {
    if (at->operation == OP_BOUNDARY)
        return (is_word(machine->previous) != is_word(machine->next)) != (at->low != 0);
    return at->operation == OP_SPLIT || (at->operation == OP_BEGIN && machine->previous == NONE) ||
           (at->operation == OP_END && machine->next == NONE);
}

/* Runs from an instruction to all classes that it leads to. True: it leads to the end. */
static bool reach(struct machine *machine, uint32_t from) {
    size_t depth = 0;
    machine->stack[depth++] = from;
    while (depth > 0) {
        const uint32_t index = machine->stack[--depth];
        machine->work++;
        if (index == machine->size)
            return true;
        if (machine->marks[index] == machine->position)
            continue;
        const struct instruction *at = &machine->program[index];
        machine->marks[index] = machine->position;
        if (at->operation == OP_CLASS)
            machine->waiting[machine->waiting_count++] = index;
        if (at->operation == OP_SPLIT || at->operation == OP_JUMP)
            machine->stack[depth++] = index + (uint32_t)at->jump;
        if (passes(machine, at))
            machine->stack[depth++] = index + 1;
    }
    return false;
}

static bool has_character(const struct instruction *class, uint32_t code, bool ignores_case) {
    const bool is_letter = (code | ' ') >= 'a' && (code | ' ') <= 'z';
    const uint32_t other = ignores_case && is_letter ? code ^ ' ' : code;
    bool is_in = false;
    for (const struct instruction *range = class + 1; range <= class + class->high; range++)
        is_in |= (code >= range->low && code <= range->high) ||
                 (other >= range->low && other <= range->high);
    return is_in != (class->low != 0);
}

bool json_regex_find(struct json_regex *regex, struct resp_slice text, uint64_t most_work,
                     uint64_t *work) {
    const size_t size = json_regex_size(regex);
    uint32_t *words = (uint32_t *)(void *)buf_data(&regex->threads);
    uint32_t *taken = words + size; /* the instructions behind classes that have had a character */
    uint32_t taken_count = 0;
    struct machine machine = {program_of(regex),
                              (uint32_t)size,
                              words,
                              .waiting = words + 2 * size,
                              .stack = words + 3 * size,
                              .next = NONE,
                              .work = *work + size / 16};
    bool is_found = false;
    memset(words, 0, size * sizeof *words);
    do {
        machine.position++;
        machine.previous = machine.next;
        machine.next = NONE;
        machine.waiting_count = 0;
        if (text.len > 0)
            (void)json_text_take_character(&text, &machine.next);
        is_found = reach(&machine, 0);
        while (!is_found && taken_count > 0)
            is_found = reach(&machine, taken[--taken_count]);
        for (uint32_t i = 0; !is_found && i < machine.waiting_count; i++) {
            const struct instruction *class = &machine.program[machine.waiting[i]];
            machine.work += class->high;
            if (has_character(class, machine.next, regex->ignores_case))
                taken[taken_count++] = machine.waiting[i] + 1 + class->high;
        }
    } while (!is_found && machine.next != NONE && machine.work <= most_work);
    *work = machine.work;
    return is_found;
}
