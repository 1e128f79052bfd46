/* Options shared by SET, DYNSET, DYNGET, DYNDEL and DYNQUORUM. Times are absolute from here on, so that replicas agree. */
#include "server/commands/common/options.h"

#include "base/text.h"
#include "replication/node/node.h"
#include "server/clock.h"
#include "server/driver.h"
#include "server/server.h"

#define PATTERN_BYTES 4096 /* of all patterns together; no name has a hundred */

uint64_t call_time_ms(const struct call *call) {
    struct driver *driver = call_server(call)->driver;
    return node_clock_ms(driver_node(driver), driver_now(driver));
}

bool expiry_parse(const struct call *call, size_t *at, struct expiry_option *out) {
    static const struct {
        const char *word;
        bool seconds, relative;
    } options[] = {
        {"ex", true, true}, {"px", false, true}, {"exat", true, false}, {"pxat", false, false}};
    if (*at + 1 >= call->argc) {
        return false;
    }
    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++) {
        bool other = out->at != 0 &&
                     (out->seconds != options[i].seconds || out->relative != options[i].relative);
        if (!other && call_arg_is(call, *at, options[i].word)) {
            *at += 1;
            *out = (struct expiry_option){*at, options[i].seconds, options[i].relative};
            return true;
        }
    }
    return false;
}

bool expiry_time(const struct call *call, const struct expiry_option *option, uint64_t *out_ms) {
    if (option->at == 0) {
        *out_ms = 0;
        return true;
    }
    int64_t time = 0;
    const struct resp_slice *arg = &call->argv[option->at];
    if (text_i64((const char *)arg->data, arg->len, &time) != RD_OK) {
        return false;
    }
    int64_t now_ms = option->relative ? (int64_t)(call_time_ms(call)) : 0;
    bool bad = time <= 0 || (option->seconds && time > INT64_MAX / 1000);
    if (!bad) {
        time = option->seconds ? time * 1000 : time;
        bad = time > INT64_MAX - now_ms;
    }
    if (!bad) {
        *out_ms = (uint64_t)(time + now_ms);
    }
    return !bad;
}

bool expiry_resolve(struct call *call, const struct expiry_option *option, uint64_t *out_ms) {
    call->has_relative_expiry = option->relative;
    int64_t time = 0;
    const bool right = expiry_time(call, option, out_ms);
    if (!right && call_arg_i64(call, option->at, &time)) {
        call_errorf(call, "ERR invalid expire time in '%s' command", call->row->name);
    }
    return right;
}

bool quorum_parse(struct call *call, size_t index, const char *what, uint32_t *out) {
    const uint32_t n = node_live(driver_node(call_server(call)->driver))->conf->n;
    int64_t value = 0;
    if (!call_arg_i64(call, index, &value)) {
        return false;
    }
    if (value < 1 || value > n) {
        call_errorf(call, "ERR %s must be between 1 and the replication factor, %u", what,
                    (unsigned)n);
        return false;
    }
    *out = (uint32_t)value;
    return true;
}

bool patterns_parse(struct call *call, size_t first) {
    size_t bytes = 0;
    for (size_t i = first; i < call->argc; i++) {
        bytes += call->argv[i].len;
    }
    if (bytes > PATTERN_BYTES) {
        call_error(call, "ERR the pattern is too long");
        return false;
    }
    return true;
}

bool timeout_parse(struct call *call, size_t index, int64_t *out) {
    const struct resp_slice *arg = &call->argv[index];
    int64_t now_ms = (int64_t)(clock_now().wall_us / 1000);
    if (text_i64((const char *)arg->data, arg->len, out) != RD_OK) {
        call_error(call, "ERR timeout is not an integer or out of range");
        return false;
    }
    if (*out < 0) {
        call_error(call, "ERR timeout is negative");
        return false;
    }
    if (*out > INT64_MAX - now_ms) {
        call_error(call, "ERR timeout is out of range");
        return false;
    }
    return true;
}

bool words_join(struct call *call, size_t first, char *out, size_t size) {
    size_t len = 0;
    for (size_t i = first; i < call->argc; i++) {
        const struct resp_slice word = call->argv[i];
        if (word.len == 0 || word.len >= size - len || memchr(word.data, 0, word.len) != NULL) {
            call_error(call, "ERR syntax error");
            return false;
        }
        memcpy(out + len, word.data, word.len);
        len += word.len;
        out[len++] = i + 1 < call->argc ? ' ' : '\0';
    }
    return true;
}
