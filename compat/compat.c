/* Hands each question to the module that knows the format. See compat.h. */
#include "compat/compat.h"

#include "compat/conversion.h"
#include "compat/old_patch.h"
#include "compat/translate.h"

bool compat_is_old_row(struct resp_slice row) {
    return old_row_has_elements(row);
}

bool compat_is_packed(uint8_t format) {
    return format == OLD_FORMAT_PACKED;
}

enum rd_err compat_translate_row(struct resp_slice row, struct blob **out) {
    return old_row_translate(row, out);
}

enum rd_err compat_digest_row(struct resp_slice row, uint64_t *out) {
    return old_row_digest(row, out);
}

enum rd_err compat_apply_patch(const struct blob *old, struct resp_slice patch, struct blob **out) {
    return old_patch_apply(old, patch, out);
}

bool compat_is_page(struct resp_slice key) {
    return page_is_key(key);
}

struct resp_slice compat_collection_key(struct resp_slice key) {
    struct page_id id;
    (void)page_parse(key, &key, &id);
    return key;
}

bool compat_has_pages(const struct collection *collection) {
    return collection_has_markers(collection);
}

enum rd_err compat_write_conversion(struct collection *copy, const struct conversion_edit *edit,
                                    const struct tree_access *access, uint64_t stamp,
                                    struct dot *dot, struct collection **out) {
    return conversion_write(copy, edit, access, stamp, dot, out);
}

bool compat_replaces_all(const struct conversion_edit *edit) {
    return edit->replaces_all;
}
