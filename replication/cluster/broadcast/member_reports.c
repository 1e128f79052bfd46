/* Reports between members. See member_reports.h. */
#include "replication/cluster/broadcast/member_reports.h"

#include "replication/core/effects.h"

void member_reports_send(struct peers *peers, const struct notice *notice) {
    struct wire_msg msg = {.kind = WIRE_REPORT};
    msg.report.id = notice->change;
    msg.report.text = resp_slice_of(&notice->keys);
    (void)peers_say(peers, notice->member, &msg);
}

void member_reports_take(struct core *core, uint16_t member, const struct wire_msg *msg) {
    struct notice notice = {.kind = NOTICE_REPORT, .member = member, .change = msg->report.id};
    if (buf_append(&notice.keys, msg->report.text.data, msg->report.text.len) == RD_OK) {
        effects_push(core->effects, EFF_NOTICE)->notice = notice;
    }
}
