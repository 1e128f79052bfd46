/* Elements of rows from before trees: bundles and pages. Each function is that of elements.h, for
 * elements without `has_trees`. They are in the order of their names, whatever their kind. */
#ifndef RD_REPLICATION_VALUES_ELEMENTS_OLD_H
#define RD_REPLICATION_VALUES_ELEMENTS_OLD_H

#include "replication/values/elements.h"

/* These two do only what is particular to such elements. */
void old_elements_free(struct elements *elements);
void old_elements_clear(struct elements *elements);

/* Reading. */
uint32_t old_elements_count(const struct elements *elements);
uint64_t old_elements_first_expiry_ms(const struct elements *elements);
const struct element *old_elements_at(const struct elements *elements, uint32_t index);
bool old_elements_have_range(const struct elements *elements, uint32_t first, uint32_t count);
bool old_elements_have_all(const struct elements *elements);
const struct element *old_elements_find(const struct elements *elements, struct resp_slice name);
uint32_t old_elements_index(const struct elements *elements, struct resp_slice name);

/* Changing. */
enum rd_err old_elements_put(struct elements *elements, struct resp_slice name,
                             struct resp_slice value, uint64_t expires_ms);
enum rd_err old_elements_add(struct elements *elements, struct resp_slice name,
                             struct resp_slice value, uint64_t expires_ms);
enum rd_err old_elements_increment(struct elements *elements, struct resp_slice name,
                                   struct resp_slice value, uint64_t expires_ms,
                                   const struct increment *increment);
bool old_elements_remove(struct elements *elements, struct resp_slice name);
void old_elements_remove_range(struct elements *elements, uint32_t first, uint32_t count);

/* What has changed. */
uint32_t old_elements_change_count(const struct elements *elements);
const struct element *old_elements_last_put(const struct elements *elements);
void old_elements_settle(struct elements *elements);

#endif
