/* Questions of scripts, and their facts. See questions.h.
 *
 * `told` has each question with its facts behind it, packed by client_reply_add_key. */
#include "exec/table/transactions/questions.h"

#include <stdlib.h>
#include <string.h>

#include "exec/types/value.h"
#include "replication/core/client_op.h"
#include "replication/values/ring/database.h"
#include "replication/version/bytes.h"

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

bool questions_find(const struct buf *told, struct resp_slice question, struct resp_slice *facts) {
    size_t at = 0;
    return find(told, 2, question, &at) && client_reply_take_key(told, &at, facts) == RD_OK;
}

/* Appends the facts of the question to `facts`, or notes that they are missing. */
static enum rd_err look_up(const struct buf *told, struct buf *questions,
                           struct resp_slice question, struct buf *facts) {
    struct resp_slice found;
    size_t at = 0;
    if (questions_find(told, question, &found)) {
        return buf_append(facts, found.data, found.len);
    }
    if (find(questions, 1, question, &at)) {
        return RD_OK;
    }
    return buf_len(questions) + question.len > QUESTIONS_MOST_BYTES
               ? RD_ETOOLARGE
               : client_reply_add_key(questions, question);
}

enum rd_err questions_ask(const struct buf *told, struct buf *open, const struct resp_slice *argv,
                          size_t argc, struct buf *facts) {
    struct buf question = {0};
    enum rd_err err = value_add_args(&question, argv, argc);
    err = err != RD_OK ? err : look_up(told, open, resp_slice_of(&question), facts);
    buf_free(&question);
    return err;
}

enum rd_err questions_ask_in(const struct buf *told, struct buf *open, uint32_t database,
                             const struct resp_slice *argv, size_t argc, struct buf *facts) {
    struct resp_slice *question = malloc((argc + 1) * sizeof *question);
    uint8_t number[sizeof(uint64_t)];
    if (question == NULL) {
        return RD_ENOMEM;
    }
    memcpy(question, argv, argc * sizeof *question);
    bytes_put_u64(number, database);
    question[argc] = (struct resp_slice){number, sizeof number};
    const enum rd_err err = questions_ask(told, open, question, argc + 1, facts);
    free(question);
    return err;
}

bool questions_read_database(struct resp_slice argument, uint32_t *out) {
    if (argument.len != sizeof(uint64_t) || bytes_get_u64(argument.data) >= DATABASE_SCRIPTS) {
        return false;
    }
    *out = (uint32_t)bytes_get_u64(argument.data);
    return true;
}

enum rd_err questions_tell(struct buf *told, struct resp_slice question, struct resp_slice facts,
                           uint64_t most_bytes) {
    enum rd_err err = client_reply_add_key(told, question);
    err = err != RD_OK ? err : client_reply_add_key(told, facts);
    return err == RD_OK && buf_len(told) > most_bytes ? RD_ETOOLARGE : err;
}
