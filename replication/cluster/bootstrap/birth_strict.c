/* Which databases are strict (core/strictness.h), as a part of the cluster's state: how it is
 * founded, said and heard. It is stored with the certificate, and BORN has it, like the level. */
#include "replication/cluster/bootstrap/birth_private.h"

#include "replication/values/ring/database_name.h"

#include <stdio.h>

#define SHOWN_BYTES 64
#define WARN_AGAIN_US 10000000

static void log_new(struct birth *birth, const struct database_set *known,
                    const struct database_set *now) {
    for (uint32_t at = database_set_next(now, 0); at < DATABASE_MOST;
         at = database_set_next(now, at + 1))
        if (!database_set_has(known, at))
            effects_log(birth->core->effects, LOG_NOTICE, "Database %s is strict",
                        database_name(at).text);
}

void birth_join_strictness(struct birth *birth, const struct strictness *news) {
    struct strictness *own = &birth->certificate.strictness;
    log_new(birth, &own->strict, &news->strict);
    const bool is_strict = database_set_join(&own->strict, &news->strict);
    if (!database_set_join(&own->marked, &news->marked) && !is_strict)
        return;
    birth->core->strictness = *own;
    birth->strict_row = birth_store(birth);
    birth_tell_all(birth);
}

enum rd_err birth_read_strictness(const struct birth *birth, const struct wire_msg *msg,
                                  struct strictness *out) {
    const enum rd_err err =
        strictness_unpack(msg->born.strict, msg->born.marked, birth->core->conf.partitioner, out);
    return err == RD_OK && out->marked.count > 0 && msg->born.level < LEVEL_STRICT ? RD_EPROTO
                                                                                   : err;
}

bool birth_has_configured_strict(const struct node_conf *conf, const struct strictness *cluster,
                                 char *reason, size_t size) {
    const uint32_t missing = database_set_first_beyond(&conf->strict_databases, &cluster->marked);
    if (missing < DATABASE_MOST)
        snprintf(reason, size,
                 "'strict-databases' names database %s, which is not strict in this cluster. Take "
                 "it out; DYNCLUSTER STRICT makes a database strict",
                 database_name(missing).text);
    return missing == DATABASE_MOST;
}

/* A proposal is repeated several times a second for as long as writes wait. */
static bool may_warn(struct birth *birth) {
    const uint64_t now_us = birth->core->now.mono_us;
    if (now_us < birth->warn_us)
        return false;
    birth->warn_us = now_us + WARN_AGAIN_US;
    return true;
}

bool birth_agrees_on_strict(struct birth *birth, struct resp_slice proposed) {
    const struct database_set *own = &birth->core->conf.strict_databases;
    struct database_set theirs;
    char shown[2][SHOWN_BYTES];
    if (database_set_unpack(proposed, &theirs) != RD_OK)
        return false;
    if (theirs.count == own->count && database_set_first_beyond(own, &theirs) == DATABASE_MOST)
        return true;
    database_list(own, DATABASE_STANDALONE_WORD, ' ', shown[0], sizeof(shown[0]));
    database_list(&theirs, DATABASE_STANDALONE_WORD, ' ', shown[1], sizeof(shown[1]));
    if (may_warn(birth))
        effects_log(birth->core->effects, LOG_WARNING,
                    "The cluster cannot be founded: 'strict-databases' is \"%s\" here, and \"%s\" "
                    "at another node. Give all nodes the same",
                    shown[0], shown[1]);
    return false;
}
