/* What today's code asks about the collections of release 0.2.0. Begin here.
 *
 * Such a collection may lie in any data directory, hint or backup. Its row has an old format
 * (old_row.h), and a large one has further objects, its *pages* (page.h). Nothing writes either.
 *
 * No other header of this folder is included from outside compat/. The subfolders have the work
 * that needs higher floors:
 *
 *     ring/     recognizes the keys of release 0.1.0 that look like those of a database
 *     sqlite/   lets the views of the sqlite engine show the elements of pages
 *     server/   renames these at the start
 *     owner/    moves the elements of pages into the tree of their key
 *     tools/    restores collections with pages from a backup */
#ifndef RD_COMPAT_COMPAT_H
#define RD_COMPAT_COMPAT_H

#include "base/blob.h"
#include "replication/collection/collection.h"

struct conversion_edit;

/* ---- rows ------------------------------------------------------------------------------------ */

/* They may come from anywhere. Errors: RD_ECORRUPT (a checksum), RD_EPROTO, RD_ETOOBIG,
 * RD_ENOMEM. */

/* True if the row has to be translated before it is decoded. Verifies no checksum. */
bool compat_is_old_row(struct resp_slice row);

/* True if a row with this first byte is an old one that has only elements. Its checksum is not
 * computed like today's; the translation verifies it. */
bool compat_is_packed(uint8_t format);

/* Makes `*out`, a new reference, the same row in today's layout. It may be decoded as trusted. */
enum rd_err compat_translate_row(struct resp_slice row, struct blob **out);

/* The digest that an old row has in the Merkle leaves of a store, until it is written again. */
enum rd_err compat_digest_row(struct resp_slice row, uint64_t *out);

/* Makes `*out`, a new reference, the row that a patch in an old journal makes of `old`. */
enum rd_err compat_apply_patch(const struct blob *old, struct resp_slice patch, struct blob **out);

/* ---- pages ----------------------------------------------------------------------------------- */

/* True if `key` is that of a page. No client can name it, and it counts as no key. */
bool compat_is_page(struct resp_slice key);

/* The key of the collection that a page belongs to; any other key as it is. Borrows `key`. */
struct resp_slice compat_collection_key(struct resp_slice key);

/* True if some elements of a collection (may be NULL) may lie in pages: it must be converted before
 * a command is computed on it. */
bool compat_has_pages(const struct collection *collection);

/* Makes `*out`, a new reference, what a step of a conversion makes of `copy`. `*dot`: the next one
 * of the writer, and afterwards the last one that it has taken. Errors: as in collection.h. */
enum rd_err compat_write_conversion(struct collection *copy, const struct conversion_edit *edit,
                                    const struct tree_access *access, uint64_t stamp,
                                    struct dot *dot, struct collection **out);

/* True if that step removes all that the object had. */
bool compat_replaces_all(const struct conversion_edit *edit);

#endif
