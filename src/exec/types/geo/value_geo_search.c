/* Places near another one: GEOSEARCH, GEOSEARCHSTORE, GEORADIUS, GEORADIUSBYMEMBER. Only members
 * with the scores of that area are looked at (geo_cover). */
#include <stdlib.h>
#include <string.h>

#include "exec/types/collections.h"
#include "exec/types/geo/geo_commands.h"
#include "exec/types/geo/geo_value.h"
#include "exec/types/places.h"
#include "exec/types/value_kind.h"
#include "exec/types/zset/zset_range.h"

#define FIRST_OF_ANY 256 /* members that a search with ANY looks at first */

struct search {
    bool old; /* GEORADIUS and its like: the centre and the radius stand at fixed places */
    size_t member, point; /* index of the member, or of the longitude, of the centre; 0: none */
    struct geo_point centre;
    size_t area; /* index of BYRADIUS's or BYBOX's first number; 0: none */
    bool box;
    double radius, width, height; /* metres */
    size_t corners_at;            /* index of BYPOLYGON's first longitude; 0: none */
    struct geo_polygon polygon;   /* its corners are owned, and are there only while it searches */
    double unit;
    bool coordinates, distances, hashes;
    int order;     /* 1: nearest first, -1: farthest first, 0: any */
    int64_t count; /* 0: all */
    bool any;
    bool stores, stores_distance;
};

struct hit {
    struct zset_member member;
    double distance;
    struct geo_point point;
};

/* ---- arguments ------------------------------------------------------------------------------- */

static bool parse_number(struct value_op *op, size_t index, const char *error, double *out) {
    if (!collection_double(op->argv[index], out)) {
        value_error(op, error);
        return false;
    }
    return true;
}

/* Parses "radius unit" or "width height unit" from argument `at` on. */
static bool parse_area(struct value_op *op, size_t at, struct search *search) {
    search->area = at;
    if (!search->box) {
        if (!parse_number(op, at, "ERR need numeric radius", &search->radius)) {
            return false;
        }
        if (search->radius < 0) {
            value_error(op, "ERR radius cannot be negative");
            return false;
        }
    } else {
        if (!parse_number(op, at, "ERR need numeric width", &search->width) ||
            !parse_number(op, at + 1, "ERR need numeric height", &search->height)) {
            return false;
        }
        if (search->width < 0 || search->height < 0) {
            value_error(op, "ERR height or width cannot be negative");
            return false;
        }
    }
    if (!geo_parse_unit(op, at + 1 + search->box, &search->unit)) {
        return false;
    }
    search->radius *= search->unit;
    search->width *= search->unit;
    search->height *= search->unit;
    return true;
}

/* Parses "count longitude latitude..." from argument `at` on. */
static bool parse_polygon(struct value_op *op, size_t at, struct search *search) {
    int64_t count;
    struct geo_point corner;
    if (!collection_arg_range(op, at, INT32_MIN, INT32_MAX, "ERR invalid number of vertices",
                              &count)) {
        return false;
    }
    if (count < 3 || (size_t)count > (op->argc - at - 1) / 2) {
        value_error(op, "ERR GEOSEARCH BYPOLYGON must have at least 3 vertices");
        return false;
    }
    search->corners_at = at + 1;
    search->polygon.count = (size_t)count;
    for (size_t i = 0; i < search->polygon.count && !op->replied; i++) {
        (void)geo_parse_point(op, search->corners_at + 2 * i, &corner);
    }
    return !op->replied;
}

static bool parse_count(struct value_op *op, size_t index, struct search *search) {
    if (!value_arg_i64(op, index, NULL, &search->count)) {
        return false;
    }
    if (search->count <= 0) {
        value_error(op, "ERR COUNT must be > 0");
    }
    return search->count > 0;
}

/* Takes an option that is one word. */
static bool take_word(const struct value_op *op, size_t at, struct search *search) {
    bool stores = strcmp(op->name, "geosearchstore") == 0;
    const struct {
        const char *word;
        bool known, *set;
    } words[] = {{"withcoord", true, &search->coordinates},
                 {"withdist", true, &search->distances},
                 {"withhash", true, &search->hashes},
                 {"any", true, &search->any},
                 {"storedist", stores, &search->stores_distance}};
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        if (words[i].known && value_arg_is(op, at, words[i].word)) {
            *words[i].set = true;
            return true;
        }
    }
    if (value_arg_is(op, at, "asc") || value_arg_is(op, at, "desc")) {
        search->order = value_arg_is(op, at, "asc") ? 1 : -1;
        return true;
    }
    return false;
}

/* Takes an option with what belongs to it at *at. False: it is none, or the error is written. */
static bool take_option(struct value_op *op, size_t *at, struct search *search) {
    size_t i = *at, left = op->argc - i - 1;
    bool ours = !search->old && search->corners_at == 0; /* a polygon is centre and area in one */
    if (take_word(op, i, search)) {
        return true;
    }
    if (value_arg_is(op, i, "count") && left >= 1) {
        *at += 1;
        return parse_count(op, i + 1, search);
    }
    if (search->old && strstr(op->name, "_ro") == NULL && left >= 1 &&
        (value_arg_is(op, i, "store") || value_arg_is(op, i, "storedist"))) {
        search->stores = true;
        search->stores_distance = value_arg_is(op, i, "storedist");
        *at += 1;
        return true;
    }
    if (ours && value_arg_is(op, i, "frommember") && left >= 1 && search->point == 0) {
        search->member = i + 1;
        *at += 1;
        return true;
    }
    if (ours && value_arg_is(op, i, "fromlonlat") && left >= 2 && search->member == 0) {
        search->point = i + 1;
        *at += 2;
        return geo_parse_point(op, i + 1, &search->centre);
    }
    if (!search->old && value_arg_is(op, i, "bypolygon") && left >= 2 && search->area == 0 &&
        search->member == 0 && search->point == 0) {
        const bool is_right = parse_polygon(op, i + 1, search);
        *at += 1 + 2 * search->polygon.count;
        return is_right;
    }
    bool box = value_arg_is(op, i, "bybox");
    if (ours && (box || value_arg_is(op, i, "byradius")) && left >= (box ? 3 : 2) &&
        (search->area == 0 || search->box == box)) {
        search->box = box;
        *at += 2 + box;
        return parse_area(op, i + 1, search);
    }
    return false;
}

static bool check_options(struct value_op *op, const struct search *search) {
    if (search->stores && (search->coordinates || search->distances || search->hashes)) {
        value_errorf(op, "ERR %s is not compatible with WITHDIST, WITHHASH and WITHCOORD options",
                     search->old ? "STORE option in GEORADIUS" : "GEOSEARCHSTORE");
    } else if (search->member == 0 && search->point == 0 && search->corners_at == 0) {
        value_errorf(op, "ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for %s",
                     op->name);
    } else if (search->area == 0 && search->corners_at == 0) {
        value_errorf(op, "ERR exactly one of BYRADIUS and BYBOX can be specified for %s", op->name);
    } else if (search->any && search->count == 0) {
        value_error(op, "ERR the ANY argument requires COUNT argument");
    }
    return !op->replied;
}

/* Parses the whole command. */
static bool parse(struct value_op *op, struct search *search) {
    *search = (struct search){.old = strncmp(op->name, "georadius", 9) == 0, .unit = 1};
    search->stores = strcmp(op->name, "geosearchstore") == 0;
    size_t first = 2 + search->stores;
    if (search->old) {
        bool member = strncmp(op->name, "georadiusbymember", 17) == 0;
        search->member = member ? 2 : 0;
        search->point = member ? 0 : 2;
        if (!member && !geo_parse_point(op, 2, &search->centre)) {
            return false;
        }
        if (!parse_area(op, member ? 3 : 4, search)) {
            return false;
        }
        first = member ? 5 : 6;
    }
    for (size_t i = first; i < op->argc; i++) {
        if (!take_option(op, &i, search)) {
            if (!op->replied) {
                value_error(op, "ERR syntax error");
            }
            return false;
        }
    }
    if (search->order == 0 && search->count != 0 && !search->any) {
        search->order = 1;
    }
    return check_options(op, search);
}

/* To compute a member's distance counts as so many bytes of work, and each corner as one. */
#define PLACE_WORK_BYTES 64

/* ---- searching ------------------------------------------------------------------------------- */

static int compare(const void *a, const void *b) {
    const struct hit *left = a, *right = b;
    return (left->distance > right->distance) - (left->distance < right->distance);
}

static int compare_back(const void *a, const void *b) {
    return compare(b, a);
}

static bool has_enough(const struct search *search, const struct buf *hits) {
    return search->any && buf_len(hits) / sizeof(struct hit) == (uint64_t)search->count;
}

static bool is_inside(const struct search *search, const struct hit *hit) {
    if (search->corners_at != 0) {
        return geo_in_polygon(&search->polygon, &hit->point);
    }
    return search->box ? geo_in_box(&search->centre, &hit->point, search->width, search->height)
                       : hit->distance <= search->radius;
}

/* Appends those of the members that are in the area to `hits`. Error: RD_ENOMEM. */
static enum rd_err sift(const struct zset_found *found, const struct search *search,
                        struct buf *hits) {
    enum rd_err err = RD_OK;
    for (uint32_t i = 0; i < found->count && err == RD_OK && !has_enough(search, hits); i++) {
        struct hit hit = {.member = found->members[i],
                          .point = geo_decode((uint64_t)found->members[i].score)};
        hit.distance = geo_distance(&search->centre, &hit.point);
        err = is_inside(search, &hit) ? buf_append(hits, &hit, sizeof hit) : RD_OK;
    }
    return err;
}

/* As sift, of the members with those scores. With ANY it takes more and more of them until there
 * are enough. Errors: as find. */
static enum rd_err find_among(struct value_op *op, const struct elements *elements,
                              const struct search *search, const struct geo_scores *scores,
                              struct buf *hits) {
    struct zset_range range = {.by = ZSET_BY_SCORE,
                               .least = {.score = (double)scores->first},
                               .most = {.score = (double)scores->end, .open = true}};
    enum rd_err err = RD_OK;
    for (bool more = true; more && err == RD_OK && !has_enough(search, hits);) {
        struct zset_found found = {0};
        range.limit = search->any ? range.offset + FIRST_OF_ANY : -1;
        err = zset_find(elements, &range, &found);
        if (err == RD_OK && !value_may_work(op, (uint64_t)found.count *
                                                    (PLACE_WORK_BYTES + search->polygon.count))) {
            err = op->err;
        }
        err = err != RD_OK ? err : sift(&found, search, hits);
        more = found.count == range.limit;
        range.offset += found.count;
        zset_found_free(&found);
    }
    return err;
}

/* Appends what is in the area to `hits`, by score. Errors: RD_ENOMEM; RD_ETOOLARGE: the transaction
 * has done too much. */
static enum rd_err find(struct value_op *op, const struct elements *elements,
                        const struct search *search, struct buf *hits) {
    struct geo_scores scores[GEO_MOST_RANGES];
    const size_t count =
        search->corners_at != 0
            ? geo_cover_polygon(&search->polygon, scores)
            : geo_cover(&search->centre, search->box ? search->width : 2 * search->radius,
                        search->box ? search->height : 2 * search->radius, scores);
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < count && err == RD_OK && !has_enough(search, hits); i++) {
        err = find_among(op, elements, search, &scores[i], hits);
        if (elements_error(elements) != RD_OK) {
            break;
        }
    }
    return err;
}

/* Puts them in the order that is wanted. Returns how many of them are. */
static uint32_t sort_hits(const struct search *search, struct hit *hits, uint32_t count) {
    if (search->order != 0 && count > 0) {
        qsort(hits, count, sizeof *hits, search->order > 0 ? compare : compare_back);
    }
    return search->count != 0 && search->count < count ? (uint32_t)search->count : count;
}

static void write_hits(struct value_op *op, const struct search *search, const struct hit *hits,
                       uint32_t count) {
    size_t more = (size_t)search->distances + search->hashes + search->coordinates;
    resp_write_array(&op->w, count);
    for (uint32_t i = 0; i < count; i++) {
        const struct zset_member *member = &hits[i].member;
        if (more > 0) {
            resp_write_array(&op->w, 1 + more);
        }
        resp_write_bulk(&op->w, member->name.data, member->name.len);
        if (search->distances) {
            geo_write_distance(op, hits[i].distance, search->unit);
        }
        if (search->hashes) {
            resp_write_int(&op->w, (int64_t)member->score);
        }
        if (search->coordinates) {
            geo_write_point(op, &hits[i].point);
        }
    }
}

static void store_hits(struct value_op *op, const struct search *search, const struct hit *hits,
                       uint32_t count) {
    struct elements result;
    elements_init(&result, KIND_ZSET, 0);
    for (uint32_t i = 0; i < count; i++) {
        const struct zset_member *member = &hits[i].member;
        zset_put(&result, member->name,
                 search->stores_distance ? hits[i].distance / search->unit : member->score);
    }
    op->err = elements_error(&result);
    if (op->err == RD_OK) {
        op->err = place_store(op->places[0], &result);
    }
    resp_write_int(&op->w, count);
    elements_free(&result);
}

/* Reads the corners, which have been checked, and finds the centre. Error: RD_ENOMEM. */
static enum rd_err open_polygon(struct value_op *op, struct search *search) {
    struct geo_polygon *polygon = &search->polygon;
    polygon->corners = calloc(polygon->count, sizeof *polygon->corners);
    if (polygon->corners == NULL) {
        return RD_ENOMEM;
    }
    for (size_t i = 0; i < polygon->count; i++) {
        (void)geo_parse_point(op, search->corners_at + 2 * i, &polygon->corners[i]);
    }
    search->centre = geo_polygon_centre(polygon);
    return RD_OK;
}

/* All of these commands; the keys are the destination, if there is one, and the set. */
void value_geosearch(struct value_op *op) {
    struct search search;
    if (!parse(op, &search) || value_checked(op) || !place_is(op, search.stores, KIND_ZSET)) {
        return;
    }
    const struct elements *elements = op->places[search.stores]->elements;
    bool empty = place_count(op, search.stores) == 0;
    if (!empty && search.member != 0 &&
        !geo_find(elements, op->argv[search.member], &search.centre)) {
        value_error(op, "ERR could not decode requested zset member");
        return;
    }
    struct buf found = {0};
    op->err = search.corners_at != 0 ? open_polygon(op, &search) : RD_OK;
    op->err = empty || op->err != RD_OK ? op->err : find(op, elements, &search, &found);
    free(search.polygon.corners);
    if (op->err == RD_OK) {
        struct hit *hits = (struct hit *)(void *)buf_data(&found);
        const uint32_t count = sort_hits(&search, hits, (uint32_t)(buf_len(&found) / sizeof *hits));
        (search.stores ? store_hits : write_hits)(op, &search, hits, count);
    }
    buf_free(&found);
}
