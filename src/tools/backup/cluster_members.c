/* The members of a cluster, for backups; see cluster_members.h. */
#include "tools/backup/cluster_members.h"

#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "resp/info_text.h"
#include "store/common/disk.h"

static enum cluster_role role_of(const struct report_member *member) {
    if (strcmp(member->status, "removed") == 0) {
        return member->partitions > 0 ? ROLE_ORPHANED : ROLE_GONE;
    }
    return strcmp(member->status, "joining") == 0 ? ROLE_JOINING : ROLE_FULL;
}

enum rd_err cluster_members_read(struct cluster_members *members, const struct reply *reply,
                                 bool tls) {
    if (reply->count == 0) {
        return RD_EPROTO;
    }
    struct cluster_member *items = calloc(reply->count, sizeof *items);
    if (items == NULL) {
        return RD_ENOMEM;
    }
    for (size_t i = 0; i < reply->count; i++) {
        struct report_member member;
        cluster_report_read_member(&reply->items[i], &member);
        if (text_unhex(member.id, strlen(member.id), items[i].id.bytes, NODE_ID_BYTES) != RD_OK) {
            free(items);
            return RD_EPROTO;
        }
        items[i].role = role_of(&member);
        (void)cluster_report_address(&member, tls, items[i].address);
    }
    free(members->items);
    *members = (struct cluster_members){items, reply->count};
    return RD_OK;
}

static enum rd_err refused(const struct connection *node, const struct reply *reply,
                           const char *command, char *reason) {
    if (reply == NULL) {
        return disk_say(RD_ECLOSED, reason, "%s", connection_error(node));
    }
    return disk_say(
        RD_EREFUSED, reason, "%s has answered %s with: %s", connection_address(node), command,
        reply->type == REPLY_ERROR ? (const char *)reply->text.data : "something unexpected");
}

static enum rd_err ask(struct connection *node, bool tls, struct cluster_view *view, char *reason) {
    const struct reply *reply =
        connection_error(node) != NULL ? NULL : connection_call(node, "DYNCLUSTER", "NODES", NULL);
    if (reply == NULL || cluster_members_read(&view->members, reply, tls) != RD_OK) {
        return refused(node, reply, "DYNCLUSTER NODES", reason);
    }
    if (view->members.items[0].role >= ROLE_ORPHANED) {
        return disk_say(RD_EREFUSED, reason,
                        "%s has left the cluster, or was replaced; name a current member",
                        connection_address(node));
    }
    reply = connection_call(node, "INFO", "dynamo", NULL);
    const char *info = reply != NULL ? (const char *)reply->text.data : "";
    const int64_t write_quorum = info_text_number(info, "write_quorum");
    if (write_quorum < 1) {
        return refused(node, reply, "INFO", reason);
    }
    view->write_quorum = (unsigned)write_quorum;
    view->moves_keys = info_text_is(info, "spread_changing", "1");
    view->is_standalone = info_text_is(info, "database_0", "standalone");
    return RD_OK;
}

enum rd_err cluster_members_ask(const struct connection_options *from, struct cluster_view *view,
                                char reason[STORE_REASON_BYTES]) {
    struct connection *node = connection_open(from);
    const enum rd_err err = ask(node, from->tls, view, reason);
    connection_close(&node);
    return err;
}

const struct cluster_member *cluster_members_find(const struct cluster_members *members,
                                                  const struct node_id *id) {
    for (size_t i = 0; i < members->count; i++) {
        if (node_id_compare(&members->items[i].id, id) == 0) {
            return &members->items[i];
        }
    }
    return NULL;
}

/* While a cluster grows beyond W nodes, its earlier writes are only on the full members. */
bool cluster_members_suffice(const struct cluster_members *members, unsigned write_quorum,
                             const struct node_id *present, size_t present_count) {
    size_t missing = 0;
    size_t full = 0;
    size_t full_present = 0;
    for (size_t i = 0; i < members->count; i++) {
        const struct cluster_member *member = &members->items[i];
        bool is_present = false;
        for (size_t j = 0; j < present_count; j++) {
            is_present |= node_id_compare(&present[j], &member->id) == 0;
        }
        missing += !is_present && member->role != ROLE_GONE;
        full += member->role == ROLE_FULL;
        full_present += is_present && member->role == ROLE_FULL;
    }
    return missing < write_quorum && (full_present > 0 || (full == 0 && missing == 0));
}

const char *cluster_members_folder(char out[NODE_FOLDER_HEX + 1], const struct node_id *id) {
    text_hex(id->bytes, NODE_FOLDER_HEX / 2, out);
    return out;
}

void cluster_members_free(struct cluster_members *members) {
    free(members->items);
    *members = (struct cluster_members){0};
}
