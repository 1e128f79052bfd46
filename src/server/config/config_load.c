/* A configuration's life: defaults, loading, what belongs together. */
#include "server/config/config_load.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "replication/values/ring/region.h"
#include "server/config/config_file.h"
#include "server/config/config_table.h"
#include "server/config/config_users.h"
#include "server/config/listener_table.h"

/* ---- defaults ------------------------------------------------------------------------------------- */

/* Splits a default as it is written in the table; defaults have no quotes. */
static enum rd_err set_initial(struct config *config, const struct config_directive *directive) {
    char reason[CONFIG_REASON_BYTES];
    struct resp_slice word = {(const uint8_t *)directive->initial, strlen(directive->initial)};
    enum rd_err err = config_value_set(config, directive, &word, 1, reason);
    assert(err == RD_OK || err == RD_ENOMEM);
    return err;
}

enum rd_err config_new(struct config **out) {
    struct config *config = calloc(1, sizeof *config);
    if (config == NULL) {
        return RD_ENOMEM;
    }
    size_t count;
    const struct config_directive *directives = config_directives(&count);
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < count && err == RD_OK; i++) {
        err = set_initial(config, &directives[i]);
    }
    if (err == RD_OK) {
        config->file = strdup("");
        config->started_in = strdup("");
        err = config->file == NULL || config->started_in == NULL ? RD_ENOMEM : RD_OK;
    }
    if (err != RD_OK) {
        config_free(&config);
        return err;
    }
    *out = config;
    return RD_OK;
}

void config_free(struct config **config) {
    if (*config == NULL) {
        return;
    }
    size_t count;
    const struct config_directive *directives = config_directives(&count);
    for (size_t i = 0; i < count; i++) {
        config_value_free(*config, &directives[i]);
    }
    config_users_free(*config);
    free((*config)->file);
    free((*config)->started_in);
    buf_free(&(*config)->renames);
    buf_free(&(*config)->warnings);
    buf_free(&(*config)->mistakes);
    buf_free(&(*config)->places);
    buf_free(&(*config)->shared_lines);
    free(*config);
    *config = NULL;
}

/* ---- loading -------------------------------------------------------------------------------------- */

static const char *check_strict_databases(const struct config *config) {
    const struct database_set *strict = &config->strict_databases;
    uint32_t beyond = database_set_next(strict, config_databases(config));
    if (beyond == DATABASE_STANDALONE) {
        beyond = database_set_next(strict, beyond + 1);
    }
    if (beyond < DATABASE_MOST) {
        return "the numbers in 'strict-databases' must be below 'databases'";
    }
    if (database_set_has(strict, 0) && config->partitioner != PARTITIONER_DATABASE) {
        return "database 0 can be in 'strict-databases' only with 'partitioner' database. For that "
               "of "
               "standalone-port write 'strict-databases standalone'";
    }
    return NULL;
}

/* The names of regions appear in INFO, between commas. */
static bool names_region(const char *zone) {
    const struct resp_slice region = region_of_zone(zone, "");
    const size_t len = region.len;
    return region_is_name(region) && zone[len] == '/' && zone[len + 1] != 0;
}

/* What is wrong, which may be in `room`; NULL: nothing. */
static const char *check_all(const struct config *config, char room[CONFIG_REASON_BYTES]) {
    uint64_t partitions = (uint64_t)config->partitions;
    if ((partitions & (partitions - 1)) != 0) {
        return "'partitions' must be a power of two";
    }
    if (config->cache_bytes != 0 && config->cache_bytes < (1U << 20)) {
        return "'cache-size' must be at least 1mb, or 0";
    }
    if (config->cluster_port > 65535) {
        return config->port != 0
                   ? "'port' above 55535 leaves no default for 'cluster-port': set it"
                   : "'tls-port' above 55535 leaves no default for 'cluster-port': set it";
    }
    const char *wrong = listener_table_check(config, room) ? check_strict_databases(config) : room;
    wrong = wrong != NULL ? wrong : config_limits_check(config, &config->database_limits);
    if (wrong != NULL) {
        return wrong;
    }
    if (config->cluster_announce_ip[0] != '\0' && !config_is_host(config->cluster_announce_ip)) {
        return "'cluster-announce-ip' is no address and no name of a host";
    }
    if (config->cluster_announce_hostname[0] != '\0' &&
        !config_is_host(config->cluster_announce_hostname)) {
        return "'cluster-announce-hostname' is no name of a host";
    }
    if (config->regions && !names_region(config->zone)) {
        return "with 'regions' yes, 'zone' must be REGION/ZONE, such as eu/1. The name of a region "
               "has letters, digits, dots, hyphens and underscores";
    }
    if (config->failure_timeout_ms <= config->gossip_interval_ms) {
        return "'failure-timeout' must be above 'gossip-interval'";
    }
    if (config->users != NULL && config->aclfile[0] != '\0') {
        return "'aclfile' and 'user' cannot be used together: move the users into that file";
    }
    return NULL;
}

/* Where the last of the directives was given that `wrong` names between quotes; "configuration", and false, if none was. */
static bool find_place(const struct config *config, const char *wrong,
                       char out[CONFIG_REASON_BYTES]) {
    char name[CONFIG_REASON_BYTES];
    snprintf(out, CONFIG_REASON_BYTES, "configuration");
    bool found = false;
    if (buf_len(&config->places) == 0) {
        return false;
    }
    const char *line = (const char *)buf_data(&config->places);
    const char *end = line + buf_len(&config->places);
    for (const char *next; line < end; line = next) {
        const char *tab = memchr(line, '\t', (size_t)(end - line));
        if (tab == NULL) {
            break; /* a file's name with a line break in it */
        }
        next = (const char *)memchr(tab, '\n', (size_t)(end - tab)) + 1;
        snprintf(name, sizeof name, "'%.*s'", (int)(tab - line), line);
        if (strstr(wrong, name) != NULL) {
            snprintf(out, CONFIG_REASON_BYTES, "%.*s", (int)(next - 1 - (tab + 1)), tab + 1);
            found = true;
        }
    }
    return found;
}

static enum rd_err warn_of_shared_database(struct config *config) {
    if (!config_serves_standalone(config) || config->partitioner == PARTITIONER_DATABASE ||
        config_databases(config) <= DATABASE_STANDALONE) {
        return RD_OK;
    }
    return buf_printf(&config->warnings,
                      "'databases' includes %d, which is database 0 of 'standalone-port': use it "
                      "for nothing else\n",
                      DATABASE_STANDALONE);
}

/* Turning `port` off moves the default of `cluster-port`, and the seeds stay where they were. */
static enum rd_err warn_of_moved_port(struct config *config) {
    bool has_moved = config->port == 0 && config->tls_port != 0 && config->seed_count > 0;
    for (size_t i = 0; i < config->seed_count; i++) {
        has_moved &= config->seeds[i].port != config->cluster_port;
    }
    return !has_moved
               ? RD_OK
               : buf_printf(&config->warnings,
                            "with 'port' 0 this node listens for peers on port %u ('tls-port' "
                            "+ 10000), which no seed has. If it is a seed itself, no node "
                            "finds it: set 'cluster-port %u'\n",
                            (unsigned)config->cluster_port, (unsigned)config->seeds[0].port);
}

enum rd_err config_derive(struct config *config) {
    char place[CONFIG_REASON_BYTES];
    if (config->max_object_bytes > config->proto_max_bulk_bytes &&
        !find_place(config, "'proto-max-bulk-len'", place)) {
        config->proto_max_bulk_bytes = config->max_object_bytes;
    }
    if (config->cluster_port == 0) {
        config->cluster_port = (config->port != 0 ? config->port : config->tls_port) + 10000;
        if (warn_of_moved_port(config) != RD_OK) {
            return RD_ENOMEM;
        }
    }
    if (config->daemonize && config->pidfile[0] == '\0') {
        char *pidfile = strdup("/run/redynamo.pid");
        if (pidfile == NULL) {
            return RD_ENOMEM;
        }
        free(config->pidfile);
        config->pidfile = pidfile;
    }
    return RD_OK;
}

enum rd_err config_finish(struct config *config, char reason[CONFIG_REASON_BYTES]) {
    if (config_derive(config) != RD_OK || warn_of_shared_database(config) != RD_OK) {
        return RD_ENOMEM;
    }
    char room[CONFIG_REASON_BYTES];
    const char *wrong = check_all(config, room);
    if (wrong != NULL) {
        char place[CONFIG_REASON_BYTES];
        (void)find_place(config, wrong, place);
        snprintf(reason, CONFIG_REASON_BYTES, "%.250s: %.250s", place, wrong);
        return RD_ECONF;
    }
    return RD_OK;
}

static enum rd_err remember_file(struct config *config, const char *file) {
    char *path = realpath(file, NULL);
    if (path == NULL) {
        path = strdup(file);
    }
    if (path == NULL) {
        return RD_ENOMEM;
    }
    free(config->file);
    config->file = path;
    return RD_OK;
}

static void remember_start(struct config *config, int argc, char *const *argv) {
    config->argc = argc;
    config->argv = argv;
    char *folder = getcwd(NULL, 0);
    if (folder != NULL) { /* else it has been deleted: nothing is found from there */
        free(config->started_in);
        config->started_in = folder;
    }
}

struct config *config_load_again(const struct config *config) {
    char reason[CONFIG_REASON_BYTES];
    struct config *fresh = NULL;
    if (config->has_read_pipe || config_new(&fresh) != RD_OK) {
        return NULL;
    }
    free(fresh->started_in);
    fresh->started_in = strdup(config->started_in);
    if (fresh->started_in == NULL ||
        (config->file[0] != '\0' && config_read_file(fresh, config->file, reason) != RD_OK) ||
        config_read_arguments(fresh, config->argc, config->argv, reason) != RD_OK ||
        fresh->mistake_count > 0 || config_derive(fresh) != RD_OK) {
        config_free(&fresh);
    }
    return fresh;
}

enum rd_err config_load(struct config *config, const char *file, int argc, char *const *argv,
                        char reason[CONFIG_REASON_BYTES]) {
    enum rd_err err = RD_OK;
    snprintf(reason, CONFIG_REASON_BYTES, "%s", rd_err_text(RD_ENOMEM));
    if (file != NULL) {
        err = config_read_file(config, file, reason);
        if (err == RD_OK && strcmp(file, "-") != 0) {
            err = remember_file(config, file);
        }
    }
    if (err == RD_OK) {
        remember_start(config, argc, argv);
        err = config_read_arguments(config, argc, argv, reason);
    }
    err = config_first_mistake(config, err, reason);
    return err != RD_OK ? err : config_finish(config, reason);
}
