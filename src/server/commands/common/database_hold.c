/* Requests about holds. See database_hold.h. */
#include "server/commands/common/database_hold.h"

#include "server/clients/calls/call.h"
#include "server/config/config.h"
#include "server/driver.h"
#include "server/server.h"

bool database_hold_applies(const struct call *call, uint32_t database) {
    return database_is_whole(call_server(call)->config->partitioner, database);
}

enum rd_err database_hold_ask(struct call *call, uint32_t part, uint32_t database, uint64_t hold) {
    struct client_request request = {.op = CLIENT_HOLD, .database = database, .hold = hold};
    return call_submit(call, part, &request);
}

void database_hold_drop(const struct call *call, uint32_t database, uint64_t *hold) {
    const struct client_request request = {
        .op = CLIENT_RELEASE, .database = database, .hold = *hold};
    if (*hold != 0) {
        driver_submit(call_server(call)->driver, &request);
    }
    *hold = 0;
}
