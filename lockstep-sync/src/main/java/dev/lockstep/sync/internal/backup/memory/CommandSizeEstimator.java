package dev.lockstep.sync.internal.backup.memory;

import dev.lockstep.format.internal.command.CommandExpiry;
import dev.lockstep.format.internal.command.CrossSlotRule;
import dev.lockstep.format.internal.command.EffectDecision;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.command.StreamCommandOptions;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.rdb.DumpPayload;
import dev.lockstep.format.internal.rdb.RdbFormat;
import dev.lockstep.format.internal.rdb.RdbType.Family;
import dev.lockstep.format.internal.rdb.ValueSize.StringSize;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Simulates how AOF commands change the memory of their keys. Commands must be in canonical form, which for example has only absolute
 * expiry times. Confined to one thread.
 *
 * <p>A {@code KeySize} models one key without storing its value. For example, RPUSH raises its lower bound, but the result of SINTERSTORE
 * is entirely uncertain. Its {@code Family} is the data type, or OTHER if the structure is not modeled. A {@code SimulatedServer} holds the
 * sizes of one target server's keys, and the peak of their sum.
 */
final class CommandSizeEstimator {

    private static final StringSize COUNTER = new StringSize(1, true);
    private static final int PENDING_ENTRY_BYTES = 128;
    private static final int DENSE_HYPERLOGLOG_BYTES = 14 << 10;

    /** The flags, the ID and the count of fields of a stream's entry. */
    private static final int STREAM_ENTRY_BYTES = 8;

    private final Function<byte[], @Nullable SimulatedServer> serverForKey;
    private final RdbFormat format;

    /** @param serverForKey returns the server that gets a key; null if that server has no memory limit */
    CommandSizeEstimator(Function<byte[], @Nullable SimulatedServer> serverForKey, RdbFormat format) {
        this.serverForKey = serverForKey;
        this.format = format;
    }

    void apply(int database, RespCommand args) throws RetryLaterException, InterruptedException {
        ReplicatedCommand command = ReplicatedCommand.of(args);
        // An unknown (module) command may add up to its own length to its first key.
        if (command == null) {
            update(database, args.bytes(1), Family.OTHER, (size, _) -> size.addUncertainBytes(args.totalBytes()));
            return;
        }
        int[] keyIndexes = command.keyPositions().indexesOrEmpty(args);
        if (keyIndexes.length == 0) {
            return;
        }
        byte[] key = args.bytes(keyIndexes[0]);
        byte[] lastKey = keyIndexes.length == 1 ? key : args.bytes(keyIndexes[keyIndexes.length - 1]);
        int lastDatabase = EffectDecision.writtenDatabaseOf(command, args, database);
        switch (command) {
            case DEL, UNLINK -> Arrays.stream(keyIndexes).forEach(keyIndex -> remove(database, args.bytes(keyIndex)));
            case SET, MSET, MSETEX -> {
                for (int keyIndex : keyIndexes) {
                    update(database, args.bytes(keyIndex), Family.STRING, (size, _) -> {
                        size.set(StringSize.of(args.view(keyIndex + 1)));
                        size.expires =
                                CommandExpiry.expireAtMillis(command, args).isPresent();
                    });
                }
            }
            case RESTORE -> applyRestore(database, key, args);
            case RENAME, MOVE -> {
                KeySize moved = remove(database, key);
                remove(lastDatabase, lastKey);
                SimulatedServer server = serverForKey.apply(lastKey);
                if (moved != null && server != null) {
                    server.put(lastDatabase, lastKey, moved);
                }
            }
            case LMOVE, RPOPLPUSH, SMOVE -> applyTransfer(command, database, args);
            default -> {
                if (command.crossSlotRule() == CrossSlotRule.ONE_SLOT) {
                    update(
                            database,
                            key,
                            familyCreatedBy(command),
                            (size, server) -> applySingleKey(command, args, size, server));
                } else {
                    applyDerivation(command, database, lastDatabase, args);
                }
            }
        }
    }

    private @Nullable KeySize remove(int database, byte[] key) {
        SimulatedServer server = serverForKey.apply(key);
        return server == null ? null : server.remove(database, key);
    }

    /**
     * Applies a change to a key's size. It takes the size out of the server and puts it back, so that the server's sums stay correct.
     *
     * @param family the data type that the command creates; null for a command that creates no key, which a full server still accepts
     */
    private void update(
            int database, byte[] key, @Nullable Family family, BiConsumer<KeySize, SimulatedServer> change) {
        SimulatedServer server = serverForKey.apply(key);
        if (server == null) {
            return;
        }
        // A server checks maxmemory before each command that may allocate, so the current total counts for the peak.
        if (family != null) {
            server.recordPeak();
        }
        KeySize size = server.remove(database, key);
        if (family != null && (size == null || size.family != family)) { // a new key, or one whose type was unknown
            long opaqueBytes = size != null && size.family == Family.OTHER ? size.estimatedBytes() : 0;
            size = new KeySize(family, server.layout);
            size.addUncertainBytes(opaqueBytes);
        }
        if (size != null) {
            change.accept(size, server);
            if (!size.isEmpty()) {
                server.put(database, key, size);
            }
        }
    }

    private void applyRestore(int database, byte[] key, RespCommand args)
            throws RetryLaterException, InterruptedException {
        SimulatedServer server = serverForKey.apply(key);
        if (server != null) {
            server.recordPeak();
            server.put(database, key, sizeOfRestore(args, format, server.layout, server.freeMembersForSnapshot()));
        }
    }

    /** The size of the value in a RESTORE. Up to {@code maxTracked} members are remembered, to tell later updates from additions. */
    static KeySize sizeOfRestore(RespCommand restore, RdbFormat format, MemoryLayout layout, long maxTracked)
            throws RetryLaterException, InterruptedException {
        KeySize size;
        try {
            size = KeySize.of(DumpPayload.convert(restore.bytes(3), format, Set.of()), layout, maxTracked);
        } catch (IOException | OperatorNeededException e) {
            // an unreadable payload is left for the target to accept or refuse
            size = new KeySize(Family.OTHER, layout);
            size.addUncertainBytes((long) KeySize.OPAQUE_EXPANSION * restore.totalBytes());
        }
        size.expires = restore.number(2) != 0;
        return size;
    }

    private void applyTransfer(ReplicatedCommand command, int database, RespCommand args) {
        if (command == ReplicatedCommand.SMOVE) {
            update(database, args.bytes(1), /* family= */ null, (size, _) -> size.remove(args.view(3)));
            update(
                    database,
                    args.bytes(2),
                    Family.SET,
                    (size, server) -> size.put(args.view(3), StringSize.NONE, server.freeMembers()));
            return;
        }
        long[] moved = {0};
        update(
                database,
                args.bytes(1),
                /* family= */ null,
                (size, _) -> {
                    moved[0] = size.averageElementBytes();
                    size.removeAny(1);
                });
        update(database, args.bytes(2), Family.LIST, (size, _) -> size.addEstimated(moved[0]));
    }

    /** A key that is made from others, as by COPY or ZUNIONSTORE, may be empty or about as large as they are. */
    private void applyDerivation(ReplicatedCommand command, int database, int writtenDatabase, RespCommand args) {
        long[] inputs = inputsOf(command, args).stream()
                .mapToLong(key -> {
                    SimulatedServer server = serverForKey.apply(key);
                    return server == null ? 0 : server.estimatedBytesOf(database, key);
                })
                .toArray();
        long bytes = maxDerivedBytes(command, inputs);
        for (int keyIndex : command.writtenKeyIndexes(args)) {
            remove(writtenDatabase, args.bytes(keyIndex));
            update(writtenDatabase, args.bytes(keyIndex), Family.OTHER, (size, server) -> {
                size.addUncertainBytes(bytes);
                server.recordDerived(bytes);
            });
        }
    }

    static List<byte[]> inputsOf(ReplicatedCommand command, RespCommand args) {
        int[] written = command.writtenKeyIndexes(args);
        return Arrays.stream(command.keyPositions().indexesIn(args))
                .filter(keyIndex -> keyIndex != written[written.length - 1])
                .mapToObj(args::bytes)
                .toList();
    }

    static long maxDerivedBytes(ReplicatedCommand command, long[] inputBytes) {
        return switch (command) {
            case SUNIONSTORE, ZUNIONSTORE -> Arrays.stream(inputBytes).sum();
            case SINTERSTORE, ZINTERSTORE -> Arrays.stream(inputBytes).min().orElse(0);
            default -> Arrays.stream(inputBytes).max().orElse(0);
        };
    }

    private static @Nullable Family familyCreatedBy(ReplicatedCommand command) {
        return switch (command) {
            case INCR, INCRBY, DECR, DECRBY, APPEND, SETRANGE, SETBIT, BITFIELD, PFADD -> Family.STRING;
            case LPUSH, RPUSH, LPUSHX, RPUSHX, LINSERT, LSET -> Family.LIST;
            case SADD -> Family.SET;
            case ZADD, ZINCRBY, GEOADD -> Family.SORTED_SET;
            case HSET, HMSET, HSETNX, HINCRBY, HSETEX -> Family.HASH;
            case XADD -> Family.STREAM;
            case SADDEX, BITCONVERT, ARINSERT, ARMSET, ARRING, ARSET, PHMSET, PHSET, VADD -> Family.OTHER;
            default -> null;
        };
    }

    /**
     * Applies a command on one key. On a {@code KeySize}, {@code add} appends an element, {@code put} adds or replaces a named member,
     * {@code removeAny} removes a number of unidentified elements, and {@code removeUnknownCount} makes all elements uncertain.
     */
    private static void applySingleKey(
            ReplicatedCommand command, RespCommand args, KeySize size, SimulatedServer server) {
        int count = args.argCount();
        // How many members of the collection may still be remembered individually, to tell updates from additions.
        long maxTracked = server.freeMembers();
        switch (command) {
            case PEXPIREAT, PERSIST -> size.expires = command == ReplicatedCommand.PEXPIREAT;
            case INCR, INCRBY, DECR, DECRBY -> size.set(COUNTER);
            case APPEND -> size.growTo(size.length() + args.view(2).remaining());
            case SETRANGE -> size.growTo(minStringLength(command, args));
            case SETBIT, BITFIELD -> {
                if (server.layout.compressesBitmaps()) {
                    size.addUncertainBytes(Math.max(0, minStringLength(command, args) - size.estimatedBytes()));
                } else {
                    size.growTo(minStringLength(command, args));
                }
            }
            // A HyperLogLog grows by a few bytes per element, until it has its dense form.
            case PFADD ->
                size.addUncertainBytes(
                        size.estimatedBytes() < DENSE_HYPERLOGLOG_BYTES
                                ? Math.min(DENSE_HYPERLOGLOG_BYTES, 8L * count)
                                : 0);
            case LPUSH, RPUSH, LPUSHX, RPUSHX ->
                IntStream.range(2, count).forEach(i -> size.add(StringSize.of(args.view(i)), StringSize.NONE));
            case LINSERT, LSET -> {
                size.removeAny(command == ReplicatedCommand.LSET ? 1 : 0);
                size.add(StringSize.of(args.view(count - 1)), StringSize.NONE);
            }
            case LPOP, RPOP, ZPOPMIN, ZPOPMAX -> size.removeAny(count > 2 ? args.number(2) : 1);
            case LTRIM -> size.removeAny(size.length() - countInRange(args, size.length()));
            case ZREMRANGEBYRANK -> size.removeAny(countInRange(args, size.length()));
            case LREM -> {
                size.removeAny(Math.max(1, Math.abs(args.number(2))));
                if (args.number(2) == 0) {
                    size.removeUnknownCount();
                }
            }
            case SADD -> IntStream.range(2, count).forEach(i -> size.put(args.view(i), StringSize.NONE, maxTracked));
            case ZADD, ZINCRBY, GEOADD ->
                addScored(args, /* argsPerMember= */ command == ReplicatedCommand.GEOADD ? 3 : 2, size, maxTracked);
            case HINCRBY -> size.put(args.view(2), COUNTER, maxTracked);
            case HSET, HMSET, HSETNX, HSETEX -> {
                // The field-value pairs follow the key, or "FIELDS count" in HSETEX.
                int first = command == ReplicatedCommand.HSETEX ? indexOfFields(args) + 2 : 2;
                for (int i = first; i + 1 < count; i += 2) {
                    size.put(args.view(i), StringSize.of(args.view(i + 1)), maxTracked);
                }
            }
            case HDEL, SREM, ZREM -> IntStream.range(2, count).forEach(i -> size.remove(args.view(i)));
            case XADD, XTRIM -> changeStream(command, args, size);
            case XCLAIM -> size.addUncertainBytes(PENDING_ENTRY_BYTES);
            case XACK -> size.addUncertainBytes(-PENDING_ENTRY_BYTES * (count - 3L));
            case XDEL -> size.removeAny(count - 2L);
            case HPEXPIREAT,
                    HPERSIST,
                    PFCOUNT,
                    XSETID,
                    XGROUP_CREATE,
                    XGROUP_SETID,
                    XGROUP_CREATECONSUMER,
                    XGROUP_DELCONSUMER,
                    XGROUP_DESTROY -> {}
            default -> {
                size.removeUnknownCount();
                size.addUncertainBytes(familyCreatedBy(command) == null ? 0 : args.totalBytes());
            }
        }
    }

    private static int indexOfFields(RespCommand hsetex) {
        return IntStream.range(2, hsetex.argCount())
                .filter(i -> hsetex.argEquals(i, "FIELDS"))
                .findFirst()
                .orElse(hsetex.argCount());
    }

    /** The length to which a write at an offset extends its string at least; 0 for other commands. */
    static long minStringLength(ReplicatedCommand command, RespCommand args) {
        return switch (command) {
            case SETRANGE -> args.number(2) + args.view(3).remaining();
            case SETBIT -> args.number(2) / Byte.SIZE + 1;
            case BITFIELD ->
                IntStream.range(2, args.argCount() - 2)
                        .filter(i -> args.argEquals(i, "SET") || args.argEquals(i, "INCRBY"))
                        .mapToLong(i -> bitOffset(args.text(i + 1), args.text(i + 2)) / Byte.SIZE + 1)
                        .max()
                        .orElse(0);
            default -> 0;
        };
    }

    private static long bitOffset(String type, String offset) {
        return offset.startsWith("#")
                ? Long.parseLong(offset.substring(1)) * Long.parseLong(type.substring(1))
                : Long.parseLong(offset);
    }

    /** Returns how many elements of a collection of this length lie between the command's start and stop indexes. */
    private static long countInRange(RespCommand args, long length) {
        long first = args.number(2) < 0 ? Math.max(0, length + args.number(2)) : args.number(2);
        long last = args.number(3) < 0 ? length + args.number(3) : Math.min(length - 1, args.number(3));
        return last < first ? 0 : last - first + 1;
    }

    private static void addScored(RespCommand args, int argsPerMember, KeySize size, long maxTracked) {
        int first = 2;
        while (args.argEquals(first, "NX")
                || args.argEquals(first, "GT")
                || args.argEquals(first, "LT")
                || args.argEquals(first, "CH")
                || args.argEquals(first, "INCR")) {
            first++;
        }
        if (args.argEquals(first, "XX")) {
            return; // it adds no member
        }
        for (int i = first + argsPerMember - 1; i < args.argCount(); i += argsPerMember) {
            size.put(args.view(i), StringSize.NONE, maxTracked);
        }
    }

    private static void changeStream(ReplicatedCommand command, RespCommand args, KeySize size) {
        if (command == ReplicatedCommand.XADD) {
            long bytes = STREAM_ENTRY_BYTES; // entries may share their field names
            for (int i = StreamCommandOptions.indexOfEntryId(args) + 2; i < args.argCount(); i += 2) {
                bytes += MemoryLayout.listpackEntryBytes(StringSize.of(args.view(i)));
            }
            size.add(new StringSize(bytes, false), StringSize.NONE);
        }
        int maxLenIndex = StreamCommandOptions.indexOfOption(args, "MAXLEN");
        if (maxLenIndex >= 0) {
            boolean hasOperator = args.argEquals(maxLenIndex + 1, "=") || args.argEquals(maxLenIndex + 1, "~");
            size.removeAny(size.length() - args.number(maxLenIndex + (hasOperator ? 2 : 1)));
        } else if (StreamCommandOptions.indexOfOption(args, "MINID") >= 0) {
            size.removeUnknownCount();
        }
    }
}
