/* A Bloom filter that scales and merges, as the elements of a collection (elements.h).
 *
 * A filter has *layers*. When the last one is full a larger one follows, with half the error rate.
 * An element is a *chunk* of a layer's bits; absent ones are zeros. All bits of an item lie in one
 * chunk, or in a few where the error rate is very small, so an addition writes little. Each layer
 * also has a count of its items, made of increments.
 *
 * The name of a chunk is the description of its layer, and its number in 4 bytes; that of the count
 * is the description alone. It has the settings, the layer's number, and its shape. So each element
 * can be used without any other, and two nodes need not round alike.
 *
 * An *imported* layer has the bits that RedisBloom has set, which lie all over it. It gets no new
 * ones. New items go into its *twin*, a layer of our own with the same settings and number. The two
 * share one capacity, so that the filter keeps its error rate.
 *
 * How concurrent writes merge:
 * 1. Readers OR the siblings of a chunk (ormap_sibling.h), and ask every layer. They find the
 *    layers by their names, since a count may have been removed.
 * 2. Filters with different settings stay side by side. The larger one takes new items.
 * 3. An addition writes its chunks even if they do not change, or a concurrent removal would take
 *    the item along.
 *
 * Errors are noted in the elements. */
#ifndef RD_EXEC_TYPES_BLOOM_BLOOM_FILTER_H
#define RD_EXEC_TYPES_BLOOM_BLOOM_FILTER_H

#include "base/buf.h"
#include "exec/types/bloom/bloom_settings.h"
#include "replication/values/elements/elements.h"

/* One command's view. */
struct bloom_filter {
    struct elements *elements; /* borrowed */
    struct buf layers;         /* private */
};

/* What BF.INFO shows. */
struct bloom_facts {
    uint64_t capacity, bytes, layers, items, expansion;
};

/* A layer as RedisBloom has it. */
struct bloom_import {
    uint64_t number;       /* from 0 */
    uint64_t bits, probes; /* an item has `probes` among so many bits */
    uint64_t items;
    struct resp_slice bytes; /* the lowest bit of each comes first */
};

enum bloom_outcome {
    BLOOM_KNOWN, /* the item was there, or seems so */
    BLOOM_ADDED,
    BLOOM_FULL,     /* the filter does not scale */
    BLOOM_TOO_LARGE /* its next layer cannot be made */
};

/* Fills `*out`. `elements` are of KIND_BLOOM, or none. */
void bloom_filter_open(struct elements *elements, struct bloom_filter *out);
void bloom_filter_close(struct bloom_filter *filter);

/* Makes the first layer of a filter that has none. False: it would be too large. */
bool bloom_filter_reserve(struct bloom_filter *filter, const struct bloom_settings *settings);

/* Copies a layer of RedisBloom into `elements`, which do not have it. False: its figures, which may
 * come from anywhere, are wrong or beyond the limits. */
bool bloom_filter_import(struct elements *elements, const struct bloom_settings *settings,
                         const struct bloom_import *import);

/* True if the elements of a filter have an imported layer. */
bool bloom_filter_is_imported(const struct elements *elements);

/* False: the item has not been added. */
bool bloom_filter_has(const struct bloom_filter *filter, struct resp_slice item);

/* Adds an item to a filter that has a layer. */
enum bloom_outcome bloom_filter_add(struct bloom_filter *filter, struct resp_slice item);

/* Adds up all layers. */
struct bloom_facts bloom_filter_facts(const struct bloom_filter *filter);

/* True if these bytes, which may come from anywhere, are an element of a filter. */
bool bloom_filter_is_element(struct resp_slice name, struct resp_slice value);

#endif
