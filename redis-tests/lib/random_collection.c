/* Random commands: a template is drawn, its places are filled, and now and then the result is
 * spoilt: but keys that are to be in one slot stay there.
 *
 * Places: %h %s %z %l %t a key, mostly with a hash, set, sorted set, list, stream; %e id of an
 * entry; %r bound of ids; %f field or member; %v value; %g longitude and latitude; %i integer; %n
 * small integer; %d floating-point number; %b bound of a score; %x bound of a name; %p pattern;
 * %T a time long past or far ahead, in seconds; %K a key, mostly with a string; %D a digest;
 * %q as %g, in a small region */
#include "redis-tests/lib/random_collection.h"

#include <string.h>

#include <check.h>

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define MOST_WORDS 24

static const char *const templates[] = {
    "HSET %h %f %v",
    "HSET %h %f %v %f %i %f %d",
    "HSET %h %f %i",
    "HMSET %h %f %v %f %v",
    "HGET %h %f",
    "HMGET %h %f %f %f",
    "HGETALL %h",
    "HKEYS %h",
    "HVALS %h",
    "HDEL %h %f %f",
    "HEXISTS %h %f",
    "HLEN %h",
    "HSTRLEN %h %f",
    "HSETNX %h %f %v",
    "HINCRBY %h %f %i",
    "HINCRBYFLOAT %h %f %d",
    "HRANDFIELD %h",
    "HRANDFIELD %h %n",
    "HRANDFIELD %h %n WITHVALUES",
    "HSCAN %h 0 COUNT 100",
    "HSCAN %h 0 MATCH %p COUNT 100",
    "HSCAN %h 0 COUNT 0",
    "SADD %s %f",
    "SADD %s %f %f %f",
    "SREM %s %f %f",
    "SISMEMBER %s %f",
    "SMISMEMBER %s %f %f",
    "SMEMBERS %s",
    "SCARD %s",
    "SPOP %s",
    "SPOP %s %n",
    "SRANDMEMBER %s",
    "SRANDMEMBER %s %n",
    "SSCAN %s 0 COUNT 100 MATCH %p",
    "ZADD %z %d %f",
    "ZADD %z %d %f %d %f %d %f",
    "ZADD %z 0 %f 0 %f 0 %f",
    "ZADD %z NX %d %f %d %f",
    "ZADD %z XX CH %d %f %d %f",
    "ZADD %z GT CH %d %f %d %f",
    "ZADD %z LT %d %f",
    "ZADD %z INCR %d %f",
    "ZADD %z INCR NX %d %f",
    "ZADD %z INCR GT %d %f",
    "ZINCRBY %z %d %f",
    "ZREM %z %f %f",
    "ZSCORE %z %f",
    "ZMSCORE %z %f %f",
    "ZCARD %z",
    "ZRANK %z %f",
    "ZREVRANK %z %f",
    "ZRANGE %z %n %n",
    "ZRANGE %z 0 -1 WITHSCORES",
    "ZRANGE %z %n %n REV WITHSCORES",
    "ZRANGE %z %b %b BYSCORE",
    "ZRANGE %z %b %b BYSCORE REV LIMIT %n %n WITHSCORES",
    "ZRANGE %z %x %x BYLEX",
    "ZRANGE %z %x %x BYLEX REV LIMIT %n %n",
    "ZREVRANGE %z %n %n WITHSCORES",
    "ZRANGEBYSCORE %z %b %b LIMIT %n %n WITHSCORES",
    "ZRANGEBYSCORE %z -inf %b",
    "ZREVRANGEBYSCORE %z %b %b",
    "ZREVRANGEBYSCORE %z +inf %b LIMIT %n %n",
    "ZRANGEBYLEX %z %x %x",
    "ZRANGEBYLEX %z - + LIMIT %n %n",
    "ZREVRANGEBYLEX %z %x %x",
    "ZCOUNT %z %b %b",
    "ZLEXCOUNT %z %x %x",
    "ZPOPMIN %z",
    "ZPOPMIN %z %n",
    "ZPOPMAX %z",
    "ZPOPMAX %z %n",
    "ZRANDMEMBER %z",
    "ZRANDMEMBER %z %n",
    "ZRANDMEMBER %z %n WITHSCORES",
    "ZREMRANGEBYRANK %z %n %n",
    "ZREMRANGEBYSCORE %z %b %b",
    "ZREMRANGEBYLEX %z %x %x",
    "ZSCAN %z 0 COUNT 100",
    "LPUSH %l %v",
    "LPUSH %l %v %v %v",
    "RPUSH %l %v",
    "RPUSH %l %v %v %v",
    "LPUSHX %l %v %v",
    "RPUSHX %l %v",
    "LPOP %l",
    "RPOP %l",
    "LPOP %l %n",
    "RPOP %l %n",
    "LRANGE %l 0 -1",
    "LRANGE %l %n %n",
    "LLEN %l",
    "LINDEX %l %n",
    "LSET %l %n %v",
    "LREM %l %n %v",
    "LTRIM %l %n %n",
    "LINSERT %l BEFORE %v %v",
    "LINSERT %l AFTER %v %v",
    "LPOS %l %v",
    "LPOS %l %v RANK %n",
    "LPOS %l %v COUNT %n",
    "LPOS %l %v RANK %n COUNT %n MAXLEN %n",
    "XADD %t %e %f %v",
    "XADD %t %e %f %v %f %i",
    "XADD %t MAXLEN 9 %e %f %v",
    "XADD %t NOMKSTREAM MAXLEN = 7 %e %f %v",
    "XADD %t MINID %e %e %f %v",
    "XLEN %t",
    "XRANGE %t - +",
    "XRANGE %t %r %r",
    "XRANGE %t %r + COUNT %n",
    "XREVRANGE %t + - COUNT %n",
    "XREVRANGE %t %r %r",
    "XDEL %t %e %e",
    "XTRIM %t MAXLEN %n",
    "XTRIM %t MINID %e",
    "XREAD STREAMS %t %e",
    "XREAD COUNT %n STREAMS %t $",
    "XADD {s}t %e %f %v",
    "XADD {s}u %e %f %v",
    "XREAD COUNT %n STREAMS {s}t {s}u %e %e",
    "COPY {s}t {s}u REPLACE",
    "DEL {s}t",
    "DEL %t",
    "TYPE %t",
    "EXPIRE %t 100000",
    "DEL %h",
    "DEL %z",
    "SET %h %v",
    "SET %l %v",
    "SINTER {s}0 {s}1",
    "SUNION {s}0 {s}1 {s}2",
    "SDIFF {s}0 {s}1",
    "SINTERSTORE {s}2 {s}0 {s}1",
    "SUNIONSTORE {s}2 {s}0 {s}1",
    "SDIFFSTORE {s}1 {s}0 {s}2",
    "SDIFF {s}0 {s}none {s}1 {s}2 {s}1",
    "ZDIFF 5 {s}z {s}none {s}1 {s}y {s}1 WITHSCORES",
    "ZUNION 5 {s}z {s}y {s}0 {s}z {s}x WITHSCORES WEIGHTS 0.1 %d 0.3 -inf 7",
    "SINTERCARD 2 {s}0 {s}1",
    "SINTERCARD 2 {s}0 {s}1 LIMIT %n",
    "SMOVE {s}0 {s}1 %f",
    "SADD {s}0 %f %f %f",
    "SADD {s}1 %f %f %f",
    "ZADD {s}z %d %f %d %f %d %f",
    "ZADD {s}y %d %f %d %f",
    "ZUNION 2 {s}z {s}y WITHSCORES",
    "ZUNION 3 {s}z {s}y {s}0 WITHSCORES WEIGHTS %d 2 3 AGGREGATE MAX",
    "ZINTER 2 {s}z {s}y",
    "ZINTER 2 {s}z {s}0 WITHSCORES AGGREGATE MIN",
    "ZDIFF 2 {s}z {s}y WITHSCORES",
    "ZUNIONSTORE {s}x 2 {s}z {s}y",
    "ZINTERSTORE {s}x 2 {s}z {s}x WEIGHTS 1 0.5",
    "ZDIFFSTORE {s}y 2 {s}z {s}x",
    "ZINTERCARD 2 {s}z {s}y LIMIT %n",
    "ZRANGESTORE {s}y {s}z %n %n",
    "ZRANGESTORE {s}x {s}z %b %b BYSCORE LIMIT %n %n",
    "ZRANGE {s}x 0 -1 WITHSCORES",
    "ZMPOP 2 {s}x {s}y MIN",
    "ZMPOP 2 {s}x {s}y MAX COUNT %n",
    "RPUSH {s}l %v %v %v",
    "LMOVE {s}l {s}m LEFT RIGHT",
    "LMOVE {s}m {s}l RIGHT RIGHT",
    "LMOVE {s}l {s}l LEFT RIGHT",
    "RPOPLPUSH {s}l {s}m",
    "LMPOP 2 {s}l {s}m LEFT",
    "LMPOP 2 {s}m {s}l RIGHT COUNT %n",
    "LRANGE {s}m 0 -1",
    "GEOADD {s}g %g %f",
    "GEOADD {s}g %g %f %g %f %g %f",
    "GEOADD {s}g NX CH %g %f",
    "GEOPOS {s}g %f %f",
    "GEODIST {s}g %f %f KM",
    "GEODIST {s}g %f %f",
    "GEOHASH {s}g %f %f",
    "GEOSEARCH {s}g FROMLONLAT %g BYRADIUS 2000 KM ASC WITHDIST WITHHASH WITHCOORD",
    "GEOSEARCH {s}g FROMMEMBER %f BYBOX 4000 3000 MI DESC COUNT 3",
    "GEOSEARCHSTORE {s}h {s}g FROMLONLAT %g BYRADIUS 5000 KM STOREDIST",
    "GEORADIUS {s}g %g 3000 KM WITHDIST ASC",
    "GEORADIUS {s}g %g 3000 KM STORE {s}h",
    "GEORADIUSBYMEMBER {s}g %f 1000 MI ASC COUNT 2",
    "GEORADIUSBYMEMBER_RO {s}g %f 10000000 FT DESC",
    "ZRANGE {s}h 0 -1 WITHSCORES",
    "SORT {s}l",
    "SORT {s}l ALPHA DESC LIMIT %n %n",
    "SORT {s}z BY nosort DESC LIMIT %n %n",
    "SORT {s}0 ALPHA STORE {s}m",
    "SORT_RO {s}0 ALPHA GET #",
    "RENAME {s}0 {s}2",
    "RENAMENX {s}l {s}m",
    "COPY {s}z {s}x",
    "COPY {s}z {s}y REPLACE",
    "SET %s %v NX",
    "SET %z %v XX GET",
    "GET %h",
    "APPEND %s %v",
    "INCR %z",
    "STRLEN %l",
    "MGET %h %s",
    "GETRANGE %h 0 2",
    "BITOP OR %s %h %l",
    "LCS %h %z LEN",
    "SETNX %s %v",
    "TYPE %h",
    "TYPE %z",
    "EXISTS %h %l",
    "TOUCH %s %z",
    "UNLINK %s",
    "EXPIRE %h 100000",
    "EXPIRE %z 200000 NX",
    "PERSIST %h",
    "TTL %z",
    "TTL %h",
    "EXPIRE %l -1",
};

/* Of Redis 8. */
static const char *const expiry_templates[] = {"HEXPIREAT %h %T FIELDS 2 %f %f",
                                               "HEXPIREAT %h %T NX FIELDS 1 %f",
                                               "HEXPIREAT %h %T XX FIELDS 2 %f %f",
                                               "HEXPIREAT %h %T GT FIELDS 2 %f %f",
                                               "HEXPIREAT %h %T LT FIELDS 2 %f %f",
                                               "HPEXPIREAT %h %T000 FIELDS 1 %f",
                                               "HEXPIRE %h 0 FIELDS 1 %f",
                                               "HEXPIRETIME %h FIELDS 3 %f %f %f",
                                               "HPEXPIRETIME %h FIELDS 2 %f %f",
                                               "HPERSIST %h FIELDS 2 %f %f",
                                               "HGETDEL %h FIELDS 2 %f %f",
                                               "HGETEX %h EXAT %T FIELDS 2 %f %f",
                                               "HGETEX %h PERSIST FIELDS 1 %f",
                                               "HSETEX %h EXAT %T FIELDS 2 %f %v %f %i",
                                               "HSETEX %h FXX KEEPTTL FIELDS 1 %f %v",
                                               "HSETEX %h FNX EXAT %T FIELDS 1 %f %v"};

/* Of Redis 8.2 to 8.8. Ids that XADD makes up differ, so scripts show what has become of them. */
static const char *const newest_templates[] = {
    "SET %K %v",
    "SET %K %i",
    "SET %K %d EXAT %T",
    "HSET {s}k2 %f %v",
    "MGET {s}k0 {s}k1 {s}k2 k3 k4",
    "EXPIRETIME %K",
    "SET %K %v IFEQ %v",
    "SET %K %v IFNE %v",
    "SET %K %v IFEQ %v GET EXAT %T",
    "SET %K %v KEEPTTL IFNE %v GET",
    "SET %K %v IFDEQ %D",
    "SET %K %v IFDNE %D EXAT %T",
    "SET %K %v XX IFEQ %v",
    "SET %K %v IFNE %v NX",
    "SET %K %v IFEQ %v IFNE %v",
    "DELEX %K",
    "DELEX %K IFEQ %v",
    "DELEX %K IFNE %v",
    "DELEX %K IFDEQ %D",
    "DELEX %K IFDNE %D",
    "DIGEST %K",
    "MSETEX 1 %K %v",
    "MSETEX 2 %K %v %K %i EXAT %T",
    "MSETEX 2 %K %v %K %v NX PXAT %T000",
    "MSETEX 3 %K %v k3 %v k4 %i KEEPTTL XX",
    "MSETEX 2 k3 %v k4 %v NX",
    "DEL k3 k4",
    "INCREX %K",
    "INCREX %K BYINT %i",
    "INCREX %K BYINT %n LBOUND %n UBOUND %i",
    "INCREX %K SATURATE BYINT %i LBOUND %i UBOUND %i",
    "INCREX %K BYINT %i SATURATE EXAT %T ENX",
    "INCREX %K UBOUND %n EXAT %T",
    "INCREX %K PERSIST",
    "INCREX %K BYFLOAT %d",
    "INCREX %K BYFLOAT %d LBOUND %d UBOUND %d SATURATE",
    "INCREX %K BYFLOAT %d UBOUND %d PXAT %T000 ENX",
    "BITOP DIFF %K %K %K k3",
    "BITOP DIFF1 %K %K %K %K",
    "BITOP ANDOR %K %K %K %K",
    "BITOP ONE %K %K %K %K k4",
    "BITOP ONE %K %K",
    "ZUNION 3 {s}z {s}y {s}0 WITHSCORES AGGREGATE COUNT",
    "ZINTER 2 {s}z {s}y AGGREGATE COUNT WEIGHTS %d %d WITHSCORES",
    "ZUNIONSTORE {s}x 2 {s}z {s}y WEIGHTS %d 2 AGGREGATE COUNT",
    "ZINTERSTORE {s}x 2 {s}z {s}0 AGGREGATE COUNT",
    "XADD {s}i IDMP %c %f * %f %v",
    "XADD {s}i IDMP %c %f * %f %v",
    "XADD {s}i NOMKSTREAM IDMPAUTO %c MAXLEN 5 * %c %c %c %c",
    "XCFGSET {s}i IDMP-MAXSIZE %n",
    "XCFGSET {s}i IDMP-MAXSIZE 3 IDMP-DURATION %i000",
    "XLEN {s}i",
    "DEL {s}i {s}j",
    ("EVAL \"redis.call('XADD',KEYS[1],'IDMP','p','i','*','f','v');local\\x20"
     "i=redis.call('XINFO','STREAM',KEYS[1]);return{i[2],unpack(i,15,26)}\" 1 {s}i"),
    "XADD {s}j 9999999999999-* f v",
    "XIDMPRECORD {s}j %c %c 9999999999999-%n",
    ("EVAL \"local\\x20c=cjson.new();c.decode_array_with_array_mt(ARGV[1]>'4');"
     "return\\x20c.encode(c.decode('[[],{},[1,[]]]'))\" 0 %v"),
};

/* Of Valkey 9. */
static const char *const valkey_templates[] = {
    "SET {s}k0 %v",
    "SET {s}k0 %v IFEQ %v",
    "DELIFEQ {s}k0 %v",
    "DELIFEQ %h %v",
    "BITCOUNT {s}k0 %n",
    "HSETEX {s}h9 NX FIELDS 1 a %v",
    "HSETEX {s}h9 XX FNX FIELDS 1 %f %v",
    "HGETALL {s}h9",
    "DEL {s}h9",
    "ZADD z9 %n %f",
    "ZREM z9 %f",
    "ZSCAN z9 0 NOSCORES COUNT 100",
    "GEOADD {s}g %g %f %g %f",
    "GEOSEARCH {s}g BYPOLYGON 3 %q %q %q ASC WITHDIST",
    "GEOSEARCH {s}g BYPOLYGON 5 %q %q %q %q %q DESC COUNT 3",
    "GEOSEARCHSTORE {s}h {s}g BYPOLYGON 4 %q %q %q %q",
    "GEOADD {s}g %q %f %q %f",
    "ZRANGE {s}h 0 -1",
};

/* Of random_stream. %k: a recent id; %a: the next one; %G: a group; %c: a consumer; %u: a time in
 * 1970 that no other command has. The idle times are none, an hour or years, so that no reply
 * depends on the clock. */
static const char *const stream_templates[] = {
    "XADD {s}t %a %f %v",
    "XADD {s}t %a %f %v",
    "XADD {s}t %a %f %v %f %i",
    "XADD {s}t MAXLEN 20 %a %f %v",
    "XADD {s}u %a %f %v",
    "XADD {s}u MINID %k %a %f %v",
    "XDEL {s}t %k %k",
    "XSETID {s}u %k",
    "XSETID %t %e ENTRIESADDED %n MAXDELETEDID %e",
    "XADD %t %e %f %v",
    "XGROUP CREATE {s}t %G %k",
    "XGROUP CREATE {s}t %G $ ENTRIESREAD %n",
    "XGROUP CREATE {s}u %G 0 MKSTREAM",
    "XGROUP CREATE %t %G $ MKSTREAM",
    "XGROUP SETID {s}t %G %k",
    "XGROUP SETID {s}u %G $ ENTRIESREAD %n",
    "XGROUP SETID %t %G %r",
    "XGROUP DESTROY {s}t %G",
    "XGROUP CREATECONSUMER {s}t %G %c",
    "XGROUP DELCONSUMER {s}t %G %c",
    "XREADGROUP GROUP %G %c STREAMS {s}t >",
    "XREADGROUP GROUP %G %c COUNT 2 STREAMS {s}t >",
    "XREADGROUP COUNT %n GROUP %G %c STREAMS {s}t {s}u > >",
    "XREADGROUP GROUP %G %c NOACK COUNT 1 STREAMS {s}u >",
    "XREADGROUP GROUP %G %c COUNT %n STREAMS {s}t 0",
    "XREADGROUP GROUP %G %c STREAMS {s}u {s}t > %k",
    "XREADGROUP GROUP %G %c STREAMS %t >",
    "XACK {s}t %G %k %k %k",
    "XACK %t %G %e",
    "XPENDING {s}t %G",
    "XPENDING {s}u %G",
    "XPENDING {s}t %G - + 100",
    "XPENDING {s}t %G %k (%k %n %c",
    "XPENDING {s}t %G IDLE 3600000 - + 10",
    "XCLAIM {s}t %G %c 0 %k %k",
    "XCLAIM {s}t %G %c 3600000 %k %k FORCE JUSTID",
    "XCLAIM {s}t %G %c 0 %k %k %k IDLE 7200000 RETRYCOUNT %n FORCE",
    "XCLAIM {s}t %G %c 0 %k TIME %u LASTID %k",
    "XAUTOCLAIM {s}t %G %c 0 %k COUNT %n",
    "XAUTOCLAIM {s}t %G %c 3600000 - COUNT 1",
    "XAUTOCLAIM {s}u %G %c 0 (%k JUSTID",
    "XINFO GROUPS {s}t",
    "XINFO GROUPS {s}u",
    "XINFO GROUPS %t",
    "XINFO CONSUMERS {s}t %G",
    "XINFO STREAM {s}t",
    "XINFO STREAM {s}t FULL",
    "XINFO STREAM {s}u FULL COUNT %n",
    /* Those of Redis 8 are last. */
    "XDELEX {s}t IDS 2 %k %k",
    "XDELEX {s}t DELREF IDS 2 %k %k",
    "XDELEX {s}t ACKED IDS 3 %k %k %k",
    "XACKDEL {s}t %G IDS 2 %k %k",
    "XACKDEL {s}t %G DELREF IDS 1 %k",
    "XACKDEL {s}t %G ACKED IDS 3 %k %k %k",
    "XTRIM {s}t MAXLEN %n ACKED",
    "XTRIM {s}u MINID %k DELREF",
    "XADD {s}u ACKED MAXLEN 5 %a %f %v",
    "XNACK {s}t %G SILENT IDS 2 %k %k",
    "XNACK {s}t %G FAIL IDS 3 %k %k %k FORCE",
    "XNACK {s}t %G FATAL IDS 1 %k",
    "XNACK {s}u %G FAIL RETRYCOUNT %n FORCE IDS 2 %k %k",
    "XREADGROUP GROUP %G %c CLAIM 3600000 STREAMS {s}t >",
    "XREADGROUP GROUP %G %c NOACK CLAIM 0 STREAMS {s}t {s}u > >",
    "XREADGROUP GROUP %G %c CLAIM 99999999999 COUNT 2 STREAMS {s}t >",
    "XREADGROUP GROUP %G %c CLAIM 0 STREAMS {s}t %k",
};
#define REDIS_8_TEMPLATES 17
#define STEPS_PER_MS 8

static const char *const groups[] = {"g", "g", "g", "streams", "\"\""};
static const char *const consumers[] = {"ann", "bob", "an", "\"\""};
static const char *const names[] = {"a",    "b",     "c",   "d",  "aa",  "ab",
                                    "\"\"", "1",     "10",  "2",  "B",   "\"a b\"",
                                    "-5",   "\\xff", "abc", "zz", "001", "\"a\\x00b\""};
static const char *const values[] = {"a", "b",  "c",    "10", "\"\"", "\"x y\"",
                                     "5", "-1", "3.50", "07", "1e3",  "\"\\r\\n\""};
static const char *const integers[] = {"0",
                                       "1",
                                       "-1",
                                       "7",
                                       "100",
                                       "-250",
                                       "9223372036854775807",
                                       "-9223372036854775808",
                                       "9223372036854775800",
                                       "9223372036854775808"};
static const char *const doubles[] = {
    "0",    "1",          "2",    "3",    "-1",    "1.5",  "0.1",    "-2.25", "1e10",
    "3.14", "1e21",       "1e-7", "inf",  "-inf",  "10",   "+5",     "0x10",  "1.1e300",
    "-0",   "123456.789", "17.3", "1e17", "0.001", "5e-5", "1000000"};
static const char *const bounds[] = {"0", "1",  "(1",   "2",    "(2",   "3",   "-1", "1.5",
                                     "(", "10", "-inf", "+inf", "(inf", "0.1", "100"};
static const char *const lexes[] = {"-", "+",   "[a", "(a",  "[b", "(c",
                                    "[", "(ab", "[1", "(zz", "[z"};
static const char *const ids[] = {"1-1", "1-*", "2-*",  "5",   "3-7", "7-0", "0-*", "10-3",
                                  "8-*", "0-0", "12-*", "9-9", "4-2", "abc", "6-x", "11"};
static const char *const id_bounds[] = {"-",   "+",    "2",  "(3-7", "(5",
                                        "0-0", "10-3", "(-", "7-",   "4-1"};
static const char *const times[] = {"0", "1", "8888888888", "9999999999", "9999999999"};
static const char *const strings[] = {"{s}k0", "{s}k0", "{s}k1", "{s}k2"};
static const char *const digests[] = {"e6c632b61e964e1f", "E6C632B61E964E1F", "2d06800538d394c2",
                                      "575a0b1c44d8843f", "0000000000000000", "e6c6"};
static const char *const patterns[] = {"*", "a*", "?", "[a-c]", "*b*", "\"\"", "nothing"};
static const char *const spoilers[] = {
    "x",    "0",        "-1",      "WITHSCORES", "LIMIT",
    "NX",   "XX",       "COUNT",   "1.5",        "\"\"",
    "INCR", "CH",       "BYSCORE", "REV",        "99999999999999999999",
    "nan",  "WITHSCORE"};

#define ANY(array) any(prng, array, COUNT(array))
static const char *any(struct prng *prng, const char *const *array, size_t count) {
    return array[prng_below(prng, count)];
}

/* NULL if the place is not one for a word out of a list. */
static const char *listed_word(struct prng *prng, char place) {
    switch (place) {
    case 'f':
        return ANY(names);
    case 'v':
        return ANY(values);
    case 'i':
        return ANY(integers);
    case 'd':
        return ANY(doubles);
    case 'b':
        return ANY(bounds);
    case 'x':
        return ANY(lexes);
    case 'e':
        return ANY(ids);
    case 'r':
        return ANY(id_bounds);
    case 'p':
        return ANY(patterns);
    case 'T':
        return ANY(times);
    case 'K':
        return ANY(strings);
    case 'D':
        return ANY(digests);
    case 'G':
        return ANY(groups);
    case 'c':
        return ANY(consumers);
    default:
        return NULL;
    }
}

static void fill(struct prng *prng, char place, uint64_t step, struct buf *out) {
    static const char kinds[] = "hszlt";
    const char *text = listed_word(prng, place);
    if (text != NULL) {
        buf_printf(out, "%s", text);
        return;
    }
    switch (place) {
    case 'u':
        buf_printf(out, "%llu", (unsigned long long)step + 1);
        return;
    case 'a':
    case 'k':
        step = step / STEPS_PER_MS + 10 - (place == 'k' ? prng_below(prng, 10) : 0);
        buf_printf(out, "%llu-%s", (unsigned long long)step, place == 'k' ? "0" : "*");
        return;
    case 'g': /* not near each other, so that rounding decides nothing */
        buf_printf(out, "%d.%d %d.%d", (int)prng_below(prng, 340) - 170, (int)prng_below(prng, 99),
                   (int)prng_below(prng, 160) - 80, (int)prng_below(prng, 99));
        return;
    case 'q':
        buf_printf(out, "%d.%d %d.%d", (int)prng_below(prng, 20), (int)prng_below(prng, 9999),
                   (int)prng_below(prng, 20), (int)prng_below(prng, 9999));
        return;
    case 'n':
        buf_printf(out, "%d", (int)prng_below(prng, 14) - 5);
        return;
    default:
        place = prng_chance(prng, 1, 60) ? kinds[prng_below(prng, sizeof kinds - 1)] : place;
        buf_printf(out, "%c%d", place, (int)prng_below(prng, 2));
        return;
    }
}

static void make(struct prng *prng, const char *template, uint64_t step, struct buf *out) {
    int words = 1;
    for (const char *at = template; *at != '\0'; at++) {
        words += *at == ' ';
    }
    int spoilt = prng_chance(prng, 1, 15) ? 2 + (int)prng_below(prng, (uint64_t)words) : 0;
    int word = 1;
    buf_truncate(out, 0);
    for (const char *at = template; *at != '\0'; at++) {
        bool begins = at > template && at[-1] == ' ';
        if (begins && ++word == spoilt && *at != '{') { /* another word, or none */
            buf_printf(out, "%s", prng_chance(prng, 1, 3) ? "" : ANY(spoilers));
            at += strcspn(at, " ") - 1;
        } else if (*at == '%') {
            fill(prng, *++at, step, out);
        } else {
            buf_printf(out, "%c", *at);
        }
    }
    if (word + 1 == spoilt && strchr(template, '{') == NULL) {
        buf_printf(out, " %s", ANY(spoilers));
    }
    ck_assert_int_eq(buf_append(out, "", 1), RD_OK);
}

void random_collection(struct prng *prng, struct buf *out) {
    make(prng, ANY(templates), 0, out);
}

void random_field_expiry(struct prng *prng, struct buf *out) {
    const char *line;
    do { /* HSETEX has NX and XX in Valkey, and so here */
        make(prng, ANY(expiry_templates), 0, out);
        line = (const char *)buf_data(out);
    } while (strncmp(line, "HSETEX", 6) == 0 &&
             (strstr(line, " NX") != NULL || strstr(line, " XX") != NULL));
}

void random_newest(struct prng *prng, struct buf *out) {
    make(prng, ANY(newest_templates), 0, out);
}

void random_of_valkey(struct prng *prng, struct buf *out) {
    make(prng, ANY(valkey_templates), 0, out);
}

void random_stream(struct prng *prng, uint64_t step, bool redis_8, struct buf *out) {
    static const char *const rare[] = {"DEL {s}t", "DEL %t", "SET %t %v", "COPY {s}t {s}u REPLACE"};
    size_t count = COUNT(stream_templates) - (redis_8 ? 0 : REDIS_8_TEMPLATES);
    make(prng, prng_chance(prng, 1, 100) ? ANY(rare) : any(prng, stream_templates, count), step,
         out);
}
