package dev.lockstep.format.internal.command;

import static dev.lockstep.format.internal.command.CrossSlotRule.COMPUTED;
import static dev.lockstep.format.internal.command.CrossSlotRule.DUPLICATED;
import static dev.lockstep.format.internal.command.CrossSlotRule.INDEPENDENT;
import static dev.lockstep.format.internal.command.CrossSlotRule.ONE_SLOT;
import static dev.lockstep.format.internal.command.CrossSlotRule.RELOCATED;
import static dev.lockstep.format.internal.command.CrossSlotRule.TRANSFERRED;
import static dev.lockstep.format.internal.command.ExpectedReply.ALL_POSITIVE;
import static dev.lockstep.format.internal.command.ExpectedReply.ANY;
import static dev.lockstep.format.internal.command.ExpectedReply.NON_EMPTY;
import static dev.lockstep.format.internal.command.ExpectedReply.POSITIVE;
import static dev.lockstep.format.internal.command.ExpectedReply.SOME_POSITIVE;
import static dev.lockstep.format.internal.command.KeyPositions.ALL;
import static dev.lockstep.format.internal.command.KeyPositions.ALL_BUT_FIRST;
import static dev.lockstep.format.internal.command.KeyPositions.COUNTED_PAIRS;
import static dev.lockstep.format.internal.command.KeyPositions.DESTINATION_AND_COUNTED;
import static dev.lockstep.format.internal.command.KeyPositions.EVERY_OTHER;
import static dev.lockstep.format.internal.command.KeyPositions.FIRST;
import static dev.lockstep.format.internal.command.KeyPositions.FIRST_TWO;
import static dev.lockstep.format.internal.command.KeyPositions.NONE;
import static dev.lockstep.format.internal.command.KeyPositions.RADIUS_AND_STORE;
import static dev.lockstep.format.internal.command.KeyPositions.SECOND;
import static dev.lockstep.format.internal.command.KeyPositions.SORT_AND_STORE;

import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The table of the commands that can occur in a replication stream. For an unlisted command, a copy reads its keys again from the source,
 * and stops only if the source cannot name them.
 *
 * <p>An entry gives the positions of the keys, optionally the rule for keys in several slots, and the reply that a target with equal data
 * gives. For example, {@code SMOVE(FIRST_TWO, TRANSFERRED, POSITIVE)} has its keys in the first two arguments, transfers an element between
 * them, and must return a number above 0. The reply is that to the command as it is sent, so to SET in place of SETNX. An entry with a
 * string is never replicated itself; the string says what servers send instead.
 */
public enum ReplicatedCommand {

    /* A server replicates the effects of its clients' commands: whatever depends on the clock, on chance or on a blocked client is
     * replaced by its outcome. SPOP becomes SREM, a relative expiry an absolute one, and an expired key a DEL. A script becomes its
     * effects, and a blocked BLPOP an LPOP after the push that woke it. A command that changed nothing is not sent. So each
     * replicated command has succeeded, and does the same wherever the data is the same.
     *
     * No server replicates the following, so a copy lacks it, as a replica does: consumers created by a read that found nothing;
     * how often and when a consumer re-read its own pending entries; when a consumer was last seen; and, before 7.2, how many
     * entries a group has read. */

    // Strings
    APPEND(FIRST, ANY),
    BITCONVERT(FIRST, ANY),
    BITFIELD(FIRST, ANY),
    BITOP(ALL_BUT_FIRST, COMPUTED, ANY),
    BITROAROP(ALL_BUT_FIRST, COMPUTED, ANY),
    DECR(FIRST, ANY),
    DECRBY(FIRST, ANY),
    DELEX(FIRST, ANY),
    DELIFEQ(FIRST, ANY),
    GETDEL(FIRST, ANY),
    GETEX(FIRST, POSITIVE),
    GETSET(FIRST, NON_EMPTY),
    INCR(FIRST, ANY),
    INCRBY(FIRST, ANY),
    INCRBYFLOAT("SET with KEEPTTL"),
    INCREX("SET"),
    MSET(EVERY_OTHER, INDEPENDENT, NON_EMPTY),
    MSETEX(COUNTED_PAIRS, INDEPENDENT, POSITIVE),
    MSETNX(EVERY_OTHER, INDEPENDENT, NON_EMPTY),
    PSETEX(FIRST, NON_EMPTY),
    SET(FIRST, NON_EMPTY),
    SETBIT(FIRST, ANY),
    SETEX(FIRST, NON_EMPTY),
    SETNX(FIRST, NON_EMPTY),
    SETRANGE(FIRST, ANY),
    // HyperLogLogs; PFCOUNT writes, since it caches the count in the value
    PFADD(FIRST, POSITIVE),
    PFCOUNT(ALL, ONE_SLOT, ANY),
    PFDEBUG(SECOND, ANY),
    PFMERGE(ALL, COMPUTED, ANY),
    // Keys of any type
    BLESS(SECOND, ANY),
    COPY(FIRST_TWO, DUPLICATED, POSITIVE),
    DEL(ALL, INDEPENDENT, ANY),
    EXPIRE(FIRST, POSITIVE),
    EXPIREAT(FIRST, POSITIVE),
    MIGRATE("DEL"),
    MOVE(FIRST, POSITIVE),
    PERSIST(FIRST, POSITIVE),
    PEXPIRE(FIRST, POSITIVE),
    PEXPIREAT(FIRST, POSITIVE),
    RENAME(FIRST_TWO, RELOCATED, ANY),
    RENAMENX(FIRST_TWO, RELOCATED, ANY),
    RESTORE(FIRST, ANY),
    RESTORE_ASKING(FIRST, ANY),
    SORT(SORT_AND_STORE, COMPUTED, ANY),
    UNLINK(ALL, INDEPENDENT, ANY),
    // Lists
    BLMOVE("LMOVE"),
    BLMOVEM("LMOVEM"),
    BLMPOP("LPOP or RPOP"),
    BLPOP("LPOP"),
    BRPOP("RPOP"),
    BRPOPLPUSH("RPOPLPUSH"),
    LINSERT(FIRST, POSITIVE),
    LMOVE(FIRST_TWO, TRANSFERRED, NON_EMPTY),
    LMOVEM(FIRST_TWO, TRANSFERRED, NON_EMPTY),
    LMPOP("LPOP or RPOP"),
    LPOP(FIRST, NON_EMPTY),
    LPUSH(FIRST, POSITIVE),
    LPUSHX(FIRST, POSITIVE),
    LREM(FIRST, POSITIVE),
    LSET(FIRST, ANY),
    LTRIM(FIRST, ANY),
    RPOP(FIRST, NON_EMPTY),
    RPOPLPUSH(FIRST_TWO, TRANSFERRED, NON_EMPTY),
    RPUSH(FIRST, POSITIVE),
    RPUSHX(FIRST, POSITIVE),
    // Sets
    SADD(FIRST, POSITIVE),
    SADDEX(FIRST, ANY),
    SDIFFSTORE(ALL, COMPUTED, ANY),
    SEXPIRE("SPEXPIREAT"),
    SEXPIREAT("SPEXPIREAT"),
    SINTERSTORE(ALL, COMPUTED, ANY),
    SMOVE(FIRST_TWO, TRANSFERRED, POSITIVE),
    SPERSIST(FIRST, SOME_POSITIVE),
    SPEXPIRE("SPEXPIREAT"),
    SPEXPIREAT(FIRST, ALL_POSITIVE),
    SPOP("SREM, or DEL or UNLINK of the key"),
    SREM(FIRST, POSITIVE),
    SUNIONSTORE(ALL, COMPUTED, ANY),
    // Sorted sets and geo indexes
    BZMOVE("ZMOVE"),
    BZMPOP("ZPOPMIN or ZPOPMAX"),
    BZPOPMAX("ZPOPMAX"),
    BZPOPMIN("ZPOPMIN"),
    GEOADD(FIRST, ANY),
    GEORADIUS(RADIUS_AND_STORE, COMPUTED, ANY),
    GEORADIUSBYMEMBER(RADIUS_AND_STORE, COMPUTED, ANY),
    GEOSEARCHSTORE(FIRST_TWO, COMPUTED, ANY),
    ZADD(FIRST, NON_EMPTY),
    ZDIFFSTORE(DESTINATION_AND_COUNTED, COMPUTED, ANY),
    ZINCRBY(FIRST, NON_EMPTY),
    ZINTERSTORE(DESTINATION_AND_COUNTED, COMPUTED, ANY),
    ZMOVE(FIRST_TWO, TRANSFERRED, NON_EMPTY),
    ZMOVEMEMBER(FIRST_TWO, TRANSFERRED, POSITIVE),
    ZMPOP("ZPOPMIN or ZPOPMAX"),
    ZPOPMAX(FIRST, NON_EMPTY),
    ZPOPMIN(FIRST, NON_EMPTY),
    ZRANGESTORE(FIRST_TWO, COMPUTED, ANY),
    ZREM(FIRST, POSITIVE),
    ZREMRANGEBYLEX(FIRST, POSITIVE),
    ZREMRANGEBYRANK(FIRST, POSITIVE),
    ZREMRANGEBYSCORE(FIRST, POSITIVE),
    ZUNIONSTORE(DESTINATION_AND_COUNTED, COMPUTED, ANY),
    // Hashes
    HDEL(FIRST, ANY),
    HEXPIRE(FIRST, ALL_POSITIVE),
    HEXPIREAT(FIRST, ALL_POSITIVE),
    HGETDEL(FIRST, ANY),
    HGETEX(FIRST, SOME_POSITIVE),
    HIMPORT("RESTORE"),
    HINCRBY(FIRST, ANY),
    HINCRBYFLOAT("HSET, or HSETEX with KEEPTTL"),
    HMSET(FIRST, ANY),
    HPERSIST(FIRST, SOME_POSITIVE),
    HPEXPIRE(FIRST, ALL_POSITIVE),
    HPEXPIREAT(FIRST, ALL_POSITIVE),
    HSET(FIRST, ANY),
    HSETEX(FIRST, POSITIVE),
    HSETNX(FIRST, POSITIVE),
    // Streams
    XACK(FIRST, POSITIVE),
    XACKDEL(FIRST, SOME_POSITIVE),
    XADD(FIRST, NON_EMPTY),
    XAUTOCLAIM("XCLAIM"),
    XCFGSET(FIRST, ANY),
    XCLAIM(FIRST, ANY),
    XDEL(FIRST, POSITIVE),
    XDELEX(FIRST, SOME_POSITIVE),
    XGROUP_CREATE(SECOND, ANY),
    XGROUP_CREATECONSUMER(SECOND, ANY),
    XGROUP_DELCONSUMER(SECOND, ANY),
    XGROUP_DESTROY(SECOND, POSITIVE),
    XGROUP_SETID(SECOND, ANY),
    XIDMPRECORD(FIRST, ANY),
    XNACK(FIRST, POSITIVE),
    XREADGROUP("XCLAIM and XGROUP"),
    XSETID(FIRST, ANY),
    XTRIM(FIRST, POSITIVE),
    // Arrays
    ARDEL(FIRST, ANY),
    ARDELRANGE(FIRST, ANY),
    ARINSERT(FIRST, ANY),
    ARMSET(FIRST, ANY),
    ARRING(FIRST, ANY),
    ARSEEK(FIRST, ANY),
    ARSET(FIRST, ANY),
    // Path hashes
    PHDEL(FIRST, ANY),
    PHDELPREFIX(FIRST, ANY),
    PHMSET(FIRST, ANY),
    /** Later builds of Valkey have it in place of PHDELPREFIX. */
    PHPATHDEL(FIRST, ANY),
    PHSET(FIRST, NON_EMPTY),
    // Vector sets
    VADD(FIRST, ANY),
    VREM(FIRST, POSITIVE),
    VSETATTR(FIRST, POSITIVE),
    // Whole databases, or whole slots
    CLUSTER_FLUSHSLOT(NONE, ANY),
    FLUSHALL(NONE, ANY),
    FLUSHDB(NONE, ANY),
    SFLUSH(NONE, ANY),
    SWAPDB(NONE, ANY),
    // Libraries and scripts
    EVAL("the effects of the script"),
    EVALSHA("the effects of the script"),
    FCALL("the effects of the function"),
    FUNCTION_DELETE(NONE, ANY),
    FUNCTION_FLUSH(NONE, ANY),
    FUNCTION_LOAD(NONE, ANY),
    FUNCTION_RESTORE(NONE, ANY),
    SCRIPT_FLUSH(NONE, ANY),
    SCRIPT_LOAD(NONE, ANY),
    // Commands that change no keys
    /** Valkey 8 and later replicate a slot's change of owner. Other commands say what happens to its keys. */
    CLUSTER_SETSLOT(NONE, ANY),
    CLUSTER_SYNCSLOTS(NONE, ANY),
    EXEC(NONE, ANY),
    MULTI(NONE, ANY),
    OPINFO(NONE, ANY), // bookkeeping of a cloud service
    PING(NONE, ANY),
    PUBLISH(NONE, ANY),
    REPLCONF(NONE, ANY),
    SELECT(NONE, ANY),
    SPUBLISH(NONE, ANY),
    TRIMSLOTS(NONE, ANY);

    /** Commands that are identified by their subcommand. */
    private static final Set<String> CONTAINERS = Set.of("CLUSTER", "FUNCTION", "SCRIPT", "XGROUP");

    private static final Map<String, ReplicatedCommand> BY_NAME = new HashMap<>();

    static {
        for (ReplicatedCommand command : values()) {
            BY_NAME.put(command.commandName, command);
        }
    }

    private final String commandName = name().equals("RESTORE_ASKING") ? "RESTORE-ASKING" : name().replace('_', ' ');
    private final KeyPositions keyPositions;
    private final CrossSlotRule crossSlotRule;
    private final ExpectedReply expectedReply;
    private final @Nullable String replicatedAs;

    ReplicatedCommand(KeyPositions keyPositions, ExpectedReply expectedReply) {
        this(keyPositions, ONE_SLOT, expectedReply);
    }

    ReplicatedCommand(KeyPositions keyPositions, CrossSlotRule crossSlotRule, ExpectedReply expectedReply) {
        this.keyPositions = keyPositions;
        this.crossSlotRule = crossSlotRule;
        this.expectedReply = expectedReply;
        this.replicatedAs = null;
    }

    /** For a command that servers replace with {@code replicatedAs} when they replicate it. */
    ReplicatedCommand(String replicatedAs) {
        this.keyPositions = NONE;
        this.crossSlotRule = ONE_SLOT;
        this.expectedReply = ANY;
        this.replicatedAs = replicatedAs;
    }

    /** Null for an unknown command. */
    public static @Nullable ReplicatedCommand of(RespCommand args) {
        ReplicatedCommand known = args.cachedType;
        if (known == null) {
            known = lookUp(args);
            args.cachedType = known;
        }
        return known;
    }

    private static @Nullable ReplicatedCommand lookUp(RespCommand args) {
        String name = args.name();
        if (args.argCount() > 1 && CONTAINERS.contains(name)) {
            name += " " + args.text(1).toUpperCase(Locale.ROOT);
        }
        return BY_NAME.get(name);
    }

    /** The name, with the subcommand if there is one. */
    public String commandName() {
        return commandName;
    }

    public KeyPositions keyPositions() {
        return keyPositions;
    }

    public CrossSlotRule crossSlotRule() {
        return crossSlotRule;
    }

    ExpectedReply expectedReply() {
        return expectedReply;
    }

    /** What servers send to their replicas in its place; null if it is sent as it is. */
    public @Nullable String replicatedAs() {
        return replicatedAs;
    }

    /** Whether it moves several elements. Only a server that has both keys knows which ones. */
    boolean movesSeveralElements() {
        return this == LMOVEM || this == ZMOVE || this == ZMOVEMEMBER;
    }

    /** The argument indexes of the keys that the command modifies, in order. */
    public int[] writtenKeyIndexes(RespCommand command) {
        int[] indexes = keyPositions.indexesIn(command);
        return switch (crossSlotRule) {
            case ONE_SLOT, INDEPENDENT, RELOCATED, TRANSFERRED -> indexes;
            case DUPLICATED -> new int[] {indexes[1]};
            case COMPUTED -> new int[] {keyPositions.destinationIndex(indexes)};
        };
    }

    /** The slot of a cluster node's command; -1 if the command is unknown or has no keys. */
    public static int slotOf(RespCommand args) {
        ReplicatedCommand command = of(args);
        int[] keyIndexes = command == null ? new int[0] : command.keyPositions().indexesOrEmpty(args);
        return keyIndexes.length == 0 ? -1 : args.slot(keyIndexes[0]);
    }

    public static boolean isDelete(RespCommand args) {
        return args.argEquals(0, "DEL") || args.argEquals(0, "UNLINK");
    }
}
