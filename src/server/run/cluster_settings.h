/* Puts in force what other members have decided: the cluster's shared settings
 * (replication/cluster/broadcast/shared_settings.h), and the commands that they pass on
 * (config_relay.h beside it). The member that was asked has checked the client's rights. */
#ifndef RD_SERVER_RUN_CLUSTER_SETTINGS_H
#define RD_SERVER_RUN_CLUSTER_SETTINGS_H

#include "replication/core/notice.h"

struct server;

/* Sets the shared settings whose entries have changed since the last call. One that this node
 * cannot take is logged. `was_missed`: as in struct notice. */
void cluster_settings_follow(struct server *server, bool was_missed);

/* Carries out a NOTICE_CONFIGURE, logs it, and tells the node the outcome. */
void cluster_settings_take_command(struct server *server, const struct notice *notice);

#endif
