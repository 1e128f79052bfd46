/* Arguments of a frame that need not be copied: those that are all of the blob that the driver has
 * lent (`whole` in node.h). `lent` may be NULL, and the bytes are copied if they are others. */
#ifndef RD_REPLICATION_CORE_LENT_H
#define RD_REPLICATION_CORE_LENT_H

#include "base/blob.h"
#include "replication/values/object.h"
#include "resp/slice.h"

/* The argument as a blob. Errors: as blob_new. */
enum rd_err lent_keep(struct blob *lent, struct resp_slice bytes, struct blob **out);

/* The object that it encodes. As object_decode. */
enum rd_err lent_decode(struct blob *lent, struct resp_slice bytes, struct object *out);

#endif
