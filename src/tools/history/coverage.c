/* What a history covers; see coverage.h. */
#include "tools/history/coverage.h"

#include "store/common/disk.h"
#include "tools/backup/backup.h"
#include "tools/backup/cluster_members.h"

bool coverage_continues(const struct coverage *coverage, uint64_t time_ms) {
    return coverage->first_ms != 0 && time_ms >= coverage->last_ms &&
           time_ms - coverage->last_ms <= CUT_GAP_MS;
}

void coverage_add(struct coverage *coverage, uint64_t time_ms) {
    if (coverage_continues(coverage, time_ms)) {
        coverage->covered_ms += time_ms - coverage->last_ms;
    }
    coverage->first_ms = coverage->first_ms == 0 ? time_ms : coverage->first_ms;
    coverage->last_ms = time_ms;
}

struct known_backup {
    struct node_id node;
    unsigned number;
    bool is_there;
};

static struct known_backup *find_known(const struct buf *known, const struct node_id *node) {
    struct known_backup *all = (struct known_backup *)known->base;
    for (size_t i = 0; i < buf_len(known) / sizeof *all; i++) {
        if (node_id_compare(&all[i].node, node) == 0) {
            return &all[i];
        }
    }
    return NULL;
}

static bool finds_part(struct backup_lookup *lookup, const struct cut_part *part) {
    struct known_backup *known = find_known(&lookup->known, &part->node);
    if (known != NULL && known->number == part->backup) {
        return known->is_there;
    }
    char name[NODE_FOLDER_HEX + 1];
    char folder[PATH_MAX];
    unsigned full = 0;
    disk_path(folder, lookup->folder, cluster_members_folder(name, &part->node));
    const struct known_backup now = {
        .node = part->node,
        .number = part->backup,
        .is_there = backup_find_full(folder, part->backup, &full, lookup->reason) == RD_OK};
    if (known != NULL) {
        *known = now;
    } else {
        (void)buf_append(&lookup->known, &now, sizeof now); /* else it is looked for again */
    }
    return now.is_there;
}

bool backup_lookup_finds(struct backup_lookup *lookup, const struct cut *cut) {
    for (size_t i = 0; i < cut_part_count(cut); i++) {
        if (cut_parts(cut)[i].counts && !finds_part(lookup, &cut_parts(cut)[i])) {
            return false;
        }
    }
    return true;
}

void backup_lookup_free(struct backup_lookup *lookup) {
    buf_free(&lookup->known);
}
