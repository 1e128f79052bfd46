/* What PUBSUB tells, as data; see pubsub_facts.h. */
#include "exec/table/transactions/pubsub_facts.h"

#include <string.h>

#include "exec/table/transactions/questions.h"
#include "exec/types/command.h"
#include "replication/core/client_op.h"
#include "replication/version/bytes.h"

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

enum rd_err pubsub_facts_ask(const struct buf *told, struct buf *questions,
                             const struct command *row, const struct resp_slice *argv, size_t argc,
                             struct buf *reply) {
    struct buf facts = {0};
    enum rd_err err = questions_ask(told, questions, argv, argc, &facts);
    if (err == RD_OK) {
        struct resp_writer w;
        resp_writer_init(&w, reply, 2); /* these replies are the same in RESP3 */
        pubsub_facts_write(row, argv, argc, &facts, &w);
        err = resp_writer_end(&w);
    }
    buf_free(&facts);
    return err;
}
