/* The addresses of one name and port, and their form as a line of text:
 *
 *     node2 16379 10.0.0.2 fd00::2
 */
#ifndef RD_NET_ADDRESS_LIST_H
#define RD_NET_ADDRESS_LIST_H

#include <stdio.h>

#include "net/address.h"

#define ADDRESS_LIST_MOST 8
#define ADDRESS_LIST_LINE_BYTES 1024

struct address_list {
    char host[256];
    uint16_t port;
    size_t count;
    struct net_address addresses[ADDRESS_LIST_MOST];
};

/* Replaces its addresses by as many of these as fit. True: more than their order has changed. */
bool address_list_set(struct address_list *list, const struct net_address *addresses, size_t count);

/* Reads a line with its line feed, and changes it. False: it is damaged, or cut short. */
bool address_list_parse(char *line, struct address_list *out);

/* Writes such a line. ferror(3) tells of errors. */
void address_list_print(const struct address_list *list, FILE *file);

#endif
