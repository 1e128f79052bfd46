/* Reports between members. See member_reports.h. */
#include "replication/cluster/broadcast/member_reports.h"

#include "replication/core/effects.h"

void member_reports_send(struct core *core, struct peers *peers, const struct notice *notice) {
    struct wire_msg msg = {.kind = WIRE_REPORT};
    msg.report.id = notice->change;
    msg.report.text = resp_slice_of(&notice->keys);
    if (peers_protocol(peers, notice->member) >= MEMBER_REPORTS_PROTOCOL) {
        (void)peers_say(peers, notice->member, &msg);
    } else if (msg.report.text.len == 0 && peers_reachable(peers, notice->member)) {
        effects_push(core->effects, EFF_NOTICE)->notice = (struct notice){
            .kind = NOTICE_NO_REPORT, .member = notice->member, .change = notice->change};
    }
}

void member_reports_take(struct core *core, uint16_t member, const struct wire_msg *msg) {
    struct notice notice = {.kind = NOTICE_REPORT, .member = member, .change = msg->report.id};
    if (buf_append(&notice.keys, msg->report.text.data, msg->report.text.len) == RD_OK) {
        effects_push(core->effects, EFF_NOTICE)->notice = notice;
    }
}
