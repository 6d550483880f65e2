package dev.lockstep.client.internal.command;

import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.protocol.ProtocolKeyword;
import io.lettuce.core.protocol.RedisCommand;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The routing and retry properties of a Redis command: whether a replica may answer it, and whether it has one key, may be repeated, or
 * blocks.
 *
 * <p>Lettuce's list of read-only commands is unsuitable: it is made for static routing, includes commands that change the connection, and
 * differs by version. An unlisted command may touch any key, goes to the primary, and is never repeated. It counts as a write unless the
 * server flags it {@code readonly}. {@link KeySpec} says where the keys are.
 *
 * @param access which node may answer the command, and what a repetition would do
 * @param singleKey whether the first argument is the command's only key
 * @param refusal why the command is refused on a shared connection, and what to use instead; null if it is allowed
 */
public record CommandTraits(
        Access access, boolean singleKey, @Nullable String refusal) {

    public enum Access {
        /** Changes nothing. Any node that is fresh enough may answer. */
        READ,
        /** Changes nothing, but only the primary's reply is meaningful. */
        PRIMARY_READ,
        /** Changes no data, but may change other state, such as a cursor. Routed like a WRITE, and never repeated. */
        UNREPEATABLE_READ,
        /** One step of an iteration whose cursor is valid on one process only. */
        SCAN,
        /** A write that is safe to retry anywhere, since it undoes no other client's change. */
        IDEMPOTENT_WRITE,
        /** A write that is safe to retry after a failover: a second execution leaves the same data, and gives the same reply. */
        REPEATABLE_WRITE,
        /** A REPEATABLE_WRITE only with certain arguments: see {@link #isRepeatable}. */
        SET,
        /** Executing it twice is not the same as once. */
        WRITE,
        /** Changes the role of the server that it reaches. It is never repeated, and no replica receives it. */
        ROLE_CHANGE,
        /** Changes how the connection's later commands run, as MULTI, SELECT and AUTH do. */
        PREAMBLE,
        /** Not listed: a WRITE, unless {@code CommandLookup} learns that it blocks or only reads. */
        UNKNOWN,
        /** Waits in the server, and blocks every later command on its connection. */
        BLOCKING,
        /** The same, and changes no data. */
        BLOCKING_READ,
        /** Blocks if its arguments say so. */
        MAYBE_BLOCKING_READ,
        MAYBE_BLOCKING_WRITE
    }

    public static final CommandTraits WRITE = new CommandTraits(Access.WRITE, false, null);

    private static final CommandTraits UNKNOWN = new CommandTraits(Access.UNKNOWN, false, null);
    private static final Map<String, CommandTraits> BY_NAME = new HashMap<>();
    private static final Map<CommandType, CommandTraits> BY_TYPE = new EnumMap<>(CommandType.class);

    static {
        addSingleKey(
                Access.READ,
                "GET STRLEN GETRANGE SUBSTR GETBIT BITCOUNT BITPOS BITFIELD_RO TTL PTTL EXPIRETIME PEXPIRETIME TYPE DUMP"
                        + " HGET HMGET HGETALL HKEYS HVALS HLEN HEXISTS HSTRLEN HRANDFIELD HTTL HPTTL HEXPIRETIME"
                        + " HPEXPIRETIME LLEN LRANGE LINDEX LPOS SCARD SISMEMBER SMISMEMBER SMEMBERS SRANDMEMBER ZCARD"
                        + " ZCOUNT ZLEXCOUNT ZRANGE ZRANGEBYSCORE ZRANGEBYLEX ZREVRANGE ZREVRANGEBYSCORE ZREVRANGEBYLEX"
                        + " ZRANK ZREVRANK ZSCORE ZMSCORE ZRANDMEMBER XLEN XRANGE XREVRANGE XPENDING GEOPOS GEODIST"
                        + " GEOHASH GEOSEARCH GEORADIUS_RO GEORADIUSBYMEMBER_RO");
        add(
                Access.READ,
                "MGET EXISTS SORT_RO SINTER SUNION SDIFF SINTERCARD ZUNION ZINTER ZDIFF ZINTERCARD LCS EVAL_RO EVALSHA_RO"
                        + " FCALL_RO");
        add(
                Access.PRIMARY_READ,
                "PING ECHO TIME INFO DBSIZE KEYS RANDOMKEY OBJECT MEMORY XINFO COMMAND LASTSAVE PUBSUB ROLE PFCOUNT TOUCH"
                        + " SLOWLOG LATENCY LOLWUT");
        // Newer data types and common modules. Listed, since a user may lack the permission for COMMAND INFO.
        add(
                Access.PRIMARY_READ,
                "DIGEST STRALGO VCARD VDIM VEMB VGETATTR VINFO VISMEMBER VLINKS VRANDMEMBER VRANGE VSIM"
                        + " ARCOUNT ARGET ARGETRANGE ARGREP ARINFO ARLASTITEMS ARLEN ARMGET ARNEXT AROP ARSCAN"
                        + " JSON.ARRINDEX JSON.ARRLEN JSON.GET JSON.MGET JSON.OBJKEYS JSON.OBJLEN JSON.RESP JSON.STRLEN JSON.TYPE"
                        + " FT.ALIASLIST FT.DICTDUMP FT.EXPLAIN FT.INFO FT.SEARCH FT.SPELLCHECK FT.SUGGET FT.SUGLEN FT.SYNDUMP"
                        + " FT.TAGVALS FT._LIST");
        add(Access.UNREPEATABLE_READ, "CLUSTERSCAN FT.AGGREGATE FT.CURSOR FT.HYBRID");
        add(Access.SCAN, "SCAN HSCAN SSCAN ZSCAN");
        // A repeated XACK may reply 0. Its caller only needs the effect, and an error would stop a stream listener.
        addSingleKey(Access.IDEMPOTENT_WRITE, "XACK");
        add(Access.IDEMPOTENT_WRITE, "CONFIG");
        addSingleKey(Access.REPEATABLE_WRITE, "SETEX PSETEX HMSET SETRANGE");
        add(Access.REPEATABLE_WRITE, "MSET PFMERGE");
        addSingleKey(Access.SET, "SET EXPIREAT PEXPIREAT");
        addSingleKey(
                Access.WRITE,
                "SETNX GETSET GETDEL GETEX APPEND INCR INCRBY INCRBYFLOAT DECR DECRBY SETBIT BITFIELD EXPIRE PEXPIRE"
                        + " PERSIST HSET HSETNX HDEL HINCRBY HINCRBYFLOAT HEXPIRE HPEXPIRE HGETDEL HGETEX"
                        + " HSETEX LPUSH LPUSHX RPUSH RPUSHX LPOP RPOP LREM LSET LTRIM LINSERT SADD SREM SPOP ZADD ZREM ZINCRBY"
                        + " ZPOPMIN ZPOPMAX ZREMRANGEBYRANK ZREMRANGEBYSCORE ZREMRANGEBYLEX XADD XDEL XTRIM XCLAIM"
                        + " XAUTOCLAIM PFADD GEOADD RESTORE");
        // Known not to block. This is the cautious class for any command that is in no other.
        add(
                Access.WRITE,
                "DELEX HEXPIREAT MOVE HPERSIST HPEXPIREAT SPUBLISH XACKDEL XCFGSET XDELEX VADD VREM VSETATTR"
                        + " JSON.ARRAPPEND JSON.ARRINSERT JSON.ARRPOP JSON.ARRTRIM JSON.CLEAR JSON.DEL JSON.FORGET JSON.MERGE"
                        + " JSON.MSET JSON.NUMINCRBY JSON.NUMMULTBY JSON.SET JSON.STRAPPEND JSON.TOGGLE"
                        + " FT.ALIASADD FT.ALIASDEL FT.ALIASUPDATE FT.ALTER FT.CREATE FT.DICTADD FT.DICTDEL FT.DROPINDEX"
                        + " FT.SUGADD FT.SUGDEL FT.SYNUPDATE");
        add(Access.BLOCKING, "BLPOP BRPOP BLMOVE BLMOVEM BLMPOP BRPOPLPUSH BZPOPMIN BZPOPMAX BZMPOP");
        add(Access.MAYBE_BLOCKING_READ, "XREAD");
        add(Access.MAYBE_BLOCKING_WRITE, "XREADGROUP");
        add(Access.ROLE_CHANGE, "REPLICAOF SLAVEOF");
        String exclusive = "it requires a dedicated connection. Use Lockstep.exclusive()";
        addRefused(Access.PREAMBLE, exclusive, "MULTI WATCH SELECT");
        addRefused(Access.WRITE, exclusive, "UNWATCH WAIT WAITAOF");
        addRefused(Access.WRITE, "it must follow MULTI on a dedicated one. See Lockstep.exclusive()", "EXEC DISCARD");
        addRefused(
                Access.WRITE,
                "it requires a dedicated connection. Use Lockstep.pubSub()",
                "SUBSCRIBE PSUBSCRIBE SSUBSCRIBE UNSUBSCRIBE PUNSUBSCRIBE SUNSUBSCRIBE");
        addRefused(
                Access.WRITE,
                "it would take over the connection. Use a separate client, such as redis-cli",
                "MONITOR SYNC PSYNC");
        String shared = "it would affect all callers. Set the user, password and connection options in the URI instead";
        addRefused(Access.PREAMBLE, shared, "AUTH HELLO RESET");
        addRefused(
                Access.WRITE,
                "it would affect all callers. Lockstep routes commands itself, so remove the call",
                "READONLY READWRITE ASKING");
        addRefused(Access.WRITE, "it would affect all callers. To disconnect, use Lockstep.close()", "QUIT");
        // The remaining commands with known key positions, such as DEL and EVAL, are ordinary writes.
        KeySpec.listedCommands().forEach(name -> BY_NAME.putIfAbsent(name, WRITE));
        for (CommandType type : CommandType.values()) {
            BY_TYPE.put(type, forName(type.toString()));
        }
    }

    private static final Set<String> STATEFUL_CLIENT_SUBCOMMANDS =
            Set.of("REPLY", "TRACKING", "CACHING", "SETNAME", "SETINFO", "NO-EVICT", "NO-TOUCH");

    private static void add(Access access, String names) {
        register(new CommandTraits(access, /* singleKey= */ false, null), names);
    }

    private static void addSingleKey(Access access, String names) {
        register(new CommandTraits(access, /* singleKey= */ true, null), names);
    }

    private static void register(CommandTraits traits, String names) {
        for (String name : names.split(" ", -1)) {
            BY_NAME.put(name, traits);
        }
    }

    private static void addRefused(Access access, String reason, String names) {
        register(new CommandTraits(access, /* singleKey= */ false, reason), names);
    }

    /** The traits of a command. An unknown command counts as a write that is never repeated. */
    public static CommandTraits of(RedisCommand<?, ?, ?> command) {
        ProtocolKeyword keyword = command.getType();
        if (keyword instanceof CommandType type) {
            return type == CommandType.CLIENT ? ofClient(command) : BY_TYPE.getOrDefault(type, UNKNOWN);
        }
        String name = CommandNames.of(keyword);
        return name.equals("CLIENT") ? ofClient(command) : forName(name);
    }

    /** The traits of an unlisted command, from its flags in {@code COMMAND INFO}. */
    public static CommandTraits ofFlags(boolean readOnly, boolean blocking) {
        Access read = blocking ? Access.BLOCKING_READ : Access.UNREPEATABLE_READ;
        Access write = blocking ? Access.BLOCKING : Access.WRITE;
        return new CommandTraits(readOnly ? read : write, false, null);
    }

    private static CommandTraits forName(String name) {
        return BY_NAME.getOrDefault(name, UNKNOWN);
    }

    private static CommandTraits ofClient(RedisCommand<?, ?, ?> command) {
        List<String> arguments = EncodedRequest.of(command).argumentStrings();
        String subcommand = arguments.isEmpty() ? "" : arguments.get(0).toUpperCase(Locale.ROOT);
        return STATEFUL_CLIENT_SUBCOMMANDS.contains(subcommand)
                ? new CommandTraits(
                        Access.WRITE,
                        false,
                        "CLIENT " + subcommand + " would affect all callers. Use Lockstep.exclusive()")
                : WRITE;
    }

    /** Whether a replica can answer this read while the primary is down. False for scans, whose cursor is valid on one process only. */
    public boolean hasReplicaFallback(ProtocolKeyword type) {
        if (access != Access.PRIMARY_READ) {
            return access == Access.MAYBE_BLOCKING_READ;
        }
        return switch (CommandNames.of(type)) {
            case "PING", "ECHO", "INFO", "ROLE", "COMMAND", "LASTSAVE", "PUBSUB", "SLOWLOG", "LATENCY", "LOLWUT" ->
                false; // about the server
            case "OBJECT", "MEMORY", "TOUCH" -> false;
            default -> true;
        };
    }

    public boolean isKnown() {
        return access != Access.UNKNOWN;
    }

    /** Whether the command changes nothing, so that the client may repeat it any number of times, also on another node. */
    public boolean isRead() {
        return access == Access.READ
                || access == Access.PRIMARY_READ
                || access == Access.SCAN
                || access == Access.MAYBE_BLOCKING_READ;
    }

    /** Whether the command may change data, which replicas confirm and a failover can lose. Refused commands change none. */
    public boolean isWrite() {
        return !isRead()
                && refusal == null
                && access != Access.ROLE_CHANGE
                && access != Access.UNREPEATABLE_READ
                && access != Access.BLOCKING_READ;
    }

    /** These traits for a use of the command with only one key. */
    public CommandTraits withSingleKey() {
        return singleKey ? this : new CommandTraits(access, true, refusal);
    }

    /**
     * Whether the command is XREADGROUP, which only records which consumer got which entries. Such a write never waits for replicas. If a
     * failover loses it, the server just delivers the entries again, whereas a reply that waited might never reach its consumer.
     */
    public boolean isStreamDelivery() {
        return access == Access.MAYBE_BLOCKING_WRITE;
    }

    /** Whether executing {@code request} twice leaves the same state and gives the same reply as executing it once. */
    public boolean isRepeatable(EncodedRequest request) {
        if (access == Access.SET) {
            List<String> arguments = request.argumentStrings();
            // "SET key value", "SET key value EX|PX|EXAT|PXAT n", "EXPIREAT key time"
            // Other options depend on the state before.
            return arguments.size() == 2
                    || (arguments.size() == 4
                            && Set.of("EX", "PX", "EXAT", "PXAT")
                                    .contains(arguments.get(2).toUpperCase(Locale.ROOT)));
        }
        return isRepeatableOnSameServer() || access == Access.REPEATABLE_WRITE;
    }

    /** Whether a second execution is harmless even after other clients have used what the first one wrote. */
    public boolean isRepeatableOnSameServer() {
        return isRead() || access == Access.IDEMPOTENT_WRITE;
    }

    /** Whether {@link #blocks} holds for some arguments. */
    boolean mayBlock() {
        return switch (access) {
            case BLOCKING, BLOCKING_READ, MAYBE_BLOCKING_READ, MAYBE_BLOCKING_WRITE -> true;
            default -> false;
        };
    }

    /** Whether the command may wait in the server. */
    public boolean blocks(EncodedRequest request) {
        return switch (access) {
            case BLOCKING, BLOCKING_READ -> true;
            case MAYBE_BLOCKING_READ, MAYBE_BLOCKING_WRITE ->
                request.argumentStrings().stream()
                        .takeWhile(argument -> !argument.equalsIgnoreCase("STREAMS"))
                        .anyMatch(argument -> argument.equalsIgnoreCase("BLOCK"));
            default -> false;
        };
    }
}
