/* redynamo-tools import FOLDER: replays the append-only files of Redis or Valkey. All are checked
 * before the first key is written. */
#include <fnmatch.h>
#include <glob.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "store/common/disk.h"
#include "tools/import/import_modes.h"
#include "tools/import/replay.h"
#include "tools/import/source/aof_reader.h"
#include "tools/transfer/transfer_sources.h"

struct aof_file {
    char path[PATH_MAX];
    struct resp_slice bytes; /* mapped */
    size_t snapshot_bytes;   /* at their beginning */
    struct rdb_file snapshot;
    struct resp_slice commands; /* behind those */
};

struct aof_import {
    struct replay replay;
    struct transfer *transfer;
    struct aof_file *files; /* owned */
    size_t count;
    uint64_t command_bytes, replayed_bytes;
};

static bool matches(const char *pattern, const char *path) {
    return fnmatch(pattern, path, 0) == 0;
}

static bool is_folder(const char *path) {
    struct stat status;
    return stat(path, &status) == 0 && S_ISDIR(status.st_mode);
}

/* The single file of Redis 6 is an ordinary RDB file as long as it has no commands. */
bool import_is_append_only(const char *path) {
    struct transfer ignored = {0};
    struct resp_slice bytes;
    if (is_folder(path) || matches("*.manifest", path)) {
        return true;
    }
    if (!matches("*.aof", path) || matches("*.incr.aof", path) || matches("*.base.aof", path) ||
        !transfer_map(&ignored, path, &bytes)) {
        return false;
    }
    bool has_commands = rdb_file_preamble_bytes(bytes) < bytes.len;
    transfer_unmap(bytes);
    return has_commands;
}

/* ---- finding and checking the files ---------------------------------------------------------- */

/* `folder_len`: so many characters of `folder` come before the name. */
static void add_file(struct aof_import *import, const char *folder, int folder_len,
                     const char *name) {
    struct aof_file *files = realloc(import->files, (import->count + 1) * sizeof *files);
    if (files == NULL) {
        transfer_fail(import->transfer, "%s", rd_err_text(RD_ENOMEM));
        return;
    }
    import->files = files;
    struct aof_file *file = &files[import->count++];
    *file = (struct aof_file){0};
    snprintf(file->path, sizeof file->path, "%.*s%s", folder_len, folder, name);
    transfer_map(import->transfer, file->path, &file->bytes);
}

static void add_listed_files(struct aof_import *import, const char *manifest) {
    const char *slash = strrchr(manifest, '/');
    char name[AOF_NAME_BYTES];
    struct resp_slice bytes;
    enum rd_err err;
    transfer_map(import->transfer, manifest, &bytes);
    for (struct resp_slice rest = bytes; (err = aof_reader_next_file(&rest, name)) == RD_OK;) {
        add_file(import, manifest, slash == NULL ? 0 : (int)(slash + 1 - manifest), name);
    }
    if (err != RD_ENOTFOUND || import->count == 0) {
        transfer_fail(import->transfer, "%s is damaged: it is no list of append-only files",
                      manifest);
    }
    transfer_unmap(bytes);
}

static void find_files(struct aof_import *import, const char *path) {
    glob_t found = {0};
    if (matches("*.manifest", path)) {
        add_listed_files(import, path);
    } else if (!is_folder(path)) {
        add_file(import, "", 0, path);
    } else if (disk_glob(path, "*.manifest", &found) == 0 && found.gl_pathc == 1) {
        add_listed_files(import, found.gl_pathv[0]);
    } else {
        transfer_fail(
            import->transfer,
            "%s is a folder with %s. Name an RDB file, Redis's appendonlydir, or one manifest",
            path, found.gl_pathc == 0 ? "no manifest of append-only files" : "several manifests");
    }
    globfree(&found);
}

/* Only the last file may be cut off, as it is after a crash. Redis then drops the rest too. */
static void check_file(struct aof_import *import, size_t index) {
    struct aof_file *file = &import->files[index];
    size_t whole_bytes = 0;
    enum aof_end end = AOF_WHOLE;
    if (file->bytes.len == 0) {
        return;
    }
    file->snapshot_bytes = index == 0 ? rdb_file_preamble_bytes(file->bytes) : 0;
    if (file->snapshot_bytes > 0 &&
        rdb_file_open((struct resp_slice){file->bytes.data, file->snapshot_bytes},
                      &file->snapshot) != RD_OK) {
        transfer_fail(import->transfer, "%s %s", file->path, file->snapshot.error);
        return;
    }
    file->commands = (struct resp_slice){file->bytes.data + file->snapshot_bytes,
                                         file->bytes.len - file->snapshot_bytes};
    const enum rd_err err = aof_reader_check(file->commands, &whole_bytes, &end);
    if (err != RD_OK) {
        transfer_fail(import->transfer, "cannot read %s: %s", file->path, rd_err_text(err));
    } else if (end == AOF_LACKS_CR) {
        transfer_fail(import->transfer,
                      "%s is damaged: in the command at byte %zu a line ends with LF, not CR LF. "
                      "Git, editors and transfers in text mode change line ends. Copy the original "
                      "again, as a binary file",
                      file->path, file->snapshot_bytes + whole_bytes);
    } else if (end == AOF_DAMAGED || (end == AOF_CUT_OFF && index + 1 < import->count)) {
        transfer_fail(
            import->transfer,
            "%s is damaged: the command at byte %zu cannot be read. redis-check-aof may repair it",
            file->path, file->snapshot_bytes + whole_bytes);
    } else if (end == AOF_CUT_OFF) {
        transfer_say(import->transfer,
                     "%s ends within a command or transaction. Its last %zu bytes are left out.",
                     file->path, file->commands.len - whole_bytes);
    }
    file->commands.len = whole_bytes;
    import->command_bytes += whole_bytes;
}

/* ---- replaying them -------------------------------------------------------------------------- */

static void replay_file(struct aof_import *import, const struct aof_file *file) {
    struct resp_slice rest = file->commands;
    struct aof_reader reader;
    aof_reader_init(&reader);
    import->replay.source_db = 0;
    while (rest.len > 0 && transfer_goes_on(import->transfer)) {
        enum rd_err err = aof_reader_next(&reader, &rest);
        if (err == RD_OK) {
            replay_command(&import->replay, reader.argv, reader.argc);
        } else if (rest.len > 0) {
            transfer_fail(import->transfer, "cannot read %s: %s", file->path, rd_err_text(err));
        }
        uint64_t done_bytes = import->replayed_bytes + file->commands.len - rest.len;
        eviction_watch_poll(&import->replay.evictions);
        transfer_show(import->transfer, (double)done_bytes / (double)import->command_bytes);
    }
    import->replayed_bytes += file->commands.len;
    aof_reader_free(&reader);
}

static void survey_file(struct aof_import *import, const struct aof_file *file) {
    struct resp_slice rest = file->commands;
    struct aof_reader reader;
    aof_reader_init(&reader);
    import->replay.source_db = 0;
    while (rest.len > 0 && transfer_goes_on(import->transfer) &&
           aof_reader_next(&reader, &rest) == RD_OK) {
        replay_survey(&import->replay, reader.argv, reader.argc);
    }
    aof_reader_free(&reader);
}

static void prepare_flush(struct aof_import *import, const struct import_options *options) {
    import->replay.flushes = true;
    import->replay.guard = write_guard_open(options);
    if (import->replay.guard == NULL) {
        transfer_fail(import->transfer, "%s", rd_err_text(RD_ENOMEM));
    }
    for (size_t i = 0; i < import->count; i++) {
        survey_file(import, &import->files[i]);
    }
}

static void replay_files(struct aof_import *import, const struct import_options *options) {
    const struct aof_file *first = &import->files[0];
    if (options->flushes) {
        prepare_flush(import, options);
    }
    replay_begin(&import->replay, first->path, first->snapshot_bytes > 0 ? &first->snapshot : NULL);
    for (size_t i = 0; i < import->count; i++) {
        replay_file(import, &import->files[i]);
    }
    replay_flush(&import->replay);
    replay_restore_expiries(&import->replay);
    eviction_watch_confirm(&import->replay.evictions);
    if (!transfer_goes_on(import->transfer) &&
        import->transfer->keys + import->transfer->commands > 0) {
        transfer_say(import->transfer,
                     "What has arrived is incomplete, and may lack its true expiries. Empty those "
                     "databases, or import again with --flush.");
    }
}

/* Files have only the commands, so the result cannot be compared. Returns whether there are any. */
static bool list_stale_keys(struct aof_import *import) {
    const struct key_table *table = &import->replay.keys;
    if (table->stale_count == 0 || !transfer_goes_on(import->transfer)) {
        return false;
    }
    for (const struct key_entry *entry = table->all; entry != NULL; entry = entry->hh.next) {
        if (entry->facts.is_stale) {
            transfer_list_key(import->transfer, entry->key.db, entry->key.name,
                              "it may differ from Redis's, since a command of a module wrote it");
        }
    }
    transfer_say(import->transfer,
                 "Keys that are listed because they may differ: %zu. For an exact copy, have Redis "
                 "run BGREWRITEAOF after its last write, or import with --follow.",
                 table->stale_count);
    return true;
}

enum tool_status import_append_only(const struct import_options *options) {
    struct aof_import import = {.transfer = &import.replay.importer.sender.transfer};
    if (replay_open(&import.replay, options)) {
        find_files(&import, options->path);
    }
    for (size_t i = 0; i < import.count && transfer_goes_on(import.transfer); i++) {
        check_file(&import, i);
    }
    if (import.count > 0 && transfer_goes_on(import.transfer)) {
        replay_files(&import, options);
    }
    const bool has_stale_keys = list_stale_keys(&import);
    write_guard_close(&import.replay.guard);
    replay_close(&import.replay);
    for (size_t i = 0; i < import.count; i++) {
        rdb_file_close(&import.files[i].snapshot);
        transfer_unmap(import.files[i].bytes);
    }
    free(import.files);
    const enum tool_status status = transfer_end(import.transfer, "Imported");
    return has_stale_keys ? TOOL_PARTLY : status;
}
