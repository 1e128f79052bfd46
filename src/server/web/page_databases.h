/* The databases for the status page. page/databases.js reads what is written here. */
#ifndef RD_SERVER_WEB_PAGE_DATABASES_H
#define RD_SERVER_WEB_PAGE_DATABASES_H

#include "health/report.h"
#include "resp/writer.h"

struct server;

/* Writes a map: the ports, and how many databases they offer. Error: that of `w`. */
enum rd_err page_databases_write_ports(struct server *server, struct resp_writer *w);

/* Writes an array with a map for each member whose databases are known: its `id`, and the
 * `lines` of its INFO databases. Error: that of `w`. */
enum rd_err page_databases_write(const struct cluster_report *report, struct resp_writer *w);

/* Writes the spread prefixes, each as its database, bytes, state and whether it is held; and each
 * verdict of a rehearsal, with its commands and conflicts. Error: that of the writer. */
enum rd_err page_databases_write_spread(const struct cluster_report *report, struct resp_writer *w);

#endif
