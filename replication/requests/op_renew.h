/* A renewal: a turn (op_rmw.h) of a key's first home that writes the key's expiry again, so that it
 * covers all elements.
 *
 * An element that was written beside a PERSIST, or a later EXPIRE, has the expiry from before
 * (lifetime.h). It would go while its key lives on. A renewal is an ordinary EXPIRE to the time
 * that the key has, so it brings back nothing that has expired. Of a HyperLogLog it writes
 * the union of the siblings instead.
 *
 * It is newer than all EXPIREs before it, and would overrule one that it has not seen. So it is
 * written only if all homes have answered. One that is only in hints is overruled all the same. */
#ifndef RD_REPLICATION_REQUESTS_OP_RENEW_H
#define RD_REPLICATION_REQUESTS_OP_RENEW_H

struct coordinator;

/* Begins the renewals of some keys that want one (renewals.h). To be called about each
 * PEERS_TICK_US. */
void op_renew_tick(struct coordinator *co);

#endif
