/* The ways of redynamo-tools import that are more than a copy of keys. Each says on stderr how it
 * has ended, and returns the exit status. */
#ifndef RD_TOOLS_IMPORT_IMPORT_MODES_H
#define RD_TOOLS_IMPORT_IMPORT_MODES_H

#include "tools/import/import_options.h"
#include "tools/tool.h"

/* Follows a server as its replica, until SIGINT or SIGTERM, or until it has switched. SIGUSR1
 * starts a comparison. */
enum tool_status import_follow(const struct import_options *options);

/* True of the folder or the manifest of append-only files, and of the one file of Redis 6. */
bool import_is_append_only(const char *path);

/* Replays those. */
enum tool_status import_append_only(const struct import_options *options);

#endif
