/* The options IDMP and IDMPAUTO of XADD (stream_idmp.h). */
#include "exec/types/stream/stream_idmp.h"

#include "exec/types/stream/stream_text.h"

int stream_idmp_parse(struct value_op *op, size_t *at, struct idmp_call *call) {
    const bool is_auto = *at + 1 < op->argc && value_arg_is(op, *at, "idmpauto");
    if (!is_auto && (*at + 2 >= op->argc || !value_arg_is(op, *at, "idmp")))
        return 0;
    call->record.producer = op->argv[++*at];
    if (!is_auto)
        call->record.iid = op->argv[++*at];
    if (call->is_given)
        value_error(op, "ERR syntax error, IDMP/IDMPAUTO specified multiple times");
    else if (call->record.producer.len == 0)
        value_errorf(op, "ERR syntax error, %s requires a non-empty producer ID",
                     is_auto ? "IDMPAUTO" : "IDMP");
    else if (!is_auto && call->record.iid.len == 0)
        value_error(op, "ERR syntax error, IDMP requires a non-empty idempotent ID");
    call->is_given = true;
    return op->replied ? -1 : 1;
}

bool stream_idmp_replies(struct value_op *op, size_t fields_at, struct idmp_call *call) {
    if (call->record.iid.len == 0) {
        producers_auto_iid(op->argv + fields_at, op->argc - fields_at, call->auto_iid);
        call->record.iid = (struct resp_slice){call->auto_iid, sizeof call->auto_iid};
    }
    (void)producers_open(op->elements, op->idmp, &call->producers);
    if (!producers_find(&call->producers, op->now_ms, &call->record))
        return false;
    call->producers.duplicates++;
    producers_save(&call->producers);
    stream_write_id(&op->w, call->record.id);
    return true;
}

void stream_idmp_remember(const struct value_op *op, struct idmp_call *call, struct stream_id id) {
    call->record.id = id;
    producers_add(&call->producers, op->now_ms, &call->record);
    producers_save(&call->producers);
}
