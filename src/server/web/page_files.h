/* The files of the status page as texts. A rule in local.mk makes page_files.c of them. */
#ifndef RD_SERVER_WEB_PAGE_FILES_H
#define RD_SERVER_WEB_PAGE_FILES_H

/* Each ends with a zero. page_js is all scripts, one after the other. */
extern const unsigned char page_html[], page_css[], page_js[];

#endif
