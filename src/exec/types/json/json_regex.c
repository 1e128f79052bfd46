/* Thompson's construction, and a search that keeps all states at once. See json_regex.h.
 *
 * Jumps are relative, so a part of a program can be moved and repeated. */
#include "exec/types/json/json_regex.h"

#include <ctype.h>

#include "base/bounds.h"
#include "exec/types/json/json_text.h"
#include "exec/types/json/json_unicode.h"

#define NONE UINT32_MAX /* the character before a text and behind it; a repetition without an end */
#define MOST_GROUPS 32  /* within each other */

enum operation {
    OP_CLASS,      /* takes a character that is in one of the `high` members that follow */
    OP_RANGE,      /* this and the next four are members */
    OP_CATEGORIES, /* `low`: as of json_unicode_categories */
    OP_POSIX,      /* `low`: an index of posix_classes */
    OP_WORD,
    OP_SPACE,
    OP_SPLIT, /* goes on with the next, and also `jump` further */
    OP_JUMP,
    OP_BEGIN, /* of the text; `low`: or of a line */
    OP_END,
    OP_BOUNDARY, /* between a word and none */
    OP_WORD_BEGIN,
    OP_WORD_END
};

struct instruction {
    enum operation operation;
    int32_t jump;
    uint32_t low, high;
    bool is_negated;   /* of a class, a member or a boundary */
    bool ignores_case; /* of a class */
};

/* `pairs`: the ends of ranges. */
static const struct {
    const char *name, *pairs;
    size_t len;
} posix_classes[] = {
#define POSIX(name, pairs) {name ":]", pairs, sizeof(pairs) - 1}
    POSIX("alnum", "09AZaz"),
    POSIX("alpha", "AZaz"),
    POSIX("ascii", "\0\x7f"),
    POSIX("blank", "\t\t  "),
    POSIX("cntrl", "\0\x1f\x7f\x7f"),
    POSIX("digit", "09"),
    POSIX("graph", "!~"),
    POSIX("lower", "az"),
    POSIX("print", " ~"),
    POSIX("punct", "!/:@[`{~"),
    POSIX("space", "\t\r  "),
    POSIX("upper", "AZ"),
    POSIX("word", "09AZ__az"),
    POSIX("xdigit", "09AFaf")};

size_t json_regex_size(const struct json_regex *regex) {
    return buf_len(&regex->program) / sizeof(struct instruction);
}

static struct instruction *program_of(const struct json_regex *regex) {
    return (struct instruction *)(void *)buf_data(&regex->program);
}

/* ---- compiling ------------------------------------------------------------------------------- */

/* They hold up to the end of their group. */
struct flags {
    bool ignores_case;  /* i */
    bool has_lines;     /* m */
    bool dot_takes_all; /* s */
};

struct compiler {
    struct flags flags;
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

static bool add(struct compiler *compiler, struct instruction instruction) {
    return insert(compiler, here(compiler), instruction);
}

static bool add_jump(struct compiler *compiler, size_t at, enum operation operation, int64_t jump) {
    return insert(compiler, at, (struct instruction){operation, .jump = (int32_t)jump});
}

/* Takes what stands in braces if the first of them is there, or else `len` bytes. */
static bool take_argument(struct compiler *compiler, size_t len, struct resp_slice *out) {
    struct resp_slice *rest = &compiler->rest;
    const bool has_braces = take(compiler, "{");
    const uint8_t *end = has_braces ? memchr(rest->data, '}', rest->len) : NULL;
    if (has_braces ? end == NULL : rest->len < len)
        return fail(compiler, RD_EPROTO);
    *out = has_braces ? bytes_between(rest->data, end) : (struct resp_slice){rest->data, len};
    rest->data += out->len + has_braces;
    rest->len -= out->len + has_braces;
    return true;
}

static bool take_hex(struct compiler *compiler, size_t len, uint32_t *out) {
    struct resp_slice digits;
    if (!take_argument(compiler, len, &digits))
        return false;
    *out = 0;
    for (size_t i = 0; i < digits.len && *out <= JSON_UNICODE_LAST; i++) {
        const uint8_t digit = digits.data[i];
        if (!isxdigit(digit))
            return fail(compiler, RD_EPROTO);
        *out = *out * 16 + (uint32_t)(isdigit(digit) ? digit - '0' : (digit | ' ') - 'a' + 10);
    }
    return (digits.len > 0 && *out <= JSON_UNICODE_LAST) || fail(compiler, RD_EPROTO);
}

/* One character, which may be escaped. */
static bool take_literal(struct compiler *compiler, uint32_t *out) {
    static const char letters[] = "atnvfr";
    static const char controls[] = "\a\t\n\v\f\r";
    const bool is_escaped = take(compiler, "\\");
    if (!take_character(compiler, out))
        return false;
    if (!is_escaped || *out > 'z' || !isalnum((int)*out))
        return true;
    if (*out == 'x' || *out == 'u' || *out == 'U')
        return take_hex(compiler, *out == 'x' ? 2 : *out == 'u' ? 4 : 8, out);
    const char *letter = strchr(letters, (int)*out);
    *out = letter != NULL ? (uint32_t)controls[letter - letters] : 0;
    return letter != NULL || fail(compiler, RD_EPROTO);
}

/* Behind \p or \P. */
static bool add_categories(struct compiler *compiler, bool is_negated) {
    struct resp_slice name;
    if (!take_argument(compiler, 1, &name))
        return false;
    const uint32_t categories = json_unicode_categories(name);
    return categories != 0 ? add(compiler, (struct instruction){OP_CATEGORIES, .low = categories,
                                                                .is_negated = is_negated})
                           : fail(compiler, RD_EPROTO);
}

/* Behind "[:". */
static bool add_posix_class(struct compiler *compiler) {
    const bool is_negated = take(compiler, "^");
    for (uint32_t i = 0; i < sizeof posix_classes / sizeof *posix_classes; i++)
        if (take(compiler, posix_classes[i].name))
            return add(compiler,
                       (struct instruction){OP_POSIX, .low = i, .is_negated = is_negated});
    return fail(compiler, RD_EPROTO);
}

/* In brackets: true if what comes is a class within the class, or an operation on two classes.
 * A bracket that is never closed stands for itself. */
static bool is_set_operation(struct resp_slice rest) {
    size_t depth = 1;
    if (!resp_slice_begins(rest, "["))
        return resp_slice_begins(rest, "&&") || resp_slice_begins(rest, "--") ||
               resp_slice_begins(rest, "~~");
    for (size_t i = 0; i < rest.len && depth > 0; i += rest.data[i] == '\\' ? 2 : 1)
        depth = depth + (rest.data[i] == '[') - (rest.data[i] == ']');
    return depth == 0;
}

/* A character, or in brackets a range. */
static bool add_range(struct compiler *compiler, bool is_in_brackets) {
    struct instruction range = {.operation = OP_RANGE};
    if (is_in_brackets && is_set_operation(compiler->rest))
        return fail(compiler, RD_EPROTO);
    if (!take_literal(compiler, &range.low))
        return false;
    range.high = range.low;
    if (is_in_brackets && !resp_slice_begins(compiler->rest, "-]") &&
        !resp_slice_begins(compiler->rest, "--") && take(compiler, "-") &&
        !take_literal(compiler, &range.high))
        return false;
    if (compiler->flags.ignores_case && range.low == range.high)
        range.low = range.high = json_unicode_fold(range.low);
    return range.low <= range.high ? add(compiler, range) : fail(compiler, RD_EPROTO);
}

static bool add_member(struct compiler *compiler, bool is_in_brackets) {
    static const struct {
        const char *escape, *opposite;
        enum operation operation;
    } classes[] = {
        {"\\d", "\\D", OP_CATEGORIES}, {"\\w", "\\W", OP_WORD}, {"\\s", "\\S", OP_SPACE}};
    for (size_t i = 0; i < sizeof classes / sizeof *classes; i++) {
        const bool is_negated = take(compiler, classes[i].opposite);
        if (is_negated || take(compiler, classes[i].escape))
            return add(compiler,
                       (struct instruction){classes[i].operation, .is_negated = is_negated,
                                            .low = json_unicode_categories(resp_slice_text("Nd"))});
    }
    const bool is_negated = take(compiler, "\\P");
    if (is_negated || take(compiler, "\\p"))
        return add_categories(compiler, is_negated);
    if (is_in_brackets && take(compiler, "[:"))
        return add_posix_class(compiler);
    return add_range(compiler, is_in_brackets);
}

static bool add_class(struct compiler *compiler) {
    const size_t first = here(compiler);
    const bool is_in_brackets = take(compiler, "[");
    compiler->regex->ignores_case |= compiler->flags.ignores_case;
    if (!add(compiler,
             (struct instruction){OP_CLASS, .is_negated = is_in_brackets && take(compiler, "^"),
                                  .ignores_case = compiler->flags.ignores_case}))
        return false;
    do {
        if (!add_member(compiler, is_in_brackets))
            return false;
    } while (is_in_brackets && !take(compiler, "]"));
    program_of(compiler->regex)[first].high = (uint32_t)(here(compiler) - first - 1);
    return true;
}

static bool add_dot(struct compiler *compiler) {
    const uint32_t left_out = compiler->flags.dot_takes_all ? 0 : 1;
    return add(compiler, (struct instruction){OP_CLASS, .high = left_out, .is_negated = true}) &&
           (left_out == 0 ||
            add(compiler, (struct instruction){OP_RANGE, .low = '\n', .high = '\n'}));
}

/* Behind "(?". Whether repetitions are lazy (U) does not change whether there is a match, and
 * Unicode (u) is always on. */
static void take_flags(struct compiler *compiler) {
    struct flags *flags = &compiler->flags;
    for (bool is_on = true;;) {
        if (take(compiler, "i"))
            flags->ignores_case = is_on;
        else if (take(compiler, "m"))
            flags->has_lines = is_on;
        else if (take(compiler, "s"))
            flags->dot_takes_all = is_on;
        else if (is_on && take(compiler, "-"))
            is_on = false;
        else if (!take(compiler, "U") && !(is_on && take(compiler, "u")))
            return;
    }
}

/* Behind "<". Nothing refers to it. */
static bool take_group_name(struct compiler *compiler) {
    uint32_t code = 0;
    do {
        if (!take_character(compiler, &code) || !json_unicode_is_word(code))
            return fail(compiler, RD_EPROTO);
    } while (!take(compiler, ">"));
    return true;
}

static bool add_choice(struct compiler *compiler, unsigned depth);

/* Behind "(". Flags alone are no group, and stay. */
static bool add_group(struct compiler *compiler, unsigned depth) {
    const struct flags outside = compiler->flags;
    if (take(compiler, "?P<") || take(compiler, "?<")) {
        if (!take_group_name(compiler))
            return false;
    } else if (take(compiler, "?")) {
        take_flags(compiler);
        if (take(compiler, ")"))
            return true;
        if (!take(compiler, ":"))
            return fail(compiler, RD_EPROTO);
    }
    const bool is_added =
        add_choice(compiler, depth + 1) && (take(compiler, ")") || fail(compiler, RD_EPROTO));
    compiler->flags = outside;
    return is_added;
}

static bool add_atom(struct compiler *compiler, unsigned depth) {
    const struct {
        const char *text;
        struct instruction instruction;
    } anchors[] = {{"^", {OP_BEGIN, .low = compiler->flags.has_lines}},
                   {"$", {OP_END, .low = compiler->flags.has_lines}},
                   {"\\A", {.operation = OP_BEGIN}},
                   {"\\z", {.operation = OP_END}},
                   {"\\b", {.operation = OP_BOUNDARY}},
                   {"\\B", {OP_BOUNDARY, .is_negated = true}},
                   {"\\<", {.operation = OP_WORD_BEGIN}},
                   {"\\>", {.operation = OP_WORD_END}}};
    if (take(compiler, "("))
        return add_group(compiler, depth);
    for (size_t i = 0; i < sizeof anchors / sizeof *anchors; i++)
        if (take(compiler, anchors[i].text))
            return add(compiler, anchors[i].instruction);
    if (take(compiler, "*") || take(compiler, "+") || take(compiler, "?") || take(compiler, "{"))
        return fail(compiler, RD_EPROTO);
    return take(compiler, ".") ? add_dot(compiler) : add_class(compiler);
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
            if (!add(compiler, program_of(compiler->regex)[first + k]))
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
        if (!add_jump(compiler, here(compiler), OP_JUMP, 0))
            return false;
    }
}

/* For each instruction a search has a mark, a place in two lists, and two on a stack. */
#define THREAD_WORDS 5

enum rd_err json_regex_compile(struct resp_slice pattern, struct json_regex *regex,
                               size_t *read_bytes) {
    struct compiler compiler = {.regex = regex, .rest = pattern};
    uint8_t *unused = NULL;
    buf_truncate(&regex->program, 0);
    regex->ignores_case = false;
    if (pattern.len > JSON_REGEX_MOST_SIZE)
        return RD_ETOOLARGE;
    if (add_choice(&compiler, 0) && compiler.rest.len > 0)
        compiler.err = RD_EPROTO;
    *read_bytes = pattern.len - compiler.rest.len;
    if (compiler.err != RD_OK)
        return compiler.err;
    return buf_reserve(&regex->threads, (here(&compiler) + 1) * THREAD_WORDS * sizeof(uint32_t),
                       &unused);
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
    uint32_t folded, upper;  /* the cases of `next`, if the pattern ignores them somewhere */
    uint64_t work;
};

static bool passes(const struct machine *machine, const struct instruction *at) {
    switch (at->operation) {
    case OP_BEGIN:
        return machine->previous == NONE || (at->low != 0 && machine->previous == '\n');
    case OP_END:
        return machine->next == NONE || (at->low != 0 && machine->next == '\n');
    case OP_BOUNDARY:
        return (json_unicode_is_word(machine->previous) != json_unicode_is_word(machine->next)) !=
               at->is_negated;
    case OP_WORD_BEGIN:
        return !json_unicode_is_word(machine->previous) && json_unicode_is_word(machine->next);
    case OP_WORD_END:
        return json_unicode_is_word(machine->previous) && !json_unicode_is_word(machine->next);
    default:
        return at->operation == OP_SPLIT;
    }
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

static bool is_in_posix_class(uint32_t index, uint32_t code) {
    const uint8_t *pairs = (const uint8_t *)posix_classes[index].pairs;
    for (size_t i = 0; i < posix_classes[index].len; i += 2)
        if (code >= pairs[i] && code <= pairs[i + 1])
            return true;
    return false;
}

/* Before any negation. */
static bool is_in_member(const struct instruction *member, uint32_t code) {
    switch (member->operation) {
    case OP_RANGE:
        return code >= member->low && code <= member->high;
    case OP_CATEGORIES:
        return json_unicode_is_in(code, member->low);
    case OP_POSIX:
        return is_in_posix_class(member->low, code);
    case OP_WORD:
        return json_unicode_is_word(code);
    default:
        return json_unicode_is_space(code);
    }
}

static bool takes_next(const struct machine *machine, const struct instruction *class) {
    for (const struct instruction *member = class + 1; member <= class + class->high; member++) {
        const bool is_in = is_in_member(member, machine->next) ||
                           (class->ignores_case && (is_in_member(member, machine->folded) ||
                                                    is_in_member(member, machine->upper)));
        if (is_in != member->is_negated)
            return !class->is_negated;
    }
    return class->is_negated;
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
        if (regex->ignores_case) {
            machine.folded = json_unicode_fold(machine.next);
            machine.upper = json_unicode_upper(machine.folded);
        }
        is_found = reach(&machine, 0);
        while (!is_found && taken_count > 0)
            is_found = reach(&machine, taken[--taken_count]);
        for (uint32_t i = 0; !is_found && i < machine.waiting_count; i++) {
            const struct instruction *class = &machine.program[machine.waiting[i]];
            machine.work += class->high;
            if (takes_next(&machine, class))
                taken[taken_count++] = machine.waiting[i] + 1 + class->high;
        }
    } while (!is_found && machine.next != NONE && machine.work <= most_work);
    *work = machine.work;
    return is_found;
}
