/* The text of a configuration file, as people save it: its lines, and what they say. An ACL file
 * is read in the same way.
 *
 * A line ends with LF, CR LF or CR. What it says has no blanks around it, no byte-order mark
 * before it and no comment: that is a '#' at its beginning, or one behind a value. So that no
 * password is cut short, '#' must stand alone behind the value of a text. */
#ifndef RD_SERVER_CONFIG_CONFIG_TEXT_H
#define RD_SERVER_CONFIG_CONFIG_TEXT_H

#include <stddef.h>
#include <stdio.h>

#include "resp/slice.h"
#include "server/config/config_table.h"

#define CONFIG_TEXT_MAX_BYTES (16u * 1024 * 1024)

/* Appends all of a file. Errors: RD_EIO (see errno), RD_ETOOBIG (above CONFIG_TEXT_MAX_BYTES),
 * RD_ENOMEM. */
enum rd_err config_read_text(FILE *file, struct buf *out);

/* NULL if the bytes can be a configuration, else the sentence (static) that says what they are:
 * UTF-16 has half of its bytes zero. */
const char *config_text_wrong(const void *bytes, size_t len);

/* Cuts the next line off `text`: `line` is all of it, with its end; `said` what it says, empty
 * where that is nothing. Returns false at the end. */
bool config_next_line(struct resp_slice *text, struct resp_slice *line, struct resp_slice *said);

/* The comment of a line that config_next_line gave, from its '#' on and without blanks behind
 * it; empty if it says nothing or has none. */
struct resp_slice config_comment(const struct resp_slice *line, const struct resp_slice *said);

/* What an editor or a web page has put in the place of a character of the keyboard, such as "a
 * curly quote" (static); NULL: nothing. */
const char *config_odd_character(const struct resp_slice *word);

/* How many bytes at the beginning of `word` can be the name of a directive. An error shows no more
 * of it, since a password may follow, as in requirepass=SECRET. */
int config_name_len(struct resp_slice word);

/* True for a password or a secret. */
bool config_is_secret(const struct config_directive *directive);

/* True if a line of the text sets a secret that is not empty. */
bool config_text_has_secret(const struct resp_slice *text);

#endif
