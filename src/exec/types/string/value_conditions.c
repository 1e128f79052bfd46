/* The commands that are about nothing but conditions (condition.h): DIGEST, DELEX and DELIFEQ. */
#include "exec/types/collections.h"
#include "exec/types/string/condition.h"
#include "exec/types/value_kind.h"
#include "exec/types/values.h"

void value_digest(struct value_op *op) {
    char digest[DIGEST_DIGITS + 1];
    if (value_checked(op))
        return;
    if (op->value == NULL) {
        resp_write_null(&op->w);
        return;
    }
    condition_digest(op->value, digest);
    resp_write_text(&op->w, digest);
}

static void delete_if(struct value_op *op, const struct condition *condition) {
    const bool deletes = value_is_there(op) && condition_holds(op, condition);
    if (!op->replied) {
        resp_write_int(&op->w, deletes);
        op->change = deletes ? RMW_DELETE : RMW_KEEP;
    }
}

/* As in Redis, the condition is looked at only if there is a key. */
void value_delex(struct value_op *op) {
    if (op->argc != 2 && op->argc != 4)
        collection_arity(op);
    if (value_checked(op))
        return;
    const bool has_condition = op->argc == 4;
    const struct condition condition = {condition_named(op, 2), op->argv[op->argc - 1]};
    if (has_condition && value_collects(op->elements))
        value_error(op, "ERR Key should be of string type if conditions are specified");
    else if (has_condition && op->value != NULL && condition.test == CONDITION_NONE)
        value_error(op, "ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
    else
        delete_if(op, &condition);
}

void value_delifeq(struct value_op *op) {
    if (!value_checked(op))
        delete_if(op, &(struct condition){CONDITION_EQUAL, op->argv[2]});
}
