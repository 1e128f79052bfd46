/* The port, and which path leads where. */
#include "server/web/web.h"

#include <stdio.h>
#include <stdlib.h>

#include "net/tls.h"
#include "server/server.h"
#include "server/web/headline.h"
#include "server/web/http.h"
#include "server/web/inquiry.h"
#include "server/web/lookup.h"
#include "server/web/metrics.h"
#include "server/web/probes.h"
#include "server/web/status.h"
#include "server/web/visitor.h"

struct web {
    struct server *server;   /* borrowed */
    struct http *http;       /* owned */
    struct scrapes *scrapes; /* owned */
    struct inquiry *inquiry; /* owned */
    struct lookups lookups;
};

static void on_request(struct evhttp_request *request, void *arg) {
    struct web *web = arg;
    struct visitor visitor;
    const char *path = evhttp_uri_get_path(evhttp_request_get_evhttp_uri(request));
    path = path != NULL ? path : "";
    if (strcmp(path, "/health") == 0) {
        probes_answer_health(request);
        return;
    }
    if (!visitor_pass_protected_mode(web->server, request)) {
        return;
    }
    if (strcmp(path, "/ready") == 0) {
        probes_answer_ready(web->server, request);
        return;
    }
    if (strcmp(path, "/master") == 0) {
        probes_answer_master(web->server, request);
        return;
    }
    if (!visitor_admit(web->server, request, &visitor)) {
        return;
    }
    if (strcmp(path, "/metrics") == 0) {
        scrapes_answer(web->scrapes, &visitor);
    } else if (strcmp(path, "/") == 0) {
        status_answer_page(&visitor);
    } else if (strcmp(path, "/status") == 0) {
        status_answer_figures(&visitor, inquiry_last_report(web->inquiry));
    } else if (strcmp(path, "/problems") == 0) {
        headline_answer(web->inquiry, &visitor);
    } else if (strcmp(path, "/lookup") == 0) {
        lookups_answer(&web->lookups, &visitor);
    } else {
        http_refuse(request, HTTP_NOTFOUND,
                    "There is no such page. Try /, /metrics, /ready or /health.");
    }
}

static struct ssl_st *on_tls(void *arg) {
    const struct server *server = ((const struct web *)arg)->server;
    return tls_context_accept(server->tls, (enum tls_auth)server->config->tls_auth_clients);
}

enum rd_err web_new(struct server *server, struct web **out, char reason[256]) {
    const struct config *config = server->config;
    struct web *web = calloc(1, sizeof *web);
    if (web == NULL || inquiry_new(server, &web->inquiry) != RD_OK ||
        scrapes_new(server, web->inquiry, &web->scrapes) != RD_OK) {
        web_free(&web);
        snprintf(reason, 256, "%s", rd_err_text(RD_ENOMEM));
        return RD_ENOMEM;
    }
    web->server = server;
    const struct listener_conf where = {.bind = (const char *const *)config->bind.items,
                                        .bind_count = config->bind.count,
                                        .port = (uint16_t)config->metrics_port,
                                        .backlog = (int)config->tcp_backlog,
                                        .arg = web};
    enum rd_err err = http_new(server->base, &where, on_request,
                               config->metrics_tls ? on_tls : NULL, &web->http, reason);
    if (err != RD_OK) {
        web_free(&web);
        return err;
    }
    *out = web;
    return RD_OK;
}

void web_on_report(struct server *server, const struct notice *notice) {
    inquiry_on_notice(server->web != NULL ? server->web->inquiry : NULL, server, notice);
}

void web_free(struct web **web) {
    if (*web != NULL) {
        lookups_end(&(*web)->lookups);
        inquiry_free(&(*web)->inquiry); /* a scrape may wait for it */
        scrapes_free(&(*web)->scrapes);
        http_free(&(*web)->http);
        free(*web);
        *web = NULL;
    }
}
