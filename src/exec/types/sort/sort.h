/* SORT with BY and GET patterns that name other keys.
 *
 * Which keys these are is known only when the elements are, so the caller supplies a function that
 * finds them. If it does not have a key yet it says so: the sort then asks for the others that it
 * needs at this stage, and its reply and changes are to be thrown away. It asks first for the keys
 * of BY, then for those of GET, and for the same elements always in the same order. */
#ifndef RD_EXEC_TYPES_SORT_SORT_H
#define RD_EXEC_TYPES_SORT_SORT_H

#include "exec/types/value.h"
#include "replication/values/ring/slot.h"
#include "replication/values/ring/spread_record.h"

/* So many bytes may the values have that the patterns bring. */
#define SORT_MOST_BYTES (UINT64_C(128) << 20)

/* What a pattern names for one element. */
struct sort_lookup {
    struct resp_slice key;   /* its stored name */
    struct resp_slice field; /* of a hash; empty: the key's string */
};

/* The elements within LIMIT, in their order. */
struct sort_page {
    bool is_plain; /* there is a LIMIT, and a SORT_RO with the next fields replies them */
    bool descending, by_name, unsorted;
    int64_t offset, limit;
};

struct sort_op {
    struct value_op op; /* as for VALUE_PLACES */
    enum partitioner partitioner;
    const struct spread_record *spread; /* borrowed; NULL: nothing is spread */
    uint64_t most_lookups;
    bool has_page; /* a list of just those elements stands for the key */

    /* Sets *value, which is zeroed, to what is named, borrowed until sort_run returns; its data
     * stays NULL if there is nothing. Or sets `incomplete`. An error ends the sort. */
    enum rd_err (*find)(struct sort_op *sort, const struct sort_lookup *lookup,
                        struct resp_slice *value);
    void *arg;
    bool incomplete;
    /* Filled in before the first: how many the whole sort makes at most. If the arguments are only
     * checked, that is for a key of any size. */
    uint64_t lookups;
    struct sort_page page; /* filled in likewise */
};

/* True if these arguments of SORT or SORT_RO have such a pattern. */
bool sort_names_keys(const struct resp_slice *argv, size_t argc);

/* Finds the next such pattern from *at (0 at first) on, and moves *at behind it. `*prefix`: what
 * stands before its star, borrowed. False: there is none left. */
bool sort_next_prefix(const struct resp_slice *argv, size_t argc, size_t *at,
                      struct resp_slice *prefix);

/* Runs it, as value_run does. Errors: RD_ENOMEM, those of `find`, and RD_ETOOLARGE: it is beyond
 * `most_lookups` or SORT_MOST_BYTES. */
enum rd_err sort_run(struct sort_op *sort, int proto, struct buf *out);

/* What a lookup finds in a key that holds `string` (may be NULL) or `elements`; borrowed. */
struct resp_slice sort_value_of(const struct sort_lookup *lookup, const struct blob *string,
                                const struct elements *elements);

#endif
