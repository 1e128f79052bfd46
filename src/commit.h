/* The commit that the program was built from. The build makes commit.c with scripts/commit. */
#ifndef RD_COMMIT_H
#define RD_COMMIT_H

/* Such as "6fab61a5", "6fab61a5-dirty" or "unknown". */
extern const char commit_name[];

#endif
