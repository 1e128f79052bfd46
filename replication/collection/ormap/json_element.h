/* The value of an element of a JSON document. exec/types/json/document.h has the rules; this is as
 * much as the merge of siblings (ormap_sibling.h) has to know.
 *
 * Encoding: a byte with the type and JSON_DEFAULT; the order as two varints; the body. */
#ifndef RD_REPLICATION_COLLECTION_ORMAP_JSON_ELEMENT_H
#define RD_REPLICATION_COLLECTION_ORMAP_JSON_ELEMENT_H

#include "replication/collection/ormap/ormap_bytes.h"

/* The numbers are stored. */
enum json_type {
    JSON_NULL,
    JSON_BOOLEAN,
    JSON_INTEGER,
    JSON_FLOAT,
    JSON_STRING,
    JSON_ARRAY,
    JSON_OBJECT
};

#define JSON_DEFAULT 0x80
#define JSON_ID_BYTES 8
#define JSON_LABEL_MAX_BYTES (1 + 2 * VARINT_MAX_BYTES) /* all that stands before the body */

/* Where a member stands in its object: lower stamps come first, then lower numbers. */
struct json_order {
    uint64_t stamp, number;
};

/* Below 0, 0, above 0: `a` comes before `b`, is the same, comes behind it. */
static inline int json_order_compare(struct json_order a, struct json_order b) {
    if (a.stamp != b.stamp)
        return a.stamp < b.stamp ? -1 : 1;
    return (a.number > b.number) - (a.number < b.number);
}

struct json_element {
    enum json_type type;
    bool is_default; /* it loses to any sibling that is none */
    struct json_order order;
    struct resp_slice body; /* the JSON text of a scalar, or the id of a container; borrowed */
};

/* True for arrays and objects. */
static inline bool json_is_container(enum json_type type) {
    return type >= JSON_ARRAY;
}

/* True for integers and floats. */
static inline bool json_is_number(enum json_type type) {
    return type == JSON_INTEGER || type == JSON_FLOAT;
}

/* Decodes a value that may come from anywhere. One that is damaged reads as null. */
static inline struct json_element json_element_read(struct resp_slice value) {
    struct json_element read;
    struct resp_slice first;
    if (take_bytes(&value, 1, &first) && take_number(&value, &read.order.stamp) &&
        take_number(&value, &read.order.number)) {
        read.type = (enum json_type)(first.data[0] & ~JSON_DEFAULT);
        read.is_default = (first.data[0] & JSON_DEFAULT) != 0;
        read.body = value;
        if (json_is_container(read.type) ? read.type <= JSON_OBJECT && value.len == JSON_ID_BYTES
                                         : value.len > (read.type == JSON_STRING))
            return read;
    }
    return (struct json_element){.type = JSON_NULL, .body = resp_slice_text("null")};
}

/* Encodes it at `at`, which has room for JSON_LABEL_MAX_BYTES and the body. */
static inline struct resp_slice json_element_write(const struct json_element *element,
                                                   uint8_t *at) {
    at[0] = (uint8_t)(element->type | (element->is_default ? JSON_DEFAULT : 0));
    uint8_t *body = put_number(put_number(at + 1, element->order.stamp), element->order.number);
    return bytes_between(at, put_bytes(body, element->body));
}

#endif
