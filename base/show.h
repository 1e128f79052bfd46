/* Text that somebody else has chosen, as a person may read it.
 *
 * Keys, names and arguments may hold any bytes. In a terminal some of them are orders: to clear the
 * screen, to write over what stands above, to turn the direction of a line. Whatever prints such
 * text for people (errors, the log, the slow log) shows these bytes as \x1b, and leaves all other
 * text, of any language, as it is. What programs read is not for here: it stays as it was sent.
 */
#ifndef RD_BASE_SHOW_H
#define RD_BASE_SHOW_H

#include <stddef.h>

/* So many characters may one byte become. */
#define SHOW_MOST_PER_BYTE 4

/* True if show_plainly would change nothing. */
bool show_is_plain(const void *bytes, size_t len);

/* Writes the text and a terminating zero to `out`, which has room for `room` characters (one at
 * least) and does not overlap it; what finds no room is cut off between two characters. Returns the
 * length without the zero. */
size_t show_plainly(char *out, size_t room, const void *bytes, size_t len);

#endif
