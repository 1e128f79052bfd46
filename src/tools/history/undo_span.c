/* The cuts that enclose a span of time; see undo_span.h. */
#include "tools/history/undo_span.h"

#include <unistd.h>

#include "store/common/disk.h"
#include "store/common/timing.h"
#include "tools/history/history_time.h"

#define PAUSE_US 100000
#define MOST_PAUSES (2 * CUT_GAP_MS * 1000 / PAUSE_US)

struct search {
    struct undo_span *span;
    struct log_reader reader;
    struct found_cut last; /* the complete cut that is being looked at */
    unsigned pauses;
};

static enum rd_err copy_cut(struct found_cut *to, const struct cut *cut, unsigned log, uint64_t at,
                            char *reason) {
    to->log = log;
    to->at = at;
    return cut_copy(&to->cut, cut) == RD_OK
               ? RD_OK
               : disk_say(RD_ENOMEM, reason, "%s", rd_err_text(RD_ENOMEM));
}

/* Makes search->last a cut of the span, unless it is one, and sets `*index` to it. */
static enum rd_err keep_last(struct search *search, size_t *index, char *reason) {
    struct undo_span *span = search->span;
    const struct found_cut *last = &search->last;
    const struct found_cut *newest = &span->cuts[span->count > 0 ? span->count - 1 : 0];
    enum rd_err err = RD_OK;
    if (newest->log != last->log || newest->at != last->at) {
        assert(span->count < UNDO_SPAN_CUTS);
        err = copy_cut(&span->cuts[span->count++], &last->cut, last->log, last->at, reason);
    }
    *index = span->count - 1;
    return err;
}

/* True if a history that is being kept would soon reach the end of the span. */
static bool is_worth_waiting(const struct search *search) {
    const uint64_t now_ms = timing_wall_ms();
    return search->pauses < MOST_PAUSES && search->span->until.time_ms <= now_ms + CUT_GAP_MS &&
           now_ms <= search->last.cut.time_ms + 2 * (uint64_t)CUT_GAP_MS;
}

/* Goes to the next complete cut behind search->last. */
static enum rd_err read_next(struct search *search, char *reason) {
    struct log_reader *reader = &search->reader;
    const struct found_cut *last = &search->last;
    for (;;) {
        const enum rd_err err = cut_log_next(reader, reason);
        if (err == RD_EINCOMPLETE && is_worth_waiting(search)) {
            search->pauses++;
            usleep(PAUSE_US);
        } else if (err == RD_EINCOMPLETE) {
            return disk_say(RD_ENOTFOUND, reason,
                            "the span reaches beyond the history, which ends at %s; to undo what "
                            "was written up to then, give --until latest",
                            history_time_show(last->cut.time_ms).text);
        } else if (err != RD_OK) {
            return err;
        } else if (reader->cut.is_complete &&
                   (reader->number > last->log || reader->cut_at > last->at)) {
            break;
        }
    }
    if (reader->cut.time_ms > last->cut.time_ms + CUT_GAP_MS ||
        reader->cut.time_ms < last->cut.time_ms) { /* the clock was set back */
        return disk_say(RD_ENOTFOUND, reason,
                        "the history has a gap in that span, from %s to %s; choose a span on one "
                        "side of it, or go back to a time with restore --at",
                        history_time_show(last->cut.time_ms).text,
                        history_time_show(reader->cut.time_ms).text);
    }
    return RD_OK;
}

static bool is_after(const struct cut *cut, const struct span_end *end) {
    return cut->began_ms >= end->time_ms || cut->time_ms == end->time_ms;
}

/* search->last begins as the cut before the span. */
static enum rd_err find_ends(struct search *search, char *reason) {
    struct undo_span *span = search->span;
    const struct log_reader *reader = &search->reader;
    const struct cut *last = &search->last.cut;
    bool has_since = false;
    enum rd_err err = keep_last(search, &span->since.before, reason);
    while (err == RD_OK) {
        if (!has_since && is_after(last, &span->since)) {
            has_since = true;
            err = keep_last(search, &span->since.after, reason);
        }
        if (err == RD_OK && last->time_ms == span->until.time_ms) {
            err = keep_last(search, &span->until.before, reason);
        }
        if (err == RD_OK && is_after(last, &span->until)) {
            err = keep_last(search, &span->until.after, reason);
            span->since.after = has_since ? span->since.after : span->until.after;
            return err;
        }
        err = err == RD_OK ? read_next(search, reason) : err;
        if (err == RD_OK && last->time_ms < span->until.time_ms &&
            reader->cut.time_ms > span->until.time_ms) {
            err = keep_last(search, &span->until.before, reason);
        }
        if (err == RD_OK) {
            err = copy_cut(&search->last, &reader->cut, reader->number, reader->cut_at, reason);
        }
    }
    return err;
}

static enum rd_err resolve_latest(struct span_end *end, const char *folder, char *reason) {
    struct found_cut found = {0};
    enum rd_err err = RD_OK;
    if (end->time_ms == HISTORY_LATEST) {
        err = history_find(folder, HISTORY_LATEST, false, &found, reason);
        end->time_ms = found.cut.time_ms;
    }
    cut_free(&found.cut);
    return err;
}

enum rd_err undo_span_find(struct undo_span *span, const char *folder,
                           char reason[STORE_REASON_BYTES]) {
    struct search search = {.span = span};
    enum rd_err err = resolve_latest(&span->since, folder, reason);
    err = err == RD_OK ? resolve_latest(&span->until, folder, reason) : err;
    if (err == RD_OK && span->since.time_ms >= span->until.time_ms) {
        return disk_say(RD_ENOTFOUND, reason, "the span is empty: --since must be before %s",
                        history_time_show(span->until.time_ms).text);
    }
    err =
        err == RD_OK ? history_find(folder, span->since.time_ms, false, &search.last, reason) : err;
    if (err == RD_OK) {
        cut_log_open(&search.reader, folder, search.last.log);
        err = find_ends(&search, reason);
        cut_log_close(&search.reader);
    }
    cut_free(&search.last.cut);
    return err;
}

void undo_span_free(struct undo_span *span) {
    for (; span->count > 0; span->count--) {
        cut_free(&span->cuts[span->count - 1].cut);
    }
}
