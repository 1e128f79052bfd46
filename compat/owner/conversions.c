/* The sweep and the jobs. See conversions.h. */
#define HASH_NONFATAL_OOM 1 /* without memory a job is left to the next sweep */
#include "compat/owner/conversions.h"

#include <uthash.h>

#include "base/hash.h"
#include "compat/conversion.h"
#include "compat/old_row.h"
#include "replication/owner/common/duties.h"
#include "replication/owner/common/sender.h"

#define MOST_JOB_BYTES ((size_t)8 << 20) /* some 60,000 short keys */
#define MOST_JOBS_PASSED 256             /* in one go, of those that cannot be begun */
#define PAGE_BYTES 65536
#define PAGE_US 40 /* of processor time that a page of the scan takes, besides its rows */

/* A packed with so many elements is to be split, which is known without translating it. */
#define LONG_PACKED_COUNT 4096

#define RETRY_US 500000
#define SCAN_PATIENCE_US 30000000

/* The other parts of a large collection may come later: for so long nothing is concluded from their
 * absence. */
#define ADOPTION_US (UINT64_C(600) * 1000 * 1000)

#define SPACE_META 2

struct conversion_job {
    struct blob *key; /* a reference: the head, or the first page that was found */
    uint64_t name;
    UT_hash_handle hh;
};

static struct resp_slice slice_of(const struct blob *blob) {
    return (struct resp_slice){blob->bytes, blob->len};
}

/* ---- tables of jobs -------------------------------------------------------------------------- */

/* All pages of one collection share a job. */
static uint64_t name_of(struct resp_slice key) {
    struct page_id id = {0};
    (void)page_parse(key, &key, &id);
    return hash_xxh64(key.data, key.len, id.kind);
}

static struct conversion_job *find_job(struct conversion_job *table, struct resp_slice key) {
    const uint64_t name = name_of(key);
    struct conversion_job *job = NULL;
    HASH_FIND(hh, table, &name, sizeof name, job);
    return job;
}

/* Takes a reference to the key. False: there is no memory. */
static bool add_job(struct conversion_job **table, struct blob *key) {
    struct conversion_job *job = calloc(1, sizeof *job);
    if (job == NULL)
        return false;
    job->name = name_of(slice_of(key));
    HASH_ADD(hh, *table, name, sizeof job->name, job);
    if (job->hh.tbl == NULL) {
        free(job);
        return false;
    }
    job->key = blob_ref(key);
    return true;
}

static void drop_job(struct conversion_job **table, struct conversion_job *job) {
    HASH_DEL(*table, job);
    blob_unref(job->key);
    free(job);
}

static size_t bytes_of(size_t key_len) {
    return sizeof(struct conversion_job) + sizeof(struct blob) + key_len;
}

static void queue_job(struct conversions *conversions, struct resp_slice key) {
    struct blob *copy = NULL;
    if (conversions->job_bytes < MOST_JOB_BYTES && find_job(conversions->jobs, key) == NULL &&
        blob_new(key.data, key.len, &copy) == RD_OK && add_job(&conversions->jobs, copy))
        conversions->job_bytes += bytes_of(key.len);
    blob_unref(copy);
}

/* Removes the first job, and adds it at the end if it `stays`. */
static void pass_job(struct conversions *conversions, bool stays) {
    struct blob *key = blob_ref(conversions->jobs->key);
    conversions->job_bytes -= bytes_of(key->len);
    drop_job(&conversions->jobs, conversions->jobs);
    if (stays)
        queue_job(conversions, slice_of(key));
    blob_unref(key);
}

void conversions_free(struct conversions *conversions) {
    while (conversions->jobs != NULL)
        drop_job(&conversions->jobs, conversions->jobs);
    while (conversions->urgent != NULL)
        drop_job(&conversions->urgent, conversions->urgent);
    blob_unref(conversions->sweep.after);
    *conversions = (struct conversions){0};
}

/* ---- steps ----------------------------------------------------------------------------------- */

/* False: there is no memory. An owner needs a majority in any case, and no more is asked. */
static bool send_step(struct owners *owners, struct blob *key, enum task task) {
    struct owner_command *command = duties_new_command(owners, key, task);
    if (command == NULL)
        return false;
    command->r = command->w = 1;
    sender_submit(owners, command);
    return true;
}

static bool needs_sweep(const struct owners *owners) {
    const struct conversion_sweep *sweep = &owners->conversions.sweep;
    const struct birth *birth = owners->co->birth;
    return sweep->is_wanted || sweep->is_under_way || sweep->has_found ||
           (!sweep->is_clean && birth_level_at_founding(birth) < LEVEL_TREES);
}

static void set_clean(struct conversion_sweep *sweep, bool is_clean) {
    sweep->is_unstored |= sweep->is_clean != is_clean || !sweep->has_row;
    sweep->is_clean = is_clean;
    sweep->has_row = true;
}

static bool is_home(const struct owners *owners, struct resp_slice key) {
    return placement_is_home(owners->co->placement, node_conf_partition(&owners->core->conf, key));
}

static void begin_job(struct owners *owners) {
    struct conversions *conversions = &owners->conversions;
    if (conversions->has_open_job || owners_now_us(owners) < conversions->resume_us)
        return;
    for (unsigned i = 0; i < MOST_JOBS_PASSED && conversions->jobs != NULL; i++) {
        struct blob *key = conversions->jobs->key;
        if (is_home(owners, slice_of(key))) {
            conversions->has_open_job = send_step(owners, key, TASK_CONVERT);
            return;
        }
        pass_job(conversions, false);
    }
}

void conversions_hurry(struct owners *owners, struct blob *key) {
    struct conversions *conversions = &owners->conversions;
    if (find_job(conversions->urgent, slice_of(key)) != NULL || !add_job(&conversions->urgent, key))
        return;
    if (!send_step(owners, key, TASK_CONVERT_NOW))
        drop_job(&conversions->urgent, find_job(conversions->urgent, slice_of(key)));
    conversions->sweep.is_wanted |= !needs_sweep(owners);
    set_clean(&conversions->sweep, false);
}

bool conversions_hold_up(const struct conversions *conversions,
                         const struct owner_command *command) {
    const struct running *running = &command->running;
    if (conversions->urgent == NULL || command->task != TASK_COMPUTE)
        return false;
    for (uint32_t i = 0; i < running->key_count; i++)
        if (find_job(conversions->urgent, working_key_name(running->keys[i])) != NULL)
            return true;
    return false;
}

/* The commands that wait begin an urgent job again if it has failed. */
void conversions_on_step(struct owners *owners, const struct owner_command *command,
                         struct resp_slice progress) {
    struct conversions *conversions = &owners->conversions;
    const unsigned said = progress.len == 1 ? progress.data[0] : CONVERSION_WAITS;
    if (said == CONVERSION_GOES_ON && send_step(owners, command->key, command->task))
        return;
    if (command->task == TASK_CONVERT_NOW) {
        drop_job(&conversions->urgent, find_job(conversions->urgent, slice_of(command->key)));
        return;
    }
    conversions->has_open_job = false;
    pass_job(conversions, said != CONVERSION_ENDED);
    if (said != CONVERSION_ENDED)
        conversions->resume_us = owners_now_us(owners) + RETRY_US;
    else if (budget_open(owners->core->budget, owners_now_us(owners)))
        begin_job(owners);
}

/* ---- the sweep ------------------------------------------------------------------------------- */

void conversions_read_on(struct owners *owners) {
    struct conversion_sweep *sweep = &owners->conversions.sweep;
    struct core *core = owners->core;
    if (!sweep->is_under_way || sweep->ask_us > core->now.mono_us ||
        !budget_open(core->budget, core->now.mono_us))
        return;
    budget_work(core->budget, PAGE_US);
    sweep->ask_us = core->now.mono_us + SCAN_PATIENCE_US;
    effects_push(core->effects, EFF_STORE_SCAN)->store_scan =
        (struct store_scan_args){.token = SCAN_TOKEN(SCAN_CONVERSIONS, ++sweep->token),
                                 .first_slot = sweep->slot,
                                 .last_slot = SLOT_COUNT - 1,
                                 .after_slot = sweep->slot,
                                 .after_key = blob_ref(sweep->after),
                                 .positions = true,
                                 .max_rows = SCAN_MAX_ROWS,
                                 .max_bytes = PAGE_BYTES};
}

void conversions_tick(struct owners *owners) {
    struct conversions *conversions = &owners->conversions;
    struct conversion_sweep *sweep = &conversions->sweep;
    if (!sweep->is_under_way && conversions->jobs == NULL && needs_sweep(owners)) {
        sweep->is_under_way = true;
        sweep->is_wanted = sweep->has_found = false;
        sweep->slot = 0;
    }
    conversions_read_on(owners);
    begin_job(owners);
}

/* Error: RD_ENOMEM. A damaged row is left to the command that uses its key. */
static enum rd_err needs_job(struct resp_slice key, struct blob *row, bool *out) {
    struct object object = {0};
    *out = old_row_count_packed(slice_of(row)) >= LONG_PACKED_COUNT;
    if (*out || (!old_row_has_elements(slice_of(row)) && !object_row_has_collection(slice_of(row))))
        return RD_OK;
    const enum rd_err err = object_decode_stored(row, &object);
    *out = err == RD_OK && conversion_is_needed(key, object.collection);
    object_free(&object);
    return err == RD_ENOMEM ? err : RD_OK;
}

static enum rd_err look_at(struct owners *owners, const struct scanned_row *row) {
    struct conversions *conversions = &owners->conversions;
    struct budget *budget = owners->core->budget;
    bool is_needed = false;
    budget_work(budget, row->err == RD_ENOTFOUND ? SCAN_PASSED_US : BUDGET_ROW_US);
    if (row->value == NULL)
        return RD_OK;
    budget_spend(budget, row->value->len);
    if (!is_home(owners, row->key) || find_job(conversions->jobs, row->key) != NULL)
        return RD_OK;
    const enum rd_err err = needs_job(row->key, row->value, &is_needed);
    if (is_needed) {
        conversions->sweep.has_found = true;
        set_clean(&conversions->sweep, false);
        queue_job(conversions, row->key);
    }
    return err;
}

static void end_sweep(struct owners *owners) {
    struct conversion_sweep *sweep = &owners->conversions.sweep;
    sweep->is_under_way = false;
    sweep->ask_us = owners_now_us(owners) + RETRY_US;
    if (!sweep->has_found && !sweep->is_clean)
        effects_log(owners->core->effects, LOG_NOTICE,
                    "No large collection of an older release is left to be converted on this node");
    set_clean(sweep, !sweep->has_found);
}

void conversions_scanned(struct owners *owners, uint64_t token, enum rd_err err,
                         const struct scanned_row *rows, size_t count, bool end) {
    struct conversion_sweep *sweep = &owners->conversions.sweep;
    const uint64_t now_us = owners_now_us(owners);
    struct blob *last = NULL;
    if (token != SCAN_TOKEN(SCAN_CONVERSIONS, sweep->token))
        return;
    for (size_t i = 0; i < count && err == RD_OK; i++)
        err = look_at(owners, &rows[i]);
    if (err == RD_OK && !end && count > 0)
        err = blob_new(rows[count - 1].key.data, rows[count - 1].key.len, &last);
    sweep->ask_us = err == RD_OK ? now_us : now_us + RETRY_US;
    if (err != RD_OK)
        return;
    blob_unref(sweep->after);
    sweep->after = last;
    if (last == NULL) {
        end_sweep(owners);
        return;
    }
    sweep->slot = rows[count - 1].slot;
    if (budget_open(owners->core->budget, now_us))
        budget_pause_scan(owners->core->budget, now_us);
}

void conversions_note_adoption(struct owners *owners, struct resp_slice key,
                               const struct object *object) {
    struct conversions *conversions = &owners->conversions;
    if (conversion_is_needed(key, object->collection)) {
        if (page_is_key(key) || collection_has_markers(object->collection))
            conversions->adopting_until_us = owners_now_us(owners) + ADOPTION_US;
        conversions->sweep.is_wanted = true;
        set_clean(&conversions->sweep, false);
    }
}

uint64_t conversions_pending(const struct owners *owners) {
    const struct conversions *conversions = &owners->conversions;
    return HASH_COUNT(conversions->jobs) + HASH_COUNT(conversions->urgent) + needs_sweep(owners);
}

/* ---- the row --------------------------------------------------------------------------------- */

void conversions_restore(struct owners *owners, const struct blob *row) {
    struct conversions *conversions = &owners->conversions;
    conversions->sweep.is_clean = row != NULL && row->len == 1 && row->bytes[0] != 0;
    conversions->sweep.has_row = row != NULL;
    conversions->sweep.is_wanted = row != NULL && !conversions->sweep.is_clean;
}

/* If the commit fails, the next start sweeps once more, or leaves keys to their commands. */
bool conversions_flush(struct owners *owners) {
    static const char name[] = "converted";
    struct conversion_sweep *sweep = &owners->conversions.sweep;
    const uint8_t is_clean = sweep->is_clean;
    struct blob *key = NULL, *value = NULL;
    if (!sweep->is_unstored || blob_new(name, sizeof name - 1, &key) != RD_OK ||
        blob_new(&is_clean, sizeof is_clean, &value) != RD_OK) {
        blob_unref(key);
        return false;
    }
    struct effect *effect = effects_push(owners->core->effects, EFF_STORE_PUT);
    effect->store_put.at = (struct row_key){SPACE_META, 0, key};
    effect->store_put.value = value;
    sweep->is_unstored = false;
    return true;
}
