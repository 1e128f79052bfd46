/* What `setup` finds and changes on this machine: addresses, and the files of its node.
 *
 * New files go beside the configuration. They belong to the node's user, who is the owner of `dir`,
 * and other users cannot read their secrets. Until machine_commit the configuration is as it was,
 * and machine_close removes the new files.
 *
 * Functions that fail put a sentence into `reason`. Errors: RD_ECONF, RD_EIO, RD_ENOMEM. */
#ifndef RD_TOOLS_SETUP_MACHINE_H
#define RD_TOOLS_SETUP_MACHINE_H

#include <limits.h>
#include <sys/types.h>

#include "base/arena.h"
#include "server/config/config.h"
#include "tools/setup/reason.h"

enum machine_file {
    MACHINE_SIGNER,      /* the authority with its key; only for whoever runs setup */
    MACHINE_AUTHORITY,   /* its certificate */
    MACHINE_CERTIFICATE, /* the node's, with its key: one file, so that both change at once */
    MACHINE_DRAFT,       /* is to take the place of the configuration or of the certificate */
    MACHINE_FILES
};

/* A zeroed one is closed. */
struct machine {
    struct config *config; /* owned: what the file said at machine_open */
    char folder[PATH_MAX]; /* of config->file */
    char paths[MACHINE_FILES][PATH_MAX];
    bool is_new[MACHINE_FILES];
    uid_t user;
    gid_t group;
    mode_t config_mode;
};

/* True if `host` is an address of this machine, or a name for one. */
bool machine_has_address(const char *host);

/* Reads a whole file into the arena, as a text. */
enum rd_err machine_read(const char *path, struct arena *arena, const char **out,
                         char reason[REASON_BYTES]);

/* Reads the local configuration. Call machine_close also after an error. */
enum rd_err machine_open(struct machine *machine, char reason[REASON_BYTES]);

/* Fails if the node has data or a secret. */
enum rd_err machine_check_unused(const struct machine *machine, char reason[REASON_BYTES]);

/* What the configuration would be with `lines` at its end. Frees and replaces `*config`. */
enum rd_err machine_preview(const struct machine *machine, const struct buf *lines,
                            struct config **config, char reason[REASON_BYTES]);

/* Writes a file, which must not exist yet. */
enum rd_err machine_create(struct machine *machine, enum machine_file file, const char *text,
                           char reason[REASON_BYTES]);

/* Makes a draft of the configuration with `lines` at its end, and has redynamo-server check it as
 * the node's user. What that program objects to goes to standard error. */
enum rd_err machine_draft_config(struct machine *machine, const struct buf *lines,
                                 char reason[REASON_BYTES]);

/* Puts the draft in the place of `path`, at once and durably, and keeps the other new files. */
enum rd_err machine_commit(struct machine *machine, const char *path, char reason[REASON_BYTES]);

/* Removes the new files that were not committed, and frees the configuration. */
void machine_close(struct machine *machine);

#endif
