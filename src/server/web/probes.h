/* /health, /ready and /master, for load balancers and orchestrators. They need no login, so their
 * answers name no key and no address. */
#ifndef RD_SERVER_WEB_PROBES_H
#define RD_SERVER_WEB_PROBES_H

struct evhttp_request;
struct server;

/* Answers 200: the event loop runs. */
void probes_answer_health(struct evhttp_request *request);

/* Answers 200 if the node can read and write every key. Else 503, with a line that begins with the
 * code of the error that a client would get. */
void probes_answer_ready(const struct server *server, struct evhttp_request *request);

/* The same, but 200 only if this is also the node that Sentinel clients are sent to: those of the
 * standalone ports, if it has one. A master that sits out an outage (sentinel_failover.h) answers
 * 200 too. */
void probes_answer_master(const struct server *server, struct evhttp_request *request);

/* True if this node takes itself for the master that Sentinel clients are sent to. */
bool probes_is_master(const struct server *server);

#endif
