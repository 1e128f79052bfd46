/* The entries of streams as text, for the views of the sqlite engine. */
#ifndef RD_STORE_SQLITE_ENGINE_ENTRY_TEXT_H
#define RD_STORE_SQLITE_ENGINE_ENTRY_TEXT_H

#include "base/buf.h"
#include "replication/values/elements/elements.h"

/* Appends the entry's id to `id`, and its fields and values to `fields` as a JSON object. Bytes
 * that are no UTF-8 are written as \xff. Errors: RD_ENOTFOUND (the element is no entry),
 * RD_ENOMEM. */
enum rd_err entry_text(const struct element *entry, struct buf *id, struct buf *fields);

#endif
