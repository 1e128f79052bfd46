/* Health checks over HTTP. See probes.h. */
#include "server/web/probes.h"

#include <stdio.h>

#include "replication/node/node.h"
#include "server/clients/calls/call.h"
#include "server/clients/connections/access.h"
#include "server/clients/connections/client_list.h"
#include "server/clients/pubsub/sentinel.h"
#include "server/clients/pubsub/sentinel_failover.h"
#include "server/clients/server_health.h"
#include "server/config/config.h"
#include "server/driver.h"
#include "server/server.h"
#include "server/web/http.h"

#define TEXT_TYPE "text/plain; charset=utf-8"

void probes_answer_health(struct evhttp_request *request) {
    http_answer(request, RD_OK, TEXT_TYPE, resp_slice_text("alive\n"));
}

/* True if the node is not ready, and the request has been answered. */
static bool refuse_unless_ready(const struct server *server, struct evhttp_request *request) {
    struct node_health health;
    server_health(server, driver_now(server->driver), &health);
    const struct readiness readiness = health.readiness;
    if (server->clients->access->loading) {
        http_refuse(request, HTTP_SERVUNAVAIL, ACCESS_LOADING);
    } else if (readiness.err != RD_OK) {
        char line[sizeof readiness.reason + 32];
        snprintf(line, sizeof line, "%s %s", call_error_code(readiness.err), readiness.reason);
        http_refuse(request, HTTP_SERVUNAVAIL, line);
    }
    return server->clients->access->loading || readiness.err != RD_OK;
}

void probes_answer_ready(const struct server *server, struct evhttp_request *request) {
    if (!refuse_unless_ready(server, request)) {
        http_answer(request, RD_OK, TEXT_TYPE, resp_slice_text("ready\n"));
    }
}

static struct sentinel_view master_port(const struct config *config) {
    const bool standalone = config_serves_standalone(config);
    return (struct sentinel_view){.standalone = standalone,
                                  .tls =
                                      (standalone ? config->standalone_port : config->port) == 0};
}

bool probes_is_master(const struct server *server) {
    struct member_view master;
    return sentinel_find_master(server, master_port(server->config), &master) && master.self;
}

/* A load balancer closes all connections of a master that fails this check. */
void probes_answer_master(const struct server *server, struct evhttp_request *request) {
    const struct sentinel_view view = master_port(server->config);
    const bool stays = sentinel_failover_sits_out(server, view) &&
                       sentinel_is_usual_master(server, view) && !server->clients->access->loading;
    if (!stays && refuse_unless_ready(server, request)) {
        return;
    }
    if (stays || probes_is_master(server)) {
        http_answer(request, RD_OK, TEXT_TYPE, resp_slice_text("master\n"));
    } else {
        http_refuse(request, HTTP_SERVUNAVAIL, "REPLICA this node is ready, but is not the master");
    }
}
