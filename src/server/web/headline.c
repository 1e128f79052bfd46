/* The route /problems. See headline.h. */
#include "server/web/headline.h"

#include "resp/writer.h"
#include "server/web/http.h"
#include "server/web/inquiry.h"
#include "server/web/status.h"
#include "server/web/visitor.h"

#define CANNOT_ASK "The node cannot ask the other members now. Try again."

static void write_finding(struct resp_writer *w, const struct finding *finding) {
    const struct problem_row *row = problem_row(finding->code);
    const char *const fields[][2] = {{"code", row->code},
                                     {"severity", problem_severity_name(row->severity)},
                                     {"subject", finding->subject},
                                     {"text", finding->text}};
    const size_t count = sizeof fields / sizeof fields[0];
    resp_write_map(w, count);
    for (size_t i = 0; i < count; i++) {
        resp_write_text(w, fields[i][0]);
        resp_write_text(w, fields[i][1]);
    }
}

static void on_diagnosis(void *arg, const struct diagnosis *diagnosis) {
    struct evhttp_request *request = arg;
    struct buf body = {0};
    struct resp_writer w;
    if (diagnosis == NULL) {
        http_refuse(request, HTTP_SERVUNAVAIL, CANNOT_ASK);
        return;
    }
    resp_writer_init(&w, &body, 3);
    resp_write_map(&w, 2);
    resp_write_text(&w, "headline");
    resp_write_text(&w, diagnosis_headline(diagnosis));
    resp_write_text(&w, "findings");
    resp_write_array(&w, diagnosis->count);
    for (size_t i = 0; i < diagnosis->count; i++) {
        write_finding(&w, &diagnosis->findings[i]);
    }
    const enum rd_err err = resp_writer_end(&w);
    http_answer(request, err, STATUS_DATA_TYPE, resp_slice_of(&body));
    buf_free(&body);
}

void headline_answer(struct inquiry *inquiry, const struct visitor *visitor) {
    char why[ACL_REASON_BYTES];
    if (!visitor_may(visitor, "info", why)) {
        http_refuse(visitor->request, HTTP_STATUS_FORBIDDEN, why);
    } else if (!inquiry_ask(inquiry, on_diagnosis, visitor->request)) {
        http_refuse(visitor->request, HTTP_SERVUNAVAIL, CANNOT_ASK);
    }
}
