package dev.lockstep.sync.internal.preflight;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.server.ServerFacts;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.stream.Collectors;

/** The commands that a copy sends, as examples for {@code ACL DRYRUN}. */
public final class NeededRights {

    private static final int FEW = 5;

    /** These read single keys at the source. A copy works without them, but needs a new full copy more often. */
    private static final List<CommandWords> SINGLE_KEYS = List.of(
            CommandWords.of("DUMP", "key"),
            CommandWords.of("PEXPIRETIME", "key"),
            CommandWords.of("MEMORY", "USAGE", "key"),
            CommandWords.of("HMGET", "key", "field"),
            CommandWords.of("COMMAND", "INFO", "get"),
            CommandWords.of("COMMAND", "GETKEYS", "get", "key"),
            CommandWords.of("MULTI"),
            CommandWords.of("EXEC"));

    /** At least one example of each command that has keys and reaches replicas, except those that only a server may send. */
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

    private NeededRights() {}

    /** The name of a command in an ACL. {@code CLIENT} has its subcommand, since a service grants only some of them. */
    static String name(CommandWords command) {
        return (command.is(0, "CLIENT") ? "client|" + command.text(1) : command.name()).toLowerCase(Locale.ROOT);
    }

    /** Shortens a list of commands: replaces many write commands by their ACL category. */
    static List<String> summary(List<String> commands) {
        Set<String> writes = WRITES.lines()
                .map(line -> line.split(" ", 2)[0].toLowerCase(Locale.ROOT))
                .collect(Collectors.toSet());
        writes.retainAll(commands);
        if (writes.size() <= FEW) {
            return commands;
        }
        List<String> others = new ArrayList<>(commands);
        others.removeAll(writes);
        others.add("@write");
        return others;
    }

    static List<CommandWords> ofSource() {
        List<CommandWords> needed = new ArrayList<>(List.of(
                CommandWords.of("PING"),
                CommandWords.of("INFO"),
                CommandWords.select(0),
                CommandWords.of("HGETALL", OwnKeys.UNNAMED.records()),
                CommandWords.of("REPLCONF", "ACK", "0"),
                CommandWords.of("PSYNC", "?", "-1")));
        needed.addAll(SINGLE_KEYS);
        return needed;
    }

    /** The source's commands that a copy can do without, as {@link ServerFacts.Rights} names them. */
    static Set<String> dispensable() {
        return SINGLE_KEYS.stream().map(NeededRights::name).collect(Collectors.toSet());
    }

    /** @param slot one that the node owns */
    static List<CommandWords> ofTarget(int slot, boolean sharded, OwnKeys own) {
        String key = own.checkpoints(slot);
        List<CommandWords> needed = new ArrayList<>(List.of(
                CommandWords.of("INFO"),
                CommandWords.of("CLIENT", "LIST"),
                CommandWords.of("CLIENT", "KILL", "ID", "1"),
                CommandWords.of("MULTI"),
                CommandWords.of("EXEC"),
                CommandWords.of("WAIT", "0", "1"),
                CommandWords.of("SCAN", "0"),
                CommandWords.of("GET", key),
                CommandWords.of("SET", key, "1"),
                CommandWords.of("INCR", key),
                CommandWords.of("DEL", key),
                CommandWords.of("DUMP", key),
                CommandWords.of("PTTL", key),
                CommandWords.of("PEXPIRETIME", key),
                CommandWords.of("HGET", key, "field"),
                CommandWords.of("HGETALL", key),
                CommandWords.of("SMEMBERS", key),
                CommandWords.of("FUNCTION", "LOAD", "code"),
                CommandWords.of("FUNCTION", "DELETE", "library"),
                CommandWords.of("FUNCTION", "FLUSH"),
                CommandWords.of("FUNCTION", "DUMP"),
                CommandWords.of("FUNCTION", "LIST"),
                CommandWords.of("FUNCTION", "RESTORE", "payload")));
        WRITES.lines().map(line -> CommandWords.of(line.split(" ", -1))).forEach(needed::add);
        if (sharded) {
            needed.add(CommandWords.of("CLUSTER", "NODES"));
        } else {
            needed.add(CommandWords.select(0));
        }
        needed.add(CommandWords.of("WATCH", key));
        return needed;
    }
}
