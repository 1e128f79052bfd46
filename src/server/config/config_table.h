/* The table of directives: what there is to configure, as data. Private to config*.c and their test. */
#ifndef RD_SERVER_CONFIG_CONFIG_TABLE_H
#define RD_SERVER_CONFIG_CONFIG_TABLE_H

#include <stddef.h>
#include <stdint.h>

#include "resp/words.h"
#include "server/config/config.h"

enum config_type {
    CONFIG_BOOL,         /* bool */
    CONFIG_INT,          /* int64_t, min..max */
    CONFIG_OCTAL,        /* int64_t, 0..max */
    CONFIG_BYTES,        /* uint64_t, min..max, memory units; min < 0: or int64_t, "5%" as -5 */
    CONFIG_FRACTION,     /* double, above 0 and below 1 */
    CONFIG_TEXT,         /* char *, min..max bytes */
    CONFIG_CHOICE,       /* int, one of `choices` */
    CONFIG_EVENTS,       /* int64_t, bits of enum event_class */
    CONFIG_ADDRESSES,    /* struct config_words: what a listener takes */
    CONFIG_SEEDS,        /* seeds and seed_count */
    CONFIG_DATABASES,    /* struct database_set */
    CONFIG_SIZE_LIMITS,  /* struct config_limits */
    CONFIG_OUTPUT_LIMITS /* output_limits */
};

enum config_change {
    CONFIG_MUTABLE,  /* CONFIG SET changes it */
    CONFIG_SHARED,   /* likewise, and at a standalone port on all members (config_shared.h) */
    CONFIG_AT_START, /* fixed when the process has started */
    CONFIG_AT_BIRTH  /* fixed when the cluster was born; the same on all nodes */
};

struct config_choice {
    const char *name; /* NULL ends a list */
    int value;
};

struct config_directive {
    const char *name;
    enum config_type type;
    enum config_change change;
    size_t offset;       /* of the value in struct config */
    const char *initial; /* the default, as one would write it */
    int64_t min, max;
    const struct config_choice *choices;
    const char *section; /* in the sample file: begins a new one; else NULL */
    const char *doc; /* plain sentences, lines separated by LF; NULL: it has no effect (`inert`) */
};

/* What is done with a directive of Redis (or of a later Redynamo) that is none of ours. */
enum config_stranger_kind {
    STRANGER_IGNORED, /* accepted with one warning */
    STRANGER_ONLY,    /* accepted, with one warning, with this value only; else refused */
    STRANGER_REFUSED, /* refused whatever its value */
    STRANGER_ALIAS    /* another name of the directive `alias` */
};

struct config_stranger {
    const char *name; /* a '*' at the end stands for any rest */
    enum config_stranger_kind kind;
    const char *value; /* STRANGER_ONLY: the harmless value */
    const char *shown; /* what CONFIG GET says, and the only value for CONFIG SET; NULL: nothing */
    const char *why;   /* where a value is refused: ends the sentence "'name' is refused: ..." */
    const char *alias; /* the directive that CONFIG GET and SET take it for; NULL: none */
};

/* All directives, in the order in which they are shown. */
const struct config_directive *config_directives(size_t *count);

/* All strangers. */
const struct config_stranger *config_strangers(size_t *count);

/* The directive called `name`, any case; NULL: none. */
const struct config_directive *config_find(const char *name, size_t len);

/* The stranger that `name` is, any case; NULL: none. */
const struct config_stranger *config_find_stranger(const char *name, size_t len);

/* The directive that a stranger (NULL is fine) is an alias of; NULL: none. */
const struct config_directive *config_find_aliased(const struct config_stranger *stranger);

/* True if `word` is `value`, in any case; for "0" also zero with a unit. */
bool config_word_is(struct resp_slice word, const char *value);

/* Sets a value from its words, which are borrowed. `reason`: why not, without the directive's name. Errors: RD_ECONF, RD_ENOMEM;
 * the old value is then still there. */
enum rd_err config_value_set(struct config *config, const struct config_directive *directive,
                             const struct resp_slice *words, size_t count,
                             char reason[CONFIG_REASON_BYTES]);

/* Appends the words of a list that is given in one word, which they borrow. Error: RD_ENOMEM. */
enum rd_err config_value_split(const struct resp_slice *word, struct resp_words *out);

/* Reads a class of `client-output-buffer-limit`. False: the word names none. */
bool config_read_client_class(struct resp_slice word, enum config_client_class *out);

/* The name of one of the values of a CONFIG_CHOICE (both asserted). Static storage. */
const char *config_choice_name(const char *directive, int value);

/* Appends the value as CONFIG GET shows it. Error: RD_ENOMEM. */
enum rd_err config_value_show(const struct config *config, const struct config_directive *directive,
                              struct buf *out);

/* Frees what the value owns and zeroes it. */
void config_value_free(struct config *config, const struct config_directive *directive);

/* ---- database-maxmemory (config_limits.c) ---------------------------------------------------- */

#define CONFIG_LIMITS_NAME "database-maxmemory"

/* Reads the word that names a database; the word 0 stands for `zero`. False: it names none. */
bool config_limits_read_database(struct resp_slice word, uint32_t zero, uint32_t *out);

/* Applies `words` to `limits`. `zero` is the database for which the word 0 stands. Error: RD_ECONF,
 * with `reason`; nothing has changed. */
enum rd_err config_limits_read(struct config_limits *limits, uint32_t zero,
                               const struct resp_slice *words, size_t count,
                               char reason[CONFIG_REASON_BYTES]);

/* Appends the text of `limits`, with the names that `config` has for the databases. Error:
 * RD_ENOMEM. */
enum rd_err config_limits_show(const struct config *config, const struct database_limits *limits,
                               struct buf *out);

/* What is wrong with `limits` beside the other settings; NULL: nothing. Static text. */
const char *config_limits_check(const struct config *config, const struct config_limits *limits);

#endif
