/* Commands that wait for an element of a list or sorted set: BLPOP and its kin.
 *
 *   it comes --> each of its keys is asked for one, one after the other --there is one--> the reply
 *                     | nothing anywhere                                                    ^
 *                     v                                                                     |
 *                  it waits --there may be something (FILLED, or a look)--> it asks again --+
 *                     |            ^                                            |
 *                     |            +------------ nothing -----------------------+
 *                     +--time is up, CLIENT UNBLOCK, the connection has gone--> the end
 *
 * To ask is to send the command to a home of the key, for that key alone, as if it need not wait
 * (types/waiting.h). It also says since when the line's oldest waits, so that the home will tell
 * this node of new elements (replication/requests/common/awaited.h); it tells the one that has
 * waited longest. Who stands behind others in a line that is covered (wait_lines.h) does not ask at
 * all.
 *
 * The order of the keys is one of priority. So before a key is asked, those named before it are
 * asked too, covered or not: their elements may be waiting for another client to be woken. In a
 * strict database each request names all keys instead, so that the choice among them is one step.
 *
 * The home's word may be lost, and the home too. So each key that is waited for is also looked at
 * every BLOCKING_LOOK_US, or, with thousands of them, BLOCKING_LOOKS at each tick. Looking takes
 * nothing, so it does no harm if the answer is lost.
 *
 * What was taken for a client that has gone meanwhile is put back where it was.
 */
#ifndef RD_SERVER_COMMANDS_KEYS_BLOCKING_H
#define RD_SERVER_COMMANDS_KEYS_BLOCKING_H

#include <stdint.h>

#include "exec/types/command.h"
#include "resp/slice.h"

struct call;

#define BLOCKING_TICK_US 100000
#define BLOCKING_LOOKS 100

/* Only so many keys are asked for the sake of priority: each costs a round trip. */
#define BLOCKING_RANKED_KEYS 16

/* The node's EFF_FILLED. `arg` is a struct clients, void for the driver's sake. */
void blocking_on_filled(void *arg, struct resp_slice key, uint16_t member);

#endif
