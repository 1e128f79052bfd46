/* What PUBSUB tells, as data; see pubsub_facts.h. */
#include "server/table/pubsub_facts.h"

#include <string.h>

#include "replication/core/client_op.h"
#include "replication/values/bytes.h"
#include "server/table/command.h"
#include "server/values/value.h"

enum pubsub_shape pubsub_shape(const struct command *row) {
    if (strncmp(row->name, "pubsub|", strlen("pubsub|")) != 0) {
        return PUBSUB_NO_FACTS;
    }
    return strstr(row->name, "channels") != NULL ? PUBSUB_NAMES
           : strstr(row->name, "numsub") != NULL ? PUBSUB_COUNTS
           : strstr(row->name, "numpat") != NULL ? PUBSUB_COUNT
                                                 : PUBSUB_NO_FACTS;
}

static void write_count(const struct buf *facts, size_t index, struct resp_writer *w) {
    bool there = index < buf_len(facts) / 8;
    resp_write_int(w, there ? (int64_t)bytes_get_u64(buf_data(facts) + 8 * index) : 0);
}

static void write_names(const struct buf *facts, struct resp_writer *w) {
    struct resp_deferred array;
    struct resp_slice name;
    resp_write_open(w, &array);
    for (size_t at = 0; client_reply_take_key(facts, &at, &name) == RD_OK;) {
        resp_write_bulk(w, name.data, name.len);
    }
    resp_write_close_array(w, &array);
}

void pubsub_facts_write(const struct command *row, const struct resp_slice *argv, size_t argc,
                        const struct buf *facts, struct resp_writer *w) {
    const enum pubsub_shape shape = pubsub_shape(row);
    if (shape == PUBSUB_COUNT) {
        write_count(facts, 0, w);
    } else if (shape == PUBSUB_COUNTS) {
        resp_write_array(w, (argc - 2) * 2);
        for (size_t i = 2; i < argc; i++) {
            resp_write_bulk(w, argv[i].data, argv[i].len);
            write_count(facts, i - 2, w);
        }
    } else if (argc > 3) {
        resp_write_errorf(w,
                          "ERR unknown subcommand or wrong number of arguments for '%.*s'. Try "
                          "PUBSUB HELP.",
                          (int)argv[1].len, (const char *)argv[1].data);
    } else {
        write_names(facts, w);
    }
}

/* Moves *at behind the question in a list that has `step` items for each; false: it is absent. */
static bool find(const struct buf *list, size_t step, struct resp_slice question, size_t *at) {
    struct resp_slice item;
    for (size_t i = 0; client_reply_take_key(list, at, &item) == RD_OK; i++) {
        if (i % step == 0 && resp_slice_compare(item, question) == 0) {
            return true;
        }
    }
    return false;
}

/* Appends the facts of the question to `facts`, or notes that they are missing. */
static enum rd_err look_up(const struct buf *told, struct buf *questions,
                           struct resp_slice question, struct buf *facts) {
    struct resp_slice found;
    size_t at = 0;
    if (find(told, 2, question, &at) && client_reply_take_key(told, &at, &found) == RD_OK) {
        return buf_append(facts, found.data, found.len);
    }
    at = 0;
    if (find(questions, 1, question, &at)) {
        return RD_OK;
    }
    return buf_len(questions) + question.len > PUBSUB_MOST_QUESTION_BYTES
               ? RD_ETOOLARGE
               : client_reply_add_key(questions, question);
}

enum rd_err pubsub_facts_ask(const struct buf *told, struct buf *questions,
                             const struct command *row, const struct resp_slice *argv, size_t argc,
                             struct buf *reply) {
    struct buf question = {0}, facts = {0};
    enum rd_err err = value_add_args(&question, argv, argc);
    err = err != RD_OK ? err : look_up(told, questions, resp_slice_of(&question), &facts);
    if (err == RD_OK) {
        struct resp_writer w;
        resp_writer_init(&w, reply, 2); /* these replies are the same in RESP3 */
        pubsub_facts_write(row, argv, argc, &facts, &w);
        err = resp_writer_end(&w);
    }
    buf_free(&question);
    buf_free(&facts);
    return err;
}
