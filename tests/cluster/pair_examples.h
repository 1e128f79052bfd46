/* Examples of all write commands, by the type of their key, for check_pairs.c.
 *
 * A write is one or more commands, separated by semicolons. These words and signs are replaced:
 *
 *     K            the key that both sides write
 *     S, T         keys of the writer's own: S has the type's `source`, and T is absent
 *     SOON, LATER  times in ms. SOON passes during the test, and so does a TTL of 100 s
 *     CLEAR        the type's `removal`
 *     @, #, %      a, 1, 2 on the first side; b, 2, 1 on the second */
#ifndef RD_TESTS_CLUSTER_PAIR_EXAMPLES_H
#define RD_TESTS_CLUSTER_PAIR_EXAMPLES_H

#include <stddef.h>

/* What a write does. */
enum example_trait {
    CHANGES = 1 << 0,       /* a part of the value */
    REMOVES = 1 << 1,       /* the key */
    REPLACES = 1 << 2,      /* the value, and with it the expiry */
    REWRITES = 1 << 3,      /* computes a string, and writes it with the expiry that it has seen */
    EXPIRES = 1 << 4,       /* sets or removes the expiry of the key */
    EXPIRES_FIELD = 1 << 5, /* or that of a field */
    KEEPS_STREAM = 1 << 6,  /* writes what a stream has beside its entries */
    COMMON = 1 << 7         /* it is paired with all others. They meet only these, and themselves */
};

struct example {
    const char *write; /* NULL ends a list */
    unsigned traits;
    /* NULL, or what reaches the other side of a command that decides by what its own side has. Such
     * a command is not ordered: name it in doc/operate/regions.md. */
    const char *effect;
};

struct example_type {
    const char *name;
    const char *creation; /* of K */
    const char *source;   /* creates S */
    const char *removal;  /* takes from K just what `creation` has put; NULL: no command can */
    const char *reads;    /* show all of K but its expiry */
    const struct example *examples;
};

/* Ends with one whose name is NULL. */
extern const struct example_type example_types[];

/* These are tried on each type. */
extern const struct example examples_for_any_type[];

#endif
