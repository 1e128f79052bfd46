/* The problems of the cluster for the status page. page/headline.js reads what is written here. */
#ifndef RD_SERVER_WEB_HEADLINE_H
#define RD_SERVER_WEB_HEADLINE_H

struct inquiry;
struct visitor;

/* Answers, once the members have been asked, with a map of "headline" and "findings". Each finding
 * has "code", "severity", "subject" and "text". The visitor must be allowed to run INFO. */
void headline_answer(struct inquiry *inquiry, const struct visitor *visitor);

#endif
