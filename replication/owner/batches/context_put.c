/* Writes with a context in a strict database. See context_put.h, and owners.h for the terms. */
#include "replication/owner/batches/context_put.h"

#include "replication/requests/write/write_context.h"

static bool covers_all(const struct context *context, const struct object *object) {
    for (uint32_t i = 0; i < object->count; i++)
        if (!context_covers(context, &object->siblings[i].dot))
            return false;
    return object->collection == NULL || version_descends(&context->version, &object->version);
}

enum rd_err context_put_check(const struct coordinator *co, const struct owner_command *command,
                              const struct key_draft *draft) {
    struct context context = {0};
    const enum rd_err err =
        buf_len(&command->others) == 0
            ? RD_OK
            : write_open_context(co, resp_slice_of(&command->others), command->key, &context);
    if (err != RD_OK)
        return err;
    const bool may = !draft_exists(draft) || covers_all(&context, &draft->basis);
    context_free(&context);
    return may ? RD_OK : RD_ETOOMANYSIBLINGS;
}

enum rd_err context_put_reply(const struct coordinator *co, struct owner_command *command,
                              const struct object *written) {
    struct context context;
    enum rd_err err = object_context(written, &context);
    if (err != RD_OK)
        return err;
    err = context_seal(&context, co->birth->certificate.seal_key, command->key->bytes,
                       command->key->len, &command->result.bytes);
    context_free(&context);
    return err;
}
