/* JSON documents: the first line is a path, and the rest a text. Each is read or refused. A
 * document that was stored prints as a text that prints the same again, and the path finds values
 * in it, which can be removed. The whole is also taken for the inside of a payload of RESTORE,
 * and for CBOR. */
#include <assert.h>
#include <string.h>

#include "exec/types/bloom/bloom_filter.h"
#include "exec/types/json/json_cbor.h"
#include "exec/types/json/json_path.h"
#include "exec/types/json/json_print.h"
#include "exec/types/rdb/rdb_module.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void use_path(struct document *document, const struct document_node *root,
                     struct resp_slice given) {
    char error[JSON_ERROR_BYTES];
    struct json_path path;
    struct buf found = {0};
    if (json_path_parse(&document->arena, given, &path, error) != RD_OK)
        return;
    document->steps_left = 2000;
    json_path_match(document, root, path.steps, NULL, &found);
    for (size_t at = 0; at < buf_len(&found); at += sizeof(struct document_node)) {
        struct document_node node;
        memcpy(&node, buf_data(&found) + at, sizeof node);
        if (document_refresh(document, &node))
            document_remove(document, &node);
    }
    buf_free(&found);
}

/* Appends nothing if the text is refused. */
static void print_stored(struct resp_slice bytes, struct resp_slice path, struct buf *out) {
    char error[JSON_ERROR_BYTES];
    struct elements elements;
    struct document document;
    struct document_node root;
    struct json_text text;
    elements_init(&elements, KIND_JSON, 1);
    document_open(&elements, &document);
    if (json_text_read(&document.arena, bytes, &text, error) == RD_OK) {
        struct json_printer printer = {.document = &document};
        document_add(&document, NULL, (struct resp_slice){0}, text.root, path.len % 2 == 0);
        (void)document_root(&document, &root);
        json_print_value(&printer, &root);
        *out = printer.out;
        use_path(&document, &root, path);
    }
    assert(elements_error(&elements) == RD_OK);
    document_close(&document);
    elements_free(&elements);
}

static void restore(const uint8_t *data, size_t size) {
    struct elements elements;
    struct bloom_filter filter;
    elements_init(&elements, KIND_STRING, 1);
    if (rdb_module_read(&(struct rdb_reader){data, size}, 1 << 16, &elements) == RD_OK &&
        elements.kind == KIND_BLOOM && elements_count(&elements) > 0) {
        bloom_filter_open(&elements, &filter);
        const enum bloom_outcome outcome = bloom_filter_add(&filter, resp_slice_text("x"));
        assert(outcome > BLOOM_ADDED || bloom_filter_has(&filter, resp_slice_text("x")));
        (void)bloom_filter_facts(&filter);
        bloom_filter_close(&filter);
    }
    elements_free(&elements);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    const uint8_t *end = size > 0 ? memchr(data, '\n', size) : NULL;
    struct buf first = {0};
    struct buf second = {0};
    restore(data, size);
    (void)json_cbor_to_text((struct resp_slice){data, size}, &first);
    buf_free(&first);
    if (end == NULL)
        return 0;
    print_stored(bytes_between(end + 1, data + size), bytes_between(data, end), &first);
    if (buf_len(&first) > 0)
        print_stored(resp_slice_of(&first), resp_slice_text("."), &second);
    assert(resp_slice_equal(resp_slice_of(&first), resp_slice_of(&second)));
    buf_free(&first);
    buf_free(&second);
    return 0;
}
