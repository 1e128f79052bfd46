/* Digests of the users in files. See user_lines.h. There may be thousands, so maps are walked side
 * by side. */
#include "server/run/user_lines.h"

#include <sys/stat.h>

#include "replication/values/lww_map.h"
#include "server/acl/describe.h"
#include "server/clients/client_types.h"
#include "server/commands/connection/user_sources.h"
#include "server/log.h"
#include "server/server.h"

/* Looks names up in a map, in ascending order. */
struct cursor {
    struct resp_slice map;
    size_t at;
};

static bool seek(struct cursor *cursor, struct resp_slice name, struct lww_map_entry *out) {
    for (size_t next = cursor->at; lww_map_next(cursor->map, &next, out); cursor->at = next) {
        const int order = resp_slice_compare(out->name, name);
        if (order >= 0)
            return order == 0;
    }
    return false;
}

static const struct acl_accounts *accounts_of(const struct server *server) {
    return &server->clients->access->accounts;
}

/* ---- reading --------------------------------------------------------------------------------- */

void user_lines_free(struct user_lines *lines) {
    buf_free(&lines->users);
    buf_free(&lines->digests);
}

static enum rd_err add_digests(struct resp_slice users, struct buf *out) {
    struct lww_map_entry entry;
    enum rd_err err = RD_OK;
    for (size_t at = 0; err == RD_OK && lww_map_next(users, &at, &entry);) {
        uint8_t digest[HASH_SHA256_BYTES];
        hash_sha256(entry.text.data, entry.text.len, digest);
        entry.stamp = acl_packed_passwords(entry.text);
        entry.text = (struct resp_slice){digest, sizeof digest};
        err = lww_map_add(out, &entry);
    }
    return err;
}

/* `users`: as they were read with `config`. */
static enum rd_err make_digests(const struct server *server, const struct config *config,
                                struct resp_slice users, struct buf *out) {
    if (config->acl_all_channels == 0)
        return add_digests(users, out);
    char reason[CONFIG_REASON_BYTES];
    struct config plain = *config; /* borrows all */
    struct buf again = {0};
    plain.acl_all_channels = 0;
    enum rd_err err = user_sources_read(&plain, server->clients->commands, &again, reason);
    if (err != RD_ENOMEM) /* else the file has just gone, or changed */
        err = add_digests(err == RD_OK ? resp_slice_of(&again) : users, out);
    buf_free(&again);
    return err;
}

void user_lines_read(const struct server *server, const struct config *fresh,
                     struct user_lines *out) {
    char reason[CONFIG_REASON_BYTES];
    struct config config = *server->config; /* borrows all */
    struct stat file;
    if (config.aclfile[0] != '\0' && (stat(config.aclfile, &file) != 0 || !S_ISREG(file.st_mode)))
        return;
    if (fresh != NULL && config.aclfile[0] == '\0')
        config.users = fresh->users;
    if (user_sources_read(&config, server->clients->commands, &out->users, reason) != RD_OK ||
        make_digests(server, &config, resp_slice_of(&out->users), &out->digests) != RD_OK)
        user_lines_free(out);
}

/* ---- at the start ---------------------------------------------------------------------------- */

enum rd_err user_lines_compare(const struct server *server, struct resp_slice stored,
                               struct buf *digests, struct buf *changes) {
    const struct resp_slice users = resp_slice_of(&accounts_of(server)->configured);
    enum rd_err err = make_digests(server, server->config, users, digests);
    if (err != RD_OK || stored.len == 0)
        return err;
    struct buf changed = {0};
    struct buf removed = {0};
    struct cursor before = {.map = stored};
    struct cursor listed = {.map = users};
    struct lww_map_entry entry;
    struct lww_map_entry found;
    for (size_t at = 0; err == RD_OK && lww_map_next(resp_slice_of(digests), &at, &entry);)
        if ((!seek(&before, entry.name, &found) || !resp_slice_equal(found.text, entry.text)) &&
            seek(&listed, entry.name, &found))
            err = lww_map_add(&changed, &found);
    listed.at = 0;
    for (size_t at = 0; err == RD_OK && lww_map_next(stored, &at, &entry);)
        if (!seek(&listed, entry.name, &found))
            err = lww_map_add(&removed, &(struct lww_map_entry){.name = entry.name});
    if (err == RD_OK)
        err = lww_map_merge(resp_slice_of(&changed), resp_slice_of(&removed), changes);
    buf_free(&changed);
    buf_free(&removed);
    return err;
}

static bool has_digest(struct resp_slice packed, struct resp_slice digest) {
    uint8_t own[HASH_SHA256_BYTES];
    hash_sha256(packed.data, packed.len, own);
    return resp_slice_equal((struct resp_slice){own, sizeof own}, digest);
}

/* `before`: the digest of the line. That of 0.9.0 does not tell the passwords apart. Then an edit
 * sets them only if no command has changed the user, or if it has changed nothing else. */
static bool sets_passwords(const struct lww_map_entry *before, struct resp_slice line,
                           const struct acl_account *account, struct resp_slice merged) {
    if (before->stamp != 0)
        return before->stamp != acl_packed_passwords(line);
    return account != NULL && (has_digest(resp_slice_of(&account->packed), before->text) ||
                               has_digest(merged, before->text));
}

/* A user who was deleted has no password, and stays deleted. */
static enum rd_err add_edit(const struct server *server, const struct lww_map_entry *before,
                            struct lww_map_entry line, struct buf *out) {
    const struct acl_account *account = acl_accounts_find(accounts_of(server), line.name);
    struct buf merged = {0};
    enum rd_err err = account == NULL
                          ? RD_OK
                          : acl_pack_with_passwords(server->clients->commands, line.text,
                                                    resp_slice_of(&account->packed), &merged);
    if (err == RD_ECONF || sets_passwords(before, line.text, account, resp_slice_of(&merged))) {
        err = lww_map_add(out, &line);
    } else if (err == RD_OK && account != NULL) {
        line.text = resp_slice_of(&merged);
        err = lww_map_add(out, &line);
    }
    buf_free(&merged);
    return err;
}

enum rd_err user_lines_keep_passwords(const struct server *server, struct resp_slice stored,
                                      struct resp_slice changes, struct buf *out) {
    struct cursor digests = {.map = stored};
    struct lww_map_entry line;
    struct lww_map_entry before;
    enum rd_err err = RD_OK;
    for (size_t at = 0; err == RD_OK && lww_map_next(changes, &at, &line);)
        err = line.text.len > 0 && seek(&digests, line.name, &before)
                  ? add_edit(server, &before, line, out)
                  : lww_map_add(out, &line);
    return err;
}

/* Packs the default user with that one password; "": with none. */
static enum rd_err pack_with_password(const struct server *server, struct resp_slice password,
                                      struct buf *out) {
    struct acl_user user;
    struct buf text = {0};
    enum rd_err err = acl_user_unpack(&user, server->clients->commands,
                                      resp_slice_of(&accounts_of(server)->standard->packed));
    err = err != RD_OK ? err : buf_append(&text, password.data, password.len);
    err = err != RD_OK ? err : buf_append(&text, "", 1);
    user.by_requirepass = true;
    err = err != RD_OK ? err : acl_user_fill_in(&user, (const char *)buf_data(&text));
    user.by_requirepass = false;
    err = err != RD_OK ? err : acl_user_pack(&user, out);
    acl_user_free(&user);
    buf_free(&text);
    return err;
}

static enum rd_err leave_out(struct resp_slice name, struct buf *map) {
    struct buf others = {0};
    struct lww_map_entry entry;
    for (size_t at = 0; lww_map_next(resp_slice_of(map), &at, &entry);) {
        if (!resp_slice_equal(entry.name, name) && lww_map_add(&others, &entry) != RD_OK) {
            buf_free(&others);
            return RD_ENOMEM;
        }
    }
    buf_free(map);
    *map = others;
    return RD_OK;
}

/* Only where the files leave the default user to requirepass. Then a new requirepass replaces its
 * passwords, as CONFIG SET does. But a line that is gone, or a file that is cut short, must not
 * open all nodes. */
enum rd_err user_lines_settle_default(const struct server *server,
                                      const struct resp_slice *password, struct buf *changes) {
    const struct acl_account *standard = accounts_of(server)->standard;
    struct lww_map_entry entry;
    if (!lww_map_find(resp_slice_of(&accounts_of(server)->configured), standard->name, &entry) ||
        !resp_slice_equal(entry.text, resp_slice_text(ACL_FIRST_DEFAULT)))
        return RD_OK;
    if (lww_map_find(resp_slice_of(changes), standard->name, &entry)) {
        if (server->config->requirepass[0] != '\0')
            return RD_OK;
        log_line(
            server->log, LOG_WARNING,
            "The files of this node no longer list the default user, and there is no "
            "requirepass. That is not passed on, since it would open all nodes. If it is meant "
            "to, use ACL SETUSER default");
        return leave_out(standard->name, changes);
    }
    if (password == NULL || password->len == 0 || standard->user.by_requirepass ||
        standard->unreadable)
        return RD_OK;
    struct buf packed = {0};
    enum rd_err err = pack_with_password(server, *password, &packed);
    entry = (struct lww_map_entry){.name = standard->name, .text = resp_slice_of(&packed)};
    err = err != RD_OK ? err : lww_map_put(changes, &entry);
    buf_free(&packed);
    return err;
}

/* ---- while the node runs --------------------------------------------------------------------- */

/* ACL SAVE writes requirepass as a password of the default user. */
static bool is_in_force(const struct server *server, const struct lww_map_entry *user) {
    const struct acl_account *account = acl_accounts_find(accounts_of(server), user->name);
    if (account == NULL || resp_slice_equal(user->text, resp_slice_of(&account->packed)))
        return account != NULL;
    struct buf saved = {0};
    const bool is_saved =
        account == accounts_of(server)->standard && account->user.by_requirepass &&
        pack_with_password(server, resp_slice_text(server->config->requirepass), &saved) == RD_OK &&
        resp_slice_equal(user->text, resp_slice_of(&saved));
    buf_free(&saved);
    return is_saved;
}

static enum rd_err find_in_force(const struct server *server, const struct user_lines *lines,
                                 struct buf *out) {
    struct cursor digests = {.map = resp_slice_of(&lines->digests)};
    struct lww_map_entry user;
    struct lww_map_entry digest;
    enum rd_err err = RD_OK;
    for (size_t at = 0; err == RD_OK && lww_map_next(resp_slice_of(&lines->users), &at, &user);)
        if (is_in_force(server, &user) && seek(&digests, user.name, &digest))
            err = lww_map_add(out, &digest);
    return err;
}

void user_lines_note(const struct server *server, const struct user_lines *lines,
                     struct buf *digests) {
    struct buf in_force = {0};
    struct buf kept = {0};
    struct buf noted = {0};
    enum rd_err err = buf_len(&lines->users) > 0 ? find_in_force(server, lines, &in_force) : RD_EIO;
    struct cursor renewed = {.map = resp_slice_of(&in_force)};
    struct cursor listed = {.map = resp_slice_of(&lines->users)};
    struct lww_map_entry old;
    struct lww_map_entry found;
    for (size_t at = 0; err == RD_OK && lww_map_next(resp_slice_of(digests), &at, &old);) {
        const struct acl_account *account = acl_accounts_find(accounts_of(server), old.name);
        const bool is_listed = seek(&listed, old.name, &found);
        if (is_listed && account != NULL &&
            acl_packed_passwords(found.text) ==
                acl_packed_passwords(resp_slice_of(&account->packed)))
            old.stamp = acl_packed_passwords(found.text);
        if ((is_listed || account != NULL) && !seek(&renewed, old.name, &found))
            err = lww_map_add(&kept, &old);
    }
    err = err != RD_OK ? err : lww_map_merge(resp_slice_of(&kept), renewed.map, &noted);
    if (err == RD_OK) {
        buf_free(digests);
        *digests = noted;
    } else {
        buf_free(&noted);
    }
    buf_free(&in_force);
    buf_free(&kept);
}

/* Else the next start would bring back the password that ACL SAVE has written. */
enum rd_err user_lines_overrule_saved(const struct server *server, const struct user_lines *lines,
                                      struct resp_slice digests, struct resp_slice cluster,
                                      struct buf *changes) {
    const struct acl_account *standard = accounts_of(server)->standard;
    struct lww_map_entry line;
    struct lww_map_entry digest;
    struct lww_map_entry noted;
    if (!standard->user.by_requirepass || lww_map_find(cluster, standard->name, &noted) ||
        !lww_map_find(resp_slice_of(&lines->users), standard->name, &line) ||
        !lww_map_find(resp_slice_of(&lines->digests), standard->name, &digest) ||
        !lww_map_find(digests, standard->name, &noted) ||
        !resp_slice_equal(digest.text, noted.text) || is_in_force(server, &line))
        return RD_OK;
    line.text = resp_slice_of(&standard->packed);
    return lww_map_add(changes, &line);
}
