/* Scenarios of strict databases. cluster_stop checks that all their replies have one order. */
#include "sim/cluster_strict.h"
#include "sim/scenarios/scenario.h"

#define NOTICE_MS 6000 /* by then the nodes know who is out of reach */

void scenario_strict_lock_in_a_partition(struct cluster *model) {
    (void)model;
    struct world_conf conf;
    cluster_conf_strict(&conf, 3);
    struct cluster *c = cluster_start_strict(&conf);
    unsigned homes[3];
    cluster_homes(c, "lock", homes, 3);
    const unsigned alone = homes[0], other = homes[1];
    cluster_expect_reply(c, cluster_command_later(c, alone, "INCR token"), "1");

    cluster_isolate(c, alone);
    struct op *doubtful = cluster_await(c, cluster_command_later(c, alone, "SET lock ann NX"));
    cluster_expect_true(c, doubtful->err != RD_OK, "an owner without a majority gives out no lock");
    cluster_elapse_ms(c, NOTICE_MS);
    cluster_expect_reply(c, cluster_command_later(c, other, "SET lock bob NX\nINCR token"), "OK 2");
    cluster_expect_outcome(c, cluster_command_later(c, alone, "SET lock eve NX"), RD_ENOQUORUM);
    cluster_expect_outcome(c, cluster_command_later(c, alone, "GET lock"), RD_ENOQUORUM);

    cluster_heal_all(c);
    cluster_elapse_ms(c, NOTICE_MS);
    cluster_expect_reply(c, cluster_command_later(c, alone, "GET lock\nGET token"), "bob 2");
    cluster_stop(&c);
}
