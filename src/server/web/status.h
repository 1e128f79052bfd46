/* The status page, and the figures that it asks for every two seconds. */
#ifndef RD_SERVER_WEB_STATUS_H
#define RD_SERVER_WEB_STATUS_H

/* The page's data are in RESP3, which can carry any bytes and is what commands reply in. */
#define STATUS_DATA_TYPE "application/x-resp3"

struct cluster_report;
struct visitor;

/* Answers with the page: the files of the folder page, as one. It has no data in it. */
void status_answer_page(const struct visitor *visitor);

/* Answers with a map of parts, such as "node", "cluster" and "slow". A part is an error if the
 * visitor may not run the commands that show the same. Looks at no key. The parts "databases" and
 * "reports" are made of `report`, which the page has just renewed by asking for the problems. */
void status_answer_figures(const struct visitor *visitor, const struct cluster_report *report);

#endif
