/* Guesses for scripts, from the node's own copies of pages that have not been read. See large.h.
 *
 * What a script does next depends on what it is shown. If an element looked absent only because its
 * page is missing, the script would stop or take another branch, and each attempt would find just
 * one more page. The attempt is thrown away all the same, so a wrong guess costs only time. */
#include "replication/values/large_tree.h"

/* Looks into the own copy of a page. False: there is none at hand. */
static bool peek_into(struct large *large, struct page_id id, struct resp_slice name,
                      struct holding *out) {
    struct object page = {0};
    struct buf key = {0};
    const bool is_there = page_key(large->setup.key, id, &key) == RD_OK &&
                          large->setup.peek(large->setup.peek_arg, resp_slice_of(&key), &page);
    buf_free(&key);
    if (!is_there)
        return false;
    struct twig twig = {.id = id, .object = &page, .lifetimes = lifetimes_of(&page)};
    const struct holding found = twig_find(large, &twig, name);
    if (found.holders > 0) {
        const struct resp_slice value = found.element.value;
        out->holders = 1;
        out->element.name = elements_keep(&large->view, name.data, name.len);
        out->element.value = elements_keep(&large->view, value.data, value.len);
    }
    object_free(&page);
    return true;
}

uint32_t large_peek(struct large *large, const struct path *path, struct resp_slice name,
                    struct element *out) {
    const uint64_t hash = large_place(large, name);
    struct holding holding = large_find(large, path, name);
    for (unsigned depth = (unsigned)path->count - 1;
         holding.holders == 0 && depth <= PAGE_MOST_DEPTH; depth++) {
        const struct page_id id = {(uint8_t)large->setup.kind, (uint8_t)depth,
                                   hash - hash % page_width(depth)};
        if (!peek_into(large, id, name, &holding))
            break;
    }
    *out = holding.element;
    return holding.holders;
}
