/* A CONFIG SET or CONFIG REWRITE that a client has sent to another member, which passes it on
 * (replication/cluster/broadcast/config_relay.h). That member has checked the client's rights. */
#ifndef RD_SERVER_CLIENTS_PEER_CONFIG_H
#define RD_SERVER_CLIENTS_PEER_CONFIG_H

#include "replication/core/notice.h"

struct server;

/* Carries out a NOTICE_CONFIGURE, logs it, and tells the node the outcome. */
void peer_config_take(struct server *server, const struct notice *notice);

#endif
