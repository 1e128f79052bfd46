/* Replies of commands about the node, made from facts. See node_facts.h. The facts may come from a
 * peer, and are empty in a run that only asks for them. */
#include "exec/table/transactions/node_facts.h"

#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "exec/table/transactions/questions.h"
#include "exec/table/transactions/spread_names.h"
#include "exec/table/transactions/transaction_private.h"
#include "exec/types/command.h"
#include "replication/core/client_op.h"
#include "replication/values/ring/database.h"
#include "replication/version/bytes.h"

#define SECOND_SAMPLE_KEYS 1024
#define SAMPLE_GROWTH 8 /* each further sample costs a run of the script */
#define DRAW_WORK_BYTES 16

enum node_fact node_facts_kind(const struct command *row) {
    return strcmp(row->name, "info") == 0        ? NODE_FACT_INFO
           : strcmp(row->name, "dbsize") == 0    ? NODE_FACT_DBSIZE
           : strcmp(row->name, "randomkey") == 0 ? NODE_FACT_RANDOMKEY
           : strcmp(row->name, "lastsave") == 0  ? NODE_FACT_LASTSAVE
                                                 : NODE_FACT_NONE;
}

bool node_facts_are_about_keys(const struct command *row) {
    const enum node_fact kind = node_facts_kind(row);
    return kind == NODE_FACT_DBSIZE || kind == NODE_FACT_RANDOMKEY;
}

/* ---- RANDOMKEY ------------------------------------------------------------------------------- */

void node_facts_free_sample(struct key_sample *sample) {
    buf_free(&sample->facts);
    free(sample->names);
    *sample = (struct key_sample){0};
}

/* Replaces the sample, which is used up. `command`: the name of RANDOMKEY. */
static enum rd_err load_sample(struct run *run, struct resp_slice command) {
    struct scripted *scripted = run->scripted;
    struct key_sample *sample = &scripted->sample;
    const uint64_t wanted = sample->next_count;
    uint8_t size[sizeof wanted];
    const struct resp_slice argv[] = {command, {size, sizeof size}};
    struct resp_slice name;
    size_t count = 0;
    bytes_put_u64(size, wanted);
    node_facts_free_sample(sample);
    sample->database = scripted->database;
    const enum rd_err err =
        questions_ask_in(&scripted->told, &scripted->questions, sample->database, argv,
                         wanted > 0 ? 2 : 1, &sample->facts);
    for (size_t at = 0; client_reply_take_key(&sample->facts, &at, &name) == RD_OK;) {
        count++;
    }
    sample->names = err == RD_OK ? calloc(count + 1, sizeof *sample->names) : NULL;
    if (sample->names == NULL) {
        return err != RD_OK ? err : RD_ENOMEM;
    }
    for (size_t at = 0; sample->count < count; sample->count++) {
        (void)client_reply_take_key(&sample->facts, &at, &sample->names[sample->count]);
    }
    sample->is_last = count < most(wanted, 1);
    sample->next_count = most(SAMPLE_GROWTH * wanted, SECOND_SAMPLE_KEYS);
    run->work += buf_len(&sample->facts);
    return RD_OK;
}

/* The work differs from draw to draw, and is the same when the script runs again. */
static size_t draw(struct run *run, size_t bound) {
    run->work += DRAW_WORK_BYTES;
    return hash_xxh64(&run->work, sizeof run->work, run->scripted->seed) % bound;
}

/* False, with `*out` untouched, if the place is no key of the selected database now. */
static bool show_place(const struct run *run, size_t index, struct resp_slice *out) {
    const struct rmw_key *place = transaction_place(run, index);
    if (!place_exists(place) || database_selected(place->key) != run->scripted->database) {
        return false;
    }
    *out = database_shown(place->key);
    return true;
}

/* Gives a name of the sample to `*out`, unless it has a place: then it leaves the sample. */
static enum rd_err show_sampled(struct run *run, size_t index, struct resp_slice *out) {
    struct key_sample *sample = &run->scripted->sample;
    struct buf stored = {0};
    const enum rd_err err = database_append_key(&stored, sample->database, sample->names[index]);
    if (err != RD_OK) {
        return err;
    }
    const struct resp_slice key = resp_slice_of(&stored);
    (void)spread_names_apply(run->scripted->spread, key);
    if (transaction_find_place(run, &key) == NULL) {
        *out = sample->names[index];
    } else {
        sample->names[index] = sample->names[--sample->count];
    }
    buf_free(&stored);
    return RD_OK;
}

/* Leaves `*out` without data if the database is empty. */
static enum rd_err choose_key(struct run *run, struct resp_slice command, struct resp_slice *out) {
    struct key_sample *sample = &run->scripted->sample;
    const size_t places = transaction_count_places(run);
    enum rd_err err = RD_OK;
    if (sample->database != run->scripted->database) {
        node_facts_free_sample(sample);
    }
    while (err == RD_OK && out->data == NULL && (sample->count > 0 || !sample->is_last)) {
        const size_t index = sample->count > 0 ? draw(run, sample->count + places) : 0;
        if (sample->count == 0) {
            err = load_sample(run, command);
        } else if (index < sample->count) {
            err = show_sampled(run, index, out);
        } else {
            (void)show_place(run, index - sample->count, out);
        }
    }
    const size_t first = places > 0 ? draw(run, places) : 0;
    for (size_t i = 0; out->data == NULL && i < places; i++, run->work++) {
        (void)show_place(run, (first + i) % places, out);
    }
    return err;
}

static enum rd_err write_any_key(struct run *run, struct resp_slice command,
                                 struct resp_writer *w) {
    struct resp_slice name = {0};
    const enum rd_err err = choose_key(run, command, &name);
    if (name.data != NULL) {
        resp_write_bulk(w, name.data, name.len);
    } else {
        resp_write_null(w);
    }
    return err;
}

/* ---- the others ------------------------------------------------------------------------------ */

/* `before`: the keys of the selected database when the order began. */
static uint64_t count_keys(struct run *run, uint64_t before) {
    uint64_t added = 0, removed = 0;
    for (size_t i = 0; i < transaction_count_places(run); i++, run->work++) {
        const struct rmw_key *place = transaction_place(run, i);
        if (place->changed && database_selected(place->key) == run->scripted->database) {
            added += place_exists(place);
            removed += place->existed;
        }
    }
    return before - least(before, removed) + added;
}

static enum rd_err write_told(struct run *run, enum node_fact kind, const struct resp_slice *argv,
                              size_t argc, struct resp_writer *w) {
    struct scripted *scripted = run->scripted;
    struct buf facts = {0};
    const enum rd_err err = questions_ask_in(&scripted->told, &scripted->questions,
                                             scripted->database, argv, argc, &facts);
    const size_t len = buf_len(&facts);
    if (kind == NODE_FACT_INFO) {
        resp_write_verbatim(w, "txt", len > 0 ? (const void *)buf_data(&facts) : "", len);
    } else {
        const uint64_t number = len == sizeof number ? bytes_get_u64(buf_data(&facts)) : 0;
        resp_write_int(w, (int64_t)(kind == NODE_FACT_DBSIZE ? count_keys(run, number) : number));
    }
    run->work += len;
    buf_free(&facts);
    return err;
}

enum rd_err node_facts_ask(struct run *run, const struct command *row,
                           const struct resp_slice *argv, size_t argc, int proto,
                           struct buf *reply) {
    const enum node_fact kind = node_facts_kind(row);
    struct resp_writer w;
    resp_writer_init(&w, reply, proto);
    enum rd_err err = kind == NODE_FACT_RANDOMKEY ? write_any_key(run, argv[0], &w)
                                                  : write_told(run, kind, argv, argc, &w);
    const enum rd_err written = resp_writer_end(&w);
    err = err != RD_OK ? err : written;
    return err != RD_OK ? err : transaction_check_limits(run);
}
