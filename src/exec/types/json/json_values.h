/* The functions (value.h) of the commands on documents. Their rows, in json_commands.c, say what
 * they do. */
#ifndef RD_EXEC_TYPES_JSON_JSON_VALUES_H
#define RD_EXEC_TYPES_JSON_JSON_VALUES_H

#include "exec/types/value.h"

/* In value_json_read.c. */
value_fn value_json_get;
value_fn value_json_help;
value_fn value_json_memory;
value_fn value_json_mget;
value_fn value_json_objkeys;
value_fn value_json_objlen;
value_fn value_json_resp;
value_fn value_json_strlen;
value_fn value_json_type;

/* In value_json_set.c. */
value_fn value_json_clear;
value_fn value_json_del;
value_fn value_json_merge;
value_fn value_json_mset;
value_fn value_json_set;

/* In value_json_scalars.c. */
value_fn value_json_arithmetic; /* NUMINCRBY, NUMMULTBY and NUMPOWBY */
value_fn value_json_strappend;
value_fn value_json_toggle;

/* In value_json_arrays.c. */
value_fn value_json_arrappend;
value_fn value_json_arrindex;
value_fn value_json_arrinsert;
value_fn value_json_arrlen;
value_fn value_json_arrpop;
value_fn value_json_arrtrim;

#endif
