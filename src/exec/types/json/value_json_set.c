/* The commands that write or remove values of any type. */
#include "exec/types/collections.h"
#include "exec/types/json/json_call.h"
#include "exec/types/json/json_values.h"
#include "exec/types/places.h"

/* ---- JSON.SET, JSON.MERGE, JSON.MSET --------------------------------------------------------- */

/* What a write does with the matches of its call. */
struct plan {
    bool if_absent, if_present, merges; /* from its arguments */
    struct json_text text;
    enum { PLAN_NOTHING, PLAN_ROOT, PLAN_OVERWRITE, PLAN_ADD } action;
    struct resp_slice name; /* PLAN_ADD: of the new member; the one match is its object */
};

static bool plan_addition(struct json_call *call, struct plan *plan) {
    const struct json_step *last = call->path.steps;
    while (last->next != NULL)
        last = last->next;
    if (!json_call_is_static(call)) {
        value_error(call->op, "Err wrong static path");
        return false;
    }
    if (call->match_count > 0)
        return true;
    if (last->selectors->kind == SELECT_INDEX) {
        value_error(call->op, "ERR array index out of range");
        return false;
    }
    if (!json_call_match(call, last) || !json_call_has_all_matches(call))
        return false;
    if (call->match_count > 0 && call->matches->value.type == JSON_OBJECT)
        plan->action = PLAN_ADD;
    plan->name = last->selectors->name;
    return json_call_may_write(call, &plan->text, JSON_TYPE_BIT(JSON_OBJECT), 1);
}

/* `index`: of the path, behind which is the text. False: as in json_call.h. */
static bool make_plan(struct json_call *call, size_t index, struct plan *plan) {
    if (!json_call_read(call, index + 1, &plan->text) || !json_call_parse(call, index))
        return false;
    if (!call->has_root) {
        plan->action = plan->if_present ? PLAN_NOTHING : PLAN_ROOT;
        if (plan->action == PLAN_ROOT && call->path.steps != NULL)
            value_error(call->op, "ERR new objects must be created at the root");
        return !call->op->replied;
    }
    if (!json_call_match(call, NULL))
        return false;
    const bool may_add = call->match_count == 0 && !plan->if_present && json_call_is_static(call);
    if (!may_add && !json_call_has_all_matches(call))
        return false;
    if (call->match_count > 0 && !plan->if_absent) {
        plan->action = PLAN_OVERWRITE;
        return json_call_may_write(call, &plan->text, JSON_ANY_TYPE, 0);
    }
    return plan->if_present || call->path.steps == NULL || plan_addition(call, plan);
}

static void overwrite(struct json_call *call, const struct plan *plan) {
    struct document_node node;
    for (size_t i = 0; i < call->match_count; i++) {
        if (!json_call_current(call, i, &node))
            continue;
        if (plan->merges)
            document_merge(&call->document, &node, plan->text.root);
        else
            document_replace(&call->document, &node, plan->text.root);
    }
}

static void carry_out(struct json_call *call, const struct plan *plan) {
    const struct document_node *object = plan->action == PLAN_ADD ? call->matches : NULL;
    const struct json_value *value = plan->text.root;
    if (plan->action == PLAN_OVERWRITE)
        overwrite(call, plan);
    else if (plan->action != PLAN_NOTHING && !plan->merges)
        document_add(&call->document, object, plan->name, value, plan->if_absent);
    else if (plan->action == PLAN_ROOT || (plan->action == PLAN_ADD && value->type != JSON_NULL))
        document_merge_new(&call->document, object, plan->name, value);
}

static bool parse_options(struct value_op *op, struct plan *plan) {
    for (size_t i = 4; i < op->argc; i++) {
        const bool takes_condition = !plan->merges && !plan->if_absent && !plan->if_present;
        if (takes_condition && value_arg_is(op, i, "nx")) {
            plan->if_absent = true;
        } else if (takes_condition && value_arg_is(op, i, "xx")) {
            plan->if_present = true;
        } else if (value_arg_is(op, i, "format") && value_arg_is(op, i + 1, "json")) {
            i++;
        } else {
            value_error(op, "ERR syntax error");
            return false;
        }
    }
    return true;
}

static void write_text(struct json_call *call, struct plan plan) {
    if (!parse_options(call->op, &plan) || !make_plan(call, 2, &plan))
        return;
    carry_out(call, &plan);
    (void)(plan.action != PLAN_NOTHING ? resp_write_ok(&call->op->w)
                                       : resp_write_null(&call->op->w));
}

static void set(struct json_call *call) {
    write_text(call, (struct plan){0});
}

static void merge(struct json_call *call) {
    write_text(call, (struct plan){.merges = true});
}

void value_json_set(struct value_op *op) {
    json_call_run(op, set);
}

void value_json_merge(struct value_op *op) {
    json_call_run(op, merge);
}

/* Plans the write of JSON.MSET's key number `index`, and with `writes` makes it. */
static void set_place(struct value_op *op, size_t index, bool writes) {
    struct rmw_key *place = op->places[index];
    struct json_call call;
    struct plan plan = {0};
    if (!json_call_open(op, place->value, place->elements, &call)) {
        json_call_wrong_type(op);
        return;
    }
    if (make_plan(&call, 2 + 3 * index, &plan) && writes)
        carry_out(&call, &plan);
    if (call.document.has_changed)
        place_note_change(place);
    json_call_close(&call);
}

/* Its keys may be written one by one, so a wrong text or path must be found before. */
static void check_texts(struct value_op *op) {
    struct elements none;
    struct json_call call;
    struct json_text text;
    elements_init(&none, KIND_JSON, 0);
    for (size_t i = 2; i < op->argc && !op->replied && op->err == RD_OK; i += 3) {
        (void)json_call_open(op, NULL, &none, &call);
        (void)(json_call_read(&call, i + 1, &text) && json_call_parse(&call, i));
        json_call_close(&call);
    }
}

/* As in RedisJSON all writes are checked against what the keys held before. One that an earlier
 * write to the same key has made impossible is left out. */
void value_json_mset(struct value_op *op) {
    if (op->argc % 3 != 1)
        collection_arity(op);
    else if (op->checking)
        check_texts(op);
    for (size_t i = 0; i < op->place_count && !value_checked(op); i++)
        set_place(op, i, false);
    if (value_checked(op))
        return;
    for (size_t i = 0; i < op->place_count && op->err == RD_OK; i++) {
        set_place(op, i, true);
        resp_writer_cancel(&op->w);
        op->replied = false;
    }
    resp_write_ok(&op->w);
}

/* ---- JSON.DEL, JSON.CLEAR -------------------------------------------------------------------- */

static void remove_matches(struct json_call *call) {
    struct document_node node;
    int64_t removed = 0;
    if (json_call_exists(call) && !(json_call_find(call, 2) && json_call_has_all_matches(call)))
        return;
    for (size_t i = 0; i < call->match_count; i++) {
        if (json_call_current(call, i, &node)) {
            document_remove(&call->document, &node);
            removed++;
        }
    }
    resp_write_int(&call->op->w, removed);
}

void value_json_del(struct value_op *op) {
    json_call_run(op, remove_matches);
}

static void clear_matches(struct json_call *call) {
    const struct json_value zero = {.type = JSON_INTEGER, .text = resp_slice_text("0")};
    struct document_node node;
    int64_t cleared = 0;
    if (!json_call_find_to_change(call, 2))
        return;
    for (size_t i = 0; i < call->match_count; i++) {
        if (!json_call_current(call, i, &node))
            continue;
        if (json_is_container(node.value.type) && json_call_length(call, &node) > 0) {
            document_remove_children(&call->document, &node, 0, UINT32_MAX);
            cleared++;
        } else if (json_is_number(node.value.type) && json_text_number(node.value.body).real != 0) {
            document_replace(&call->document, &node, &zero);
            cleared++;
        }
    }
    resp_write_int(&call->op->w, cleared);
}

void value_json_clear(struct value_op *op) {
    json_call_run(op, clear_matches);
}
