/* Reading the pages of a database one by one; see catalogue_pages.h. The format is SQLite 3's.
 *
 * 1. A page is in use unless the list of free pages names it. What such a page has may be outdated.
 * 2. The copy has what the write-ahead log has. */
#include "store/table/catalogue_pages.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "replication/version/bytes.h"
#include "store/common/sqlite_file.h"

#define PAGE_BYTES 4096u
#define MOST_LOCAL (PAGE_BYTES - 35) /* a longer row goes on elsewhere: no list does */
#define FREE_AT 32       /* in the first page: the first page of the list of free ones, */
#define FREE_COUNT_AT 36 /* and how many there are */
#define TABLE_LEAF 13
#define HEAD_BYTES 8 /* of a leaf */
#define COLUMNS 4

struct pages {
    int fd;
    uint32_t count;
    uint8_t *is_free; /* owned: by number, from 1 */
    uint8_t page[PAGE_BYTES];
};

static uint32_t number_at(const struct pages *pages, size_t at) {
    return bytes_get_u32(pages->page + at);
}

static unsigned short_at(const struct pages *pages, size_t at) {
    return bytes_get_u16(pages->page + at);
}

static enum rd_err load(struct pages *pages, uint32_t number) {
    ssize_t got = pread(pages->fd, pages->page, PAGE_BYTES, (off_t)(number - 1) * PAGE_BYTES);
    return got == (ssize_t)PAGE_BYTES ? RD_OK : RD_EIO;
}

/* ---- which pages are in use ------------------------------------------------------------------ */

static bool free_one(struct pages *pages, uint32_t number) {
    if (number < 2 || number > pages->count || pages->is_free[number] != 0) {
        return false;
    }
    pages->is_free[number] = 1;
    return true;
}

/* The list must name as many as there are: else part of it is damaged. */
static enum rd_err find_free(struct pages *pages) {
    enum rd_err err = load(pages, 1);
    uint32_t next = number_at(pages, FREE_AT), left = number_at(pages, FREE_COUNT_AT);
    while (err == RD_OK && next != 0) {
        if (left == 0 || !free_one(pages, next)) {
            return RD_ECORRUPT;
        }
        err = load(pages, next);
        uint32_t names = number_at(pages, 4);
        left--;
        next = number_at(pages, 0);
        if (names > left || names > PAGE_BYTES / 4 - 2) {
            return RD_ECORRUPT;
        }
        for (uint32_t i = 0; i < names; i++, left--) {
            if (!free_one(pages, number_at(pages, 8 + 4 * (size_t)i))) {
                return RD_ECORRUPT;
            }
        }
    }
    return err == RD_OK && left > 0 ? RD_ECORRUPT : err;
}

/* ---- rows ------------------------------------------------------------------------------------ */

/* SQLite's varint: seven bits in a byte, high ones first, but all eight of the ninth. False: it is
 * cut off. */
static bool take_varint(const uint8_t **at, const uint8_t *end, uint64_t *out) {
    *out = 0;
    for (int i = 0; i < 9 && *at < end; i++) {
        uint8_t byte = *(*at)++;
        if (i == 8) {
            *out = *out << 8 | byte;
            return true;
        }
        *out = *out << 7 | (byte & 0x7f);
        if (byte < 0x80) {
            return true;
        }
    }
    return false;
}

/* A column that is a whole number, by its type. */
static bool take_number(const uint8_t **at, const uint8_t *end, uint64_t type, int64_t *out) {
    static const uint8_t bytes[] = {0, 1, 2, 3, 4, 6, 8, 0, 0, 0};
    if (type < 1 || type > 9 || type == 7 || end - *at < bytes[type]) {
        return false;
    }
    uint64_t number = type == 9; /* 8 and 9 are 0 and 1, and take no room */
    for (int i = 0; i < bytes[type]; i++) {
        uint8_t byte = *(*at)++;
        number = i == 0 ? (uint64_t)(int64_t)(int8_t)byte : number << 8 | byte;
    }
    *out = (int64_t)number;
    return true;
}

/* The row at `at`, if it is whole and has such columns. */
static bool read_row(const uint8_t *at, const uint8_t *end, struct catalogue_row *out) {
    uint64_t len, id, head, types[COLUMNS];
    if (!take_varint(&at, end, &len) || !take_varint(&at, end, &id) || len > MOST_LOCAL ||
        len > (uint64_t)(end - at)) {
        return false;
    }
    const uint8_t *start = at;
    end = start + len;
    if (!take_varint(&at, end, &head) || head > len) {
        return false;
    }
    for (int i = 0; i < COLUMNS; i++) {
        if (!take_varint(&at, start + head, &types[i])) {
            return false;
        }
    }
    bool is_blob = types[2] >= 12 && types[2] % 2 == 0;
    if (at != start + head || types[0] != 0 || !is_blob ||
        !take_number(&at, end, types[1], &out->space)) {
        return false;
    }
    out->id = (int64_t)id;
    out->list = at;
    out->len = (size_t)(types[2] - 12) / 2;
    if (out->len > (size_t)(end - at)) {
        return false;
    }
    at += out->len;
    return take_number(&at, end, types[3], &out->checksum);
}

static enum rd_err read_page(const struct pages *pages,
                             enum rd_err (*each)(void *arg, const struct catalogue_row *row),
                             void *arg) {
    enum rd_err err = RD_OK;
    unsigned rows = pages->page[0] == TABLE_LEAF ? short_at(pages, 3) : 0;
    for (unsigned i = 0; i < rows && HEAD_BYTES + 2 * i + 2 <= PAGE_BYTES && err == RD_OK; i++) {
        unsigned at = short_at(pages, HEAD_BYTES + 2 * (size_t)i);
        struct catalogue_row row;
        if (at < PAGE_BYTES && read_row(pages->page + at, pages->page + PAGE_BYTES, &row)) {
            err = each(arg, &row);
        }
    }
    return err;
}

/* ---- the copy -------------------------------------------------------------------------------- */

static enum rd_err copy(sqlite3 *db, const char *path) {
    sqlite3 *to = NULL;
    int rc = sqlite3_open_v2(path, &to, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE, NULL);
    enum rd_err err = sqlite_file_error(to, rc);
    if (err == RD_OK) {
        err = sqlite_file_run(to, "PRAGMA journal_mode=OFF; PRAGMA synchronous=OFF;");
    }
    sqlite3_backup *backup = err == RD_OK ? sqlite3_backup_init(to, "main", db, "main") : NULL;
    if (backup != NULL) {
        (void)sqlite3_backup_step(backup, -1);
        rc = sqlite3_backup_finish(backup);
        err = sqlite_file_error(to, rc);
    } else if (err == RD_OK) {
        err = sqlite_file_error(to, sqlite3_errcode(to));
    }
    sqlite3_close(to);
    return err;
}

static enum rd_err read_all(struct pages *pages,
                            enum rd_err (*each)(void *arg, const struct catalogue_row *row),
                            void *arg) {
    off_t size = lseek(pages->fd, 0, SEEK_END);
    if (size < (off_t)PAGE_BYTES || size / PAGE_BYTES > INT32_MAX) {
        return RD_EIO;
    }
    pages->count = (uint32_t)(size / PAGE_BYTES);
    pages->is_free = calloc((size_t)pages->count + 1, 1);
    enum rd_err err = pages->is_free == NULL ? RD_ENOMEM : find_free(pages);
    for (uint32_t number = 2; number <= pages->count && err == RD_OK; number++) {
        if (pages->is_free[number] == 0 && (err = load(pages, number)) == RD_OK) {
            err = read_page(pages, each, arg);
        }
    }
    free(pages->is_free);
    return err;
}

enum rd_err catalogue_pages_read(sqlite3 *db,
                                 enum rd_err (*each)(void *arg, const struct catalogue_row *row),
                                 void *arg) {
    struct pages pages = {.fd = -1};
    char *path = sqlite3_mprintf("%s.pages", sqlite3_db_filename(db, "main"));
    if (path == NULL) {
        return RD_ENOMEM;
    }
    (void)unlink(path); /* of a start that was interrupted */
    enum rd_err err = copy(db, path);
    if (err == RD_OK) {
        pages.fd = open(path, O_RDONLY | O_CLOEXEC);
        err = pages.fd < 0 ? RD_EIO : read_all(&pages, each, arg);
    }
    if (pages.fd >= 0) {
        close(pages.fd);
    }
    (void)unlink(path);
    sqlite3_free(path);
    return err;
}
