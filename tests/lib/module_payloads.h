/* What DUMP has replied in Redis 8.8, with RedisJSON 8.8.0 and RedisBloom 8.4.5, in the quoting of
 * redis-cli. */
#ifndef RD_TESTS_LIB_MODULE_PAYLOADS_H
#define RD_TESTS_LIB_MODULE_PAYLOADS_H

#define PAYLOAD_DOCUMENT_TEXT                                                                      \
    "{\"who\":\"ada\",\"paid\":true,\"sum\":-12,\"rate\":0.1,\"none\":null,\"ids\":[7,300],"       \
    "\"mixed\":[1,\"x\"]}"

#define PAYLOAD_DOCUMENT                                                                           \
    "\"\\x07\\x81\\x45\\xe2\\x52\\x38\\xdf\\x91\\x2c\\x04\\x05\\x3d\\xa7\\x63\\x77\\x68\\x6f"      \
    "\\x63\\x61\\x64\\x61\\x64\\x70\\x61\\x69\\x64\\xf5\\x63\\x73\\x75\\x6d\\x2b\\x64\\x72"        \
    "\\x61\\x74\\x65\\xfb\\x3f\\xb9\\x99\\x99\\x99\\x99\\x99\\x9a\\x64\\x6e\\x6f\\x6e\\x65"        \
    "\\xf6\\x63\\x69\\x64\\x73\\xd8\\x4d\\x44\\x07\\x00\\x2c\\x01\\x65\\x6d\\x69\\x78\\x65"        \
    "\\x64\\x82\\x01\\x61\\x78\\x00\\x0e\\x00\\x6d\\xd8\\xce\\x7f\\x8c\\x1a\\x73\\xd0\""

/* For 8 items, with an error rate of 0.01. It has ada, bob and eve, and not zed. */
#define PAYLOAD_FILTER                                                                             \
    "\"\\x07\\x81\\x30\\x16\\xe5\\xa2\\x89\\xbe\\xf8\\x04\\x02\\x03\\x02\\x01\\x02\\x05\\x02"      \
    "\\x02\\x02\\x08\\x04\\x7b\\x14\\xae\\x47\\xe1\\x7a\\x74\\x3f\\x02\\x08\\x04\\xe9\\x86"        \
    "\\x2f\\xb2\\x35\\x0e\\x26\\x40\\x02\\x40\\x80\\x02\\x00\\x05\\x10\\x08\\x24\\x00\\x00"        \
    "\\x20\\x02\\x91\\x31\\x20\\x00\\x60\\x20\\x00\\x20\\x64\\x54\\x02\\x03\\x00\\x0e\\x00"        \
    "\\xa4\\x6e\\x02\\xcf\\x94\\x31\\xd1\\x72\""

#endif
