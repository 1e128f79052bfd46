/* Replies of commands about the node, made from facts. See node_facts.h. The facts may come from a
 * peer, and are empty in a run that only asks for them. */
#include "exec/table/transactions/node_facts.h"

#include <string.h>

#include "base/hash.h"
#include "exec/table/transactions/questions.h"
#include "exec/table/transactions/transaction_private.h"
#include "exec/types/command.h"
#include "replication/core/client_op.h"
#include "replication/version/bytes.h"

enum node_fact node_facts_kind(const struct command *row) {
    return strcmp(row->name, "info") == 0        ? NODE_FACT_INFO
           : strcmp(row->name, "dbsize") == 0    ? NODE_FACT_DBSIZE
           : strcmp(row->name, "randomkey") == 0 ? NODE_FACT_RANDOMKEY
           : strcmp(row->name, "lastsave") == 0  ? NODE_FACT_LASTSAVE
                                                 : NODE_FACT_NONE;
}

static void write_any_name(const struct buf *names, uint64_t chance, struct resp_writer *w) {
    struct resp_slice name;
    size_t count = 0;
    for (size_t at = 0; client_reply_take_key(names, &at, &name) == RD_OK;) {
        count++;
    }
    if (count == 0) {
        resp_write_null(w);
        return;
    }
    for (size_t at = 0, i = 0; i <= chance % count; i++) {
        (void)client_reply_take_key(names, &at, &name);
    }
    resp_write_bulk(w, name.data, name.len);
}

static void write_reply(const struct run *run, enum node_fact kind, const struct buf *facts,
                        struct resp_writer *w) {
    if (kind == NODE_FACT_INFO) {
        resp_write_verbatim(w, "txt", buf_len(facts) > 0 ? (const void *)buf_data(facts) : "",
                            buf_len(facts));
    } else if (kind == NODE_FACT_RANDOMKEY) { /* the work differs from call to call */
        write_any_name(facts, hash_xxh64(&run->work, sizeof run->work, run->scripted->seed), w);
    } else {
        const bool is_told = buf_len(facts) == sizeof(uint64_t);
        resp_write_int(w, is_told ? (int64_t)bytes_get_u64(buf_data(facts)) : 0);
    }
}

enum rd_err node_facts_ask(struct run *run, const struct command *row,
                           const struct resp_slice *argv, size_t argc, int proto,
                           struct buf *reply) {
    struct scripted *scripted = run->scripted;
    struct buf facts = {0};
    enum rd_err err = questions_ask_in(&scripted->told, &scripted->questions, scripted->database,
                                       argv, argc, &facts);
    if (err == RD_OK) {
        struct resp_writer w;
        resp_writer_init(&w, reply, proto);
        write_reply(run, node_facts_kind(row), &facts, &w);
        err = resp_writer_end(&w);
        run->work += buf_len(&facts);
    }
    buf_free(&facts);
    return err;
}
