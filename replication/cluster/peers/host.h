/* What the text of a host says about it. Nothing here asks a name server. */
#ifndef RD_REPLICATION_CLUSTER_PEERS_HOST_H
#define RD_REPLICATION_CLUSTER_PEERS_HOST_H

#include "resp/slice.h"

/* True of a DNS name; false of a numeric address, and of an empty host. */
bool host_is_name(struct resp_slice host);

/* True of a numeric IPv6 address. */
bool host_is_ipv6(const char *host);

/* True of 127.0.0.0/8, "::1" and "localhost", which mean another machine on each machine. */
bool host_is_loopback(const char *host);

#endif
