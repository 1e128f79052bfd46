/* The members of a cluster, for backups: whose data counts, and where to get it. */
#ifndef RD_TOOLS_BACKUP_CLUSTER_MEMBERS_H
#define RD_TOOLS_BACKUP_CLUSTER_MEMBERS_H

#include "replication/values/ring/node_id.h"
#include "store/common/types.h"
#include "tools/status/cluster_report.h"

/* A node's folder is named after the beginning of its id, as `status` shows it. */
#define NODE_FOLDER_HEX 8

enum cluster_role {
    ROLE_FULL,     /* a full member, or one that is leaving */
    ROLE_JOINING,  /* or being rebuilt */
    ROLE_ORPHANED, /* removed, but the others have not yet copied its partitions */
    ROLE_GONE
};

struct cluster_member {
    struct node_id id;
    enum cluster_role role;
    char address[REPORT_ADDRESS_BYTES]; /* for clients; empty: it is not known */
};

/* A zeroed one is empty. */
struct cluster_members {
    struct cluster_member *items; /* owned; the first is the node that was asked */
    size_t count;
};

/* Replaces `*members` by those in a reply to DYNCLUSTER NODES, with their TLS ports if `tls`.
 * Errors, which leave it as it is: RD_EPROTO, RD_ENOMEM. */
enum rd_err cluster_members_read(struct cluster_members *members, const struct reply *reply,
                                 bool tls);

/* What a node tells of its cluster. */
struct cluster_view {
    struct cluster_members members;
    unsigned write_quorum;
    bool moves_keys;    /* for DYNCLUSTER SPREAD or UNSPREAD */
    bool is_standalone; /* it was asked at its standalone-port */
};

/* Asks the node at from->address, into a zeroed `view`, whose members are to be freed in any case.
 * Errors, with a sentence in `reason`: RD_ECLOSED (there is no answer), RD_EREFUSED. */
enum rd_err cluster_members_ask(const struct connection_options *from, struct cluster_view *view,
                                char reason[STORE_REASON_BYTES]);

/* The member with that id, borrowed; NULL: there is none. */
const struct cluster_member *cluster_members_find(const struct cluster_members *members,
                                                  const struct node_id *id);

/* True if the data of the nodes in `present` has every write that `members` have acknowledged: so
 * few of these are missing that no write can have reached only them. */
bool cluster_members_suffice(const struct cluster_members *members, unsigned write_quorum,
                             const struct node_id *present, size_t present_count);

/* Writes the name of a node's folder to `out`, and returns that. */
const char *cluster_members_folder(char out[NODE_FOLDER_HEX + 1], const struct node_id *id);

/* Frees them; it is empty again. */
void cluster_members_free(struct cluster_members *members);

#endif
