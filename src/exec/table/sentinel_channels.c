/* The names of Sentinel's events. See sentinel_channels.h. */
#include "exec/table/sentinel_channels.h"

/* Each is published with '+' in front, and some also with '-'. Other names that begin so, such as
 * phone numbers, are left to applications. */
static const char *const events[] = {
    "config-update-from",
    "convert-to-slave",
    "dup-sentinel",
    "elected-leader",
    "failover-abort-no-good-slave",
    "failover-abort-not-elected",
    "failover-abort-slave-timeout",
    "failover-detected",
    "failover-end",
    "failover-end-for-timeout",
    "failover-state-reconf-slaves",
    "failover-state-select-slave",
    "failover-state-send-slaveof-noone",
    "failover-state-wait-promotion",
    "fix-slave-config",
    "monitor",
    "new-epoch",
    "odown",
    "promoted-slave",
    "reboot",
    "replica-reconf-done",
    "reset-master",
    "role-change",
    "sdown",
    "selected-slave",
    "sentinel",
    "sentinel-address-switch",
    "sentinel-address-update",
    "sentinel-invalid-addr",
    "set",
    "slave",
    "slave-reconf-done",
    "slave-reconf-inprog",
    "slave-reconf-sent",
    "slave-reconf-sent-be",
    "slave-reconf-sent-timeout",
    "switch-master",
    "tilt",
    "try-failover",
    "vote-for-leader",
};

bool sentinel_channels_have(struct resp_slice name) {
    if (name.len == 0 || (name.data[0] != '+' && name.data[0] != '-')) {
        return false;
    }
    const struct resp_slice event = {name.data + 1, name.len - 1};
    for (size_t i = 0; i < sizeof events / sizeof events[0]; i++) {
        if (resp_slice_compare(event, resp_slice_text(events[i])) == 0) {
            return true;
        }
    }
    return false;
}
