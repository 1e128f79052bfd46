/* Hits, misses, and the value that plain commands see; see reading.h. */
#include "server/commands/reading.h"

#include "replication/values/object.h"
#include "server/commands/options.h"
#include "server/server.h"

void reading_count(struct call *call, bool found) {
    struct server_counters *counters = &call_server(call)->counters;
    counters->keyspace_hits += found;
    counters->keyspace_misses += !found;
    call->observation.missed = !found;
}

const struct sibling *reading_winner(struct call *call, const struct client_reply *reply) {
    const struct sibling *winner = object_winner(&reply->object, call_time_ms(call));
    reading_count(call, winner != NULL);
    return winner;
}

enum call_progress reading_ask_page(struct call *call, struct page_id page) {
    struct buf key = {0};
    enum rd_err err = page_key(call->argv[1], page, &key);
    struct client_request request = {
        .op = CLIENT_READ, .key = buf_data(&key), .key_len = buf_len(&key)};
    err = err != RD_OK ? err : call_submit(call, 0, &request);
    buf_free(&key);
    return err != RD_OK ? call_fail(call, err, NULL) : CALL_WAITS;
}
