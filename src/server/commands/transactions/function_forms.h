/* Adds an FCALL to a transaction, in one of the forms of exec/table/transactions/function_call.h.
 * The function is looked up in this node's libraries (script_copies.h). */
#ifndef RD_SERVER_COMMANDS_TRANSACTIONS_FUNCTION_FORMS_H
#define RD_SERVER_COMMANDS_TRANSACTIONS_FUNCTION_FORMS_H

#include "exec/types/command.h"

struct call;
struct transaction;

/* Adds a client's FCALL or FCALL_RO, whose command is `row`: in the short form, unless a member
 * would ask for the library each time. Errors: as transaction_add. */
enum rd_err function_forms_add(struct call *call, struct transaction *transaction,
                               const struct command *row, const struct resp_slice *argv,
                               size_t argc);

/* Adds the long form of a short one, whose command is `row`. It calls the function as it is now,
 * which is right since the short one has not run. Errors: as transaction_add. */
enum rd_err function_forms_add_long(struct call *call, struct transaction *transaction,
                                    const struct command *row, const struct resp_slice *argv,
                                    size_t argc);

#endif
