package dev.lockstep.sync.internal.copy.preflight;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.internal.transfer.server.PermissionProbe;
import dev.lockstep.sync.internal.transfer.server.ServerFacts;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.stream.Collectors;

/** The commands that a copy sends. The checks ask a server whether they are permitted, and never run them, so the arguments are dummies. */
public final class RequiredCommands {

    private static final int MAX_LISTED_WRITES = 5;

    /** These read single keys at the source. A copy works without them, but needs a new full copy more often. */
    private static final List<RespCommand> KEY_REPAIR_COMMANDS = List.of(
            RespCommand.of("DUMP", "key"),
            RespCommand.of("PEXPIRETIME", "key"),
            RespCommand.of("MEMORY", "USAGE", "key"),
            RespCommand.of("HMGET", "key", "field"),
            RespCommand.of("COMMAND", "INFO", "get"),
            RespCommand.of("COMMAND", "GETKEYS", "get", "key"),
            RespCommand.of("MULTI"),
            RespCommand.of("EXEC"));

    /** The writes that a copy may pass on: at least one example of each replicated command with keys that a client may send. */
    public static final String WRITES = """
            APPEND k v
            ARDEL k 0 1
            ARDELRANGE k 0 1
            ARINSERT k a b
            ARMSET k 0 a 5 b
            ARRING k 5 a b
            ARSEEK k 5
            ARSET k 0 a b
            BITFIELD k SET u8 0 1
            BITOP NOT d k
            BITOP AND d k l m
            BLESS SET k NO-EVICT
            BLESS CLEAR k NO-EVICT
            COPY k l
            COPY k l DB 1 REPLACE
            DECR k
            DECRBY k 2
            DEL k
            DEL k l m
            DELEX k IFEQ v
            DELIFEQ k v
            EXPIRE k 5
            EXPIREAT k 5 NX
            GEOADD k 13 38 m
            GEORADIUS k 15 37 200 km STORE d
            GEORADIUS k 15 37 200 km WITHDIST ASC COUNT 5 ANY STOREDIST d
            GEORADIUSBYMEMBER k STORE 200 km STOREDIST d
            GEOSEARCHSTORE d k FROMLONLAT 15 37 BYRADIUS 200 km
            GETDEL k
            GETEX k PERSIST
            GETSET k v
            HDEL k f g
            HEXPIRE k 5 FIELDS 1 f
            HEXPIREAT k 5 FIELDS 1 f
            HGETDEL k FIELDS 1 f
            HGETEX k PERSIST FIELDS 1 f
            HINCRBY k f 1
            HMSET k f v
            HPERSIST k FIELDS 1 f
            HPEXPIRE k 5 FIELDS 2 f g
            HPEXPIREAT k 5 NX FIELDS 1 f
            HSET k f v g w
            HSETEX k PXAT 5 FIELDS 1 f v
            HSETNX k f v
            INCR k
            INCRBY k 2
            LINSERT k BEFORE a b
            LMOVE k l LEFT RIGHT
            LMOVEM k l LEFT RIGHT COUNT 2 BULK
            LPOP k
            LPUSH k a b
            LPUSHX k a
            LREM k 0 a
            LSET k 0 a
            LTRIM k 0 1
            MOVE k 1
            MSET k v l w
            MSETEX 2 k v l w PXAT 5
            MSETNX k v l w
            PERSIST k
            PEXPIRE k 5
            PEXPIREAT k 5 GT
            PFADD k a b
            PFCOUNT k
            PFDEBUG TODENSE k
            PFMERGE d k l
            PHDEL k p f
            PHDELPREFIX k p
            PHMSET k p FIELDS 1 f v
            PHPATHDEL k p WITHSUBPATHS
            PHSET k p FIELDS 1 f v
            PSETEX k 5 v
            RENAME k l
            RENAMENX k l
            RESTORE k 0 p REPLACE
            RESTORE-ASKING k 0 p ABSTTL
            RPOP k 2
            RPOPLPUSH k l
            RPUSH k a b
            RPUSHX k a
            SADD k a b
            SADDEX k PXAT 5 MEMBERS 1 a
            SDIFFSTORE d k l
            SET k v
            SET k v PXAT 5
            SETBIT k 5 1
            SETEX k 5 v
            SETNX k v
            SETRANGE k 5 v
            SINTERSTORE d k
            SMOVE k l m
            SORT k
            SORT k BY STORE GET STORE LIMIT 0 5 STORE d ALPHA
            SORT k STORE d STORE e
            SPERSIST k MEMBERS 1 a
            SPEXPIREAT k 5 MEMBERS 1 a
            SREM k a b
            SUNIONSTORE d k l m
            UNLINK k l
            VADD k VALUES 2 1 2 e
            VREM k e
            VSETATTR k e {}
            XACK k g 1-1 1-2
            XACKDEL k g IDS 1 1-1
            XADD k MAXLEN = 5 1-1 f v
            XCFGSET k IDMP-DURATION 5
            XCLAIM k g c 0 1-1 TIME 5 RETRYCOUNT 1 FORCE JUSTID LASTID 1-1
            XDEL k 1-1
            XDELEX k IDS 1 1-1
            XGROUP CREATE k g $ MKSTREAM
            XGROUP CREATECONSUMER k g c
            XGROUP DELCONSUMER k g c
            XGROUP DESTROY k g
            XGROUP SETID k g 1-1
            XIDMPRECORD k p i 1-1
            XNACK k g FAIL IDS 1 1-1
            XSETID k 1-1
            XTRIM k MAXLEN = 5
            ZADD k 1 a 2 b
            ZDIFFSTORE d 2 k l
            ZINCRBY k 1 a
            ZINTERSTORE d 2 k l WEIGHTS 1 2 AGGREGATE MAX
            ZMOVE k l BYSCORE 0 1
            ZMOVEMEMBER k l MEMBERS 1 a
            ZPOPMAX k
            ZPOPMIN k 2
            ZRANGESTORE d k 0 -1
            ZREM k a
            ZREMRANGEBYLEX k [a [b
            ZREMRANGEBYRANK k 0 1
            ZREMRANGEBYSCORE k 0 1
            ZUNIONSTORE d 1 k""";

    private RequiredCommands() {}

    /** Shortens a list of commands: replaces many write commands by their ACL category. */
    static List<String> summarize(List<String> commands) {
        Set<String> writes = WRITES.lines()
                .map(line -> line.split(" ", 2)[0].toLowerCase(Locale.ROOT))
                .collect(Collectors.toSet());
        writes.retainAll(commands);
        if (writes.size() <= MAX_LISTED_WRITES) {
            return commands;
        }
        List<String> others = new ArrayList<>(commands);
        others.removeAll(writes);
        others.add("@write");
        return others;
    }

    static List<RespCommand> ofSource() {
        List<RespCommand> needed = new ArrayList<>(List.of(
                RespCommand.of("PING"),
                RespCommand.of("INFO"),
                RespCommand.select(0),
                RespCommand.of("HGETALL", MetadataKeys.UNNAMED.recordsKey()),
                RespCommand.of("REPLCONF", "ACK", "0"),
                RespCommand.of("PSYNC", "?", "-1")));
        needed.addAll(KEY_REPAIR_COMMANDS);
        return needed;
    }

    /** The source's commands that a copy can do without, as {@link ServerFacts.Permissions} names them. */
    static Set<String> optionalAtSource() {
        return KEY_REPAIR_COMMANDS.stream().map(PermissionProbe::aclName).collect(Collectors.toSet());
    }

    /** @param slot one that the node owns */
    static List<RespCommand> ofTarget(int slot, boolean sharded, MetadataKeys metadataKeys) {
        String key = metadataKeys.checkpointKey(slot);
        List<RespCommand> needed = new ArrayList<>(List.of(
                RespCommand.of("INFO"),
                RespCommand.of("CLIENT", "LIST"),
                RespCommand.of("CLIENT", "KILL", "ID", "1"),
                RespCommand.of("MULTI"),
                RespCommand.of("EXEC"),
                RespCommand.of("WAIT", "0", "1"),
                RespCommand.of("SCAN", "0"),
                RespCommand.of("GET", key),
                RespCommand.of("SET", key, "1"),
                RespCommand.of("INCR", key),
                RespCommand.of("DEL", key),
                RespCommand.of("DUMP", key),
                RespCommand.of("PTTL", key),
                RespCommand.of("PEXPIRETIME", key),
                RespCommand.of("HGET", key, "field"),
                RespCommand.of("HGETALL", key),
                RespCommand.of("SMEMBERS", key),
                RespCommand.of("FUNCTION", "LOAD", "code"),
                RespCommand.of("FUNCTION", "DELETE", "library"),
                RespCommand.of("FUNCTION", "FLUSH"),
                RespCommand.of("FUNCTION", "DUMP"),
                RespCommand.of("FUNCTION", "LIST"),
                RespCommand.of("FUNCTION", "RESTORE", "payload")));
        WRITES.lines().map(line -> RespCommand.of(line.split(" ", -1))).forEach(needed::add);
        if (sharded) {
            needed.add(RespCommand.of("CLUSTER", "NODES"));
        } else {
            needed.add(RespCommand.select(0));
        }
        needed.add(RespCommand.of("WATCH", key));
        return needed;
    }
}
