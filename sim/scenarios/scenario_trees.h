/* What the scenarios of trees share. They are about one key, whose home replicas are n1, n2 and n3.
 * Leaves have two elements, and no node stays in memory. */
#ifndef RD_SIM_SCENARIOS_SCENARIO_TREES_H
#define RD_SIM_SCENARIOS_SCENARIO_TREES_H

#include "sim/scenarios/scenario_shown.h"

/* The fields of most of them, with one value: as HSET takes them, and as shown_stored has them. */
#define TREE_FIELDS "abcdefghijkl"
#define TREE_PAIRS(v)                                                                              \
    "a " v " b " v " c " v " d " v " e " v " f " v " g " v " h " v " i " v " j " v " k " v " l " v
#define TREE_SHOWN(v)                                                                              \
    "a=" v " b=" v " c=" v " d=" v " e=" v " f=" v " g=" v " h=" v " i=" v " j=" v " k=" v " l=" v

struct tree_stage {
    struct cluster *c; /* owned */
    char key[32];
};

/* A node that is cut off goes on alone, as R and W are 1. Only reads repair. */
struct world_conf tree_conf(unsigned nodes);

/* Forms the cluster. All home replicas have the result of `command`, unless that is NULL. */
struct tree_stage tree_begin_with(const struct world_conf *conf, const char *command);

/* The same with three nodes of tree_conf. */
struct tree_stage tree_begin(const char *command);

/* As shown_run, and then the other replicas have time to store it. */
void tree_run(struct tree_stage *s, unsigned node, const char *command);

/* Cuts a node off, and waits until all have noticed. */
void tree_isolate(struct tree_stage *s, unsigned node);

/* The same of all three. */
void tree_isolate_all(struct tree_stage *s);

/* Two nodes that are cut off reach each other until a read has repaired both. */
void tree_meet(struct tree_stage *s, unsigned a, unsigned b);

/* The same, until `to` has stored the first piece of what it lacks. */
void tree_meet_briefly(struct tree_stage *s, unsigned from, unsigned to);

/* What the store of a node has under the key, if that is a collection. Free it. */
struct object tree_object(struct tree_stage *s, unsigned node);

/* True if all nodes of its trees can be read there. */
bool tree_is_readable(struct tree_stage *s, unsigned node);

/* How many bytes all nodes have sent. */
uint64_t tree_bytes_sent(struct tree_stage *s);

/* Damages the row of a node of that height in the middle of a tree, or erases it. */
void tree_damage(struct tree_stage *s, unsigned node, enum collection_tree tree, uint32_t height,
                 bool erases);

/* Ends all faults, and runs anti-entropy. */
void tree_heal(struct tree_stage *s);

/* The same. Then the home replicas are equal and whole, and their trees have `text`, unless that
 * is NULL. Frees the cluster. */
void tree_end(struct tree_stage *s, const char *text);

/* ---- the stories, by file. They make their own clusters -------------------------------------- */

/* scenario_traps.c */
void scenario_delta_over_a_gap(struct cluster *none);
void scenario_hint_over_a_gap(struct cluster *none);
void scenario_repair_raises_the_whole_clock(struct cluster *none);
void scenario_expire_overtakes_a_removal(struct cluster *none);
void scenario_removal_leaves_no_mark(struct cluster *none);
void scenario_merged_leaf_forgets_a_mark(struct cluster *none);
void scenario_leaves_merge_across_vectors(struct cluster *none);
void scenario_del_takes_the_highest_vector(struct cluster *none);
void scenario_del_takes_the_lowest_vector(struct cluster *none);
void scenario_plain_write_over_a_gap(struct cluster *none);
void scenario_expire_in_pieces(struct cluster *none);
void scenario_write_in_the_last_millisecond(struct cluster *none);
void scenario_fold_by_a_foreign_expire(struct cluster *none);
void scenario_subtree_dropped_unseen(struct cluster *none);
void scenario_context_takes_later_additions(struct cluster *none);
void scenario_fold_before_all_have_it(struct cluster *none);
void scenario_floors_forgotten(struct cluster *none);
void scenario_fold_of_the_newest(struct cluster *model);
void scenario_fold_misses_a_removal(struct cluster *none);
void scenario_fold_across_an_expire(struct cluster *none);
void scenario_fold_by_the_own_expire(struct cluster *none);
void scenario_narrow_increment_wins(struct cluster *none);
void scenario_deleted_count_returns(struct cluster *none);
void scenario_actor_outlives_a_power_failure(struct cluster *none);
void scenario_row_number_used_again(struct cluster *none);

/* scenario_renewed.c */
void scenario_set_races_a_renewal(struct cluster *none);
void scenario_expiry_misses_a_set(struct cluster *none);
void scenario_set_prolongs_a_freed_part(struct cluster *none);
void scenario_idle_side_keeps_renewed_fields(struct cluster *none);
void scenario_busy_side_keeps_renewed_fields(struct cluster *none);
void scenario_fields_go_beside_a_stopped_node(struct cluster *none);
void scenario_small_region_renews_a_field(struct cluster *none);
void scenario_spared_fields_stay_unseen(struct cluster *none);

/* scenario_prolonged.c */
void scenario_hint_prolongs_in_its_last_part(struct cluster *none);
void scenario_husk_meets_lasting_additions(struct cluster *none);
void scenario_region_misses_a_prolongation(struct cluster *none);
void scenario_two_husks_meet_first(struct cluster *none);
void scenario_read_purges_what_is_prolonged(struct cluster *none);
void scenario_cache_deletes_what_is_prolonged(struct cluster *none);
void scenario_husk_keeps_a_deletion(struct cluster *none);
void scenario_logout_beside_a_renewal(struct cluster *none);
void scenario_key_expires_whole(struct cluster *none);
void scenario_longest_expiry_holds(struct cluster *none);
void scenario_write_after_the_deadline(struct cluster *none);
void scenario_deadline_beside_long_requests(struct cluster *none);
void scenario_older_type_stays_hidden(struct cluster *none);
void scenario_write_over_a_hidden_type(struct cluster *none);
void scenario_write_frees_without_a_span(struct cluster *none);
void scenario_renewal_sends_no_value(struct cluster *none);
void scenario_write_to_a_prolonged_key(struct cluster *none);
void scenario_write_to_a_freed_key(struct cluster *none);
void scenario_repair_brings_back_what_was_freed(struct cluster *none);
void scenario_expiry_without_a_span(struct cluster *none);

/* scenario_tree_damage.c */
void scenario_damaged_leaf_is_repaired(struct cluster *none);
void scenario_damaged_inner_node_is_repaired(struct cluster *none);
void scenario_damaged_scores_are_built_again(struct cluster *none);
void scenario_scrub_counts_what_it_reads(struct cluster *none);
void scenario_damage_keeps_the_vector(struct cluster *none);
void scenario_group_skips_a_gap(struct cluster *none);
void scenario_gap_that_nobody_can_fill(struct cluster *none);
void scenario_write_to_a_part_of_a_document(struct cluster *none);

/* scenario_tree_repair.c */
void scenario_one_member_among_many(struct cluster *none);
void scenario_scrub_yields_to_repair(struct cluster *none);
void scenario_hints_have_only_the_changes(struct cluster *none);
void scenario_full_hint_refuses_a_write(struct cluster *none);
void scenario_empty_replica_computes_on_a_tree(struct cluster *none);
void scenario_tree_is_transferred_in_pieces(struct cluster *none);
void scenario_pull_cannot_begin(struct cluster *none);
void scenario_command_needs_two_cold_keys(struct cluster *none);
void scenario_follower_far_behind(struct cluster *none);
void scenario_follower_pulls_for_the_majority(struct cluster *none);
void scenario_owner_far_behind(struct cluster *none);
void scenario_handover_during_a_pull(struct cluster *none);
void scenario_takeover_with_open_versions(struct cluster *none);
void scenario_repair_lands_among_open_versions(struct cluster *none);

#endif
