/* The types of values. */
#ifndef RD_REPLICATION_COLLECTION_ELEMENT_KIND_H
#define RD_REPLICATION_COLLECTION_ELEMENT_KIND_H

/* The numbers stand in rows and frames. 5 is KIND_TTL (values/object.h), which is no collection. */
enum kind {
    KIND_STRING,
    KIND_HASH,
    KIND_SET,
    KIND_ZSET,
    KIND_LIST,
    KIND_STREAM = 6,
    KIND_JSON = 8, /* this and the next need LEVEL_VOTERS */
    KIND_BLOOM
};

#define KIND_LAST KIND_BLOOM

/* The length of an element that has bits of a Bloom filter. */
#define BLOOM_CHUNK_BYTES 128

/* Entries of a collection that belong to no type, and that no command sees. They are what compat/
 * has to remember of a key whose conversion has not ended. The name of each begins with the kind
 * that it stands for, as one byte. */
#define KIND_HIDDEN 7

/* True if that number is the kind of a collection. */
static inline bool kind_is_collection(unsigned kind) {
    return (kind >= KIND_HASH && kind <= KIND_LIST) || kind == KIND_STREAM || kind == KIND_JSON ||
           kind == KIND_BLOOM;
}

/* The name of a kind, as TYPE says it; static storage. */
static inline const char *kind_name(enum kind kind) {
    static const char *const names[] = {[KIND_STRING] = "string",  [KIND_HASH] = "hash",
                                        [KIND_SET] = "set",        [KIND_ZSET] = "zset",
                                        [KIND_LIST] = "list",      [KIND_STREAM] = "stream",
                                        [KIND_JSON] = "ReJSON-RL", [KIND_BLOOM] = "MBbloom--"};
    return names[kind];
}

#endif
