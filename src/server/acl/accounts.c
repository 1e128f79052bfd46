/* The users of a node; see accounts.h. Invariant: no name ever leaves a map, so every account
 * has an entry in one of the two. */
#include "server/acl/accounts.h"

#include <stdlib.h>

#include "replication/values/lww_map.h"

/* Where the account of that name is, or belongs. */
static size_t place_of(const struct acl_accounts *accounts, struct resp_slice name, bool *found) {
    size_t low = 0, high = accounts->count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (resp_slice_compare(accounts->items[middle]->name, name) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    *found = low < accounts->count && resp_slice_compare(accounts->items[low]->name, name) == 0;
    return low;
}

struct acl_account *acl_accounts_find(const struct acl_accounts *accounts, struct resp_slice name) {
    bool found;
    size_t at = place_of(accounts, name, &found);
    return found && acl_account_exists(accounts->items[at]) ? accounts->items[at] : NULL;
}

bool acl_accounts_have_had(const struct acl_accounts *accounts, struct resp_slice name) {
    bool found;
    (void)place_of(accounts, name, &found);
    return found;
}

bool acl_accounts_need_no_login(const struct acl_accounts *accounts, const char *requirepass) {
    const struct acl_user *user = &accounts->standard->user;
    return user->enabled && acl_user_is_nopass(user, requirepass);
}

/* The account of that name, made if need be. NULL: there is no memory. */
static struct acl_account *open_account(struct acl_accounts *accounts, struct resp_slice name) {
    bool found;
    size_t at = place_of(accounts, name, &found);
    if (found) {
        return accounts->items[at];
    }
    struct acl_account **items =
        realloc(accounts->items, (accounts->count + 1) * sizeof(struct acl_account *));
    if (items == NULL) {
        return NULL;
    }
    accounts->items = items;
    struct acl_account *account = calloc(1, sizeof *account + name.len);
    if (account == NULL) {
        return NULL;
    }
    if (name.len > 0) {
        memcpy(account + 1, name.data, name.len);
    }
    account->name = (struct resp_slice){(const uint8_t *)(account + 1), name.len};
    memmove(&items[at + 1], &items[at], (accounts->count++ - at) * sizeof(struct acl_account *));
    items[at] = account;
    return account;
}

static enum rd_err take_entry(struct acl_accounts *accounts, const struct lww_map_entry *entry) {
    struct acl_account *account = open_account(accounts, entry->name);
    if (account == NULL) {
        return RD_ENOMEM;
    }
    bool same = resp_slice_compare(resp_slice_of(&account->packed), entry->text) == 0;
    if (same && !account->unreadable) {
        return RD_OK;
    }
    acl_user_free(&account->user);
    buf_free(&account->packed);
    enum rd_err err = buf_append(&account->packed, entry->text.data, entry->text.len);
    if (err == RD_OK && entry->text.len > 0) {
        err = acl_user_unpack(&account->user, accounts->commands, entry->text);
    }
    account->changed = !same || err == RD_OK;
    account->unreadable = err != RD_OK;
    if (account->unreadable) {
        acl_user_free(&account->user);
    }
    return err == RD_ENOMEM ? err : RD_OK;
}

static bool is_last_load(const struct lww_map_entry *entry) {
    return resp_slice_compare(entry->name, resp_slice_text(ACL_LAST_LOAD)) == 0;
}

static bool file_is_replaced(const struct acl_accounts *accounts, struct resp_slice cluster) {
    struct lww_map_entry entry;
    for (size_t at = 0; accounts->file_us != 0 && lww_map_next(cluster, &at, &entry);) {
        if (is_last_load(&entry)) {
            return entry.stamp > accounts->file_us;
        }
    }
    return false;
}

enum rd_err acl_accounts_follow(struct acl_accounts *accounts, struct resp_slice cluster) {
    const bool replaced = file_is_replaced(accounts, cluster);
    struct buf both = {0};
    struct lww_map_entry entry;
    for (size_t i = 0; i < accounts->count; i++) {
        accounts->items[i]->changed = false;
    }
    enum rd_err err = lww_map_merge(resp_slice_of(&accounts->configured), cluster, &both);
    for (size_t at = 0; err == RD_OK && lww_map_next(resp_slice_of(&both), &at, &entry);) {
        if (replaced && entry.stamp == 0) { /* only the file has it; ACL LOAD sets "default" */
            entry.text = (struct resp_slice){0};
        }
        err = is_last_load(&entry) ? RD_OK : take_entry(accounts, &entry);
    }
    buf_free(&both);
    return err;
}

enum rd_err acl_accounts_init(struct acl_accounts *accounts, const struct command_table *commands) {
    const struct lww_map_entry first = {.name = resp_slice_text(ACL_DEFAULT_USER),
                                        .text = resp_slice_text(ACL_FIRST_DEFAULT)};
    *accounts = (struct acl_accounts){.commands = commands};
    enum rd_err err = lww_map_add(&accounts->configured, &first);
    if (err == RD_OK) {
        err = acl_accounts_follow(accounts, (struct resp_slice){0});
    }
    accounts->standard = acl_accounts_find(accounts, first.name);
    return err;
}

void acl_accounts_free(struct acl_accounts *accounts) {
    for (size_t i = 0; i < accounts->count; i++) {
        acl_user_free(&accounts->items[i]->user);
        buf_free(&accounts->items[i]->packed);
        free(accounts->items[i]);
    }
    free(accounts->items);
    buf_free(&accounts->configured);
    *accounts = (struct acl_accounts){0};
}
