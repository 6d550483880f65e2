package dev.lockstep.sync.internal.memory;

import dev.lockstep.sync.internal.command.CommandExpiry;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.CrossSlotRule;
import dev.lockstep.sync.internal.command.EffectDecision;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.StreamWords;
import dev.lockstep.sync.internal.rdb.DumpPayload;
import dev.lockstep.sync.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.rdb.RdbType.Family;
import dev.lockstep.sync.internal.rdb.ValueSize.Text;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Applies commands in their {@link PlainForm} to the sizes of keys. It needs no server. Confined to one thread. */
final class CommandSizes {

    private static final Text COUNTER = new Text(1, true);
    private static final int PENDING_ENTRY = 128;
    private static final int DENSE_HYPERLOGLOG = 14 << 10;

    /** The flags, the ID and the count of fields of a stream's entry. */
    private static final int STREAM_ENTRY = 8;

    private final Function<byte[], @Nullable KeySizeTable> tables;
    private final RdbFormat format;

    /** @param tables gives that of the server which gets a key; null if that has no limit */
    CommandSizes(Function<byte[], @Nullable KeySizeTable> tables, RdbFormat format) {
        this.tables = tables;
        this.format = format;
    }

    void apply(int database, CommandWords words) throws RetryLaterException, InterruptedException {
        ReplicatedCommand command = ReplicatedCommand.of(words);
        if (command == null) {
            update(database, words.bytes(1), Family.OTHER, (size, table) -> size.addUncertain(words.bytes()));
            return;
        }
        int[] places = command.keys().ifAny(words);
        if (places.length == 0) {
            return;
        }
        byte[] key = words.bytes(places[0]);
        byte[] lastKey = places.length == 1 ? key : words.bytes(places[places.length - 1]);
        int other = EffectDecision.otherDatabase(command, words);
        int lastDatabase = other < 0 ? database : other;
        switch (command) {
            case DEL, UNLINK -> Arrays.stream(places).forEach(place -> remove(database, words.bytes(place)));
            case SET, MSET, MSETEX -> {
                for (int place : places) {
                    update(database, words.bytes(place), Family.STRING, (size, table) -> {
                        size.set(Text.of(words.view(place + 1)));
                        size.expires = CommandExpiry.of(command, words).isPresent();
                    });
                }
            }
            case RESTORE -> restore(database, key, words);
            case RENAME, MOVE -> {
                KeySize moved = remove(database, key);
                remove(lastDatabase, lastKey);
                KeySizeTable table = tables.apply(lastKey);
                if (moved != null && table != null) {
                    table.put(lastDatabase, lastKey, moved);
                }
            }
            case LMOVE, RPOPLPUSH, SMOVE -> transfer(command, database, words);
            default -> {
                if (command.span() == CrossSlotRule.ONE_SLOT) {
                    update(
                            database,
                            key,
                            familyCreatedBy(command),
                            (size, table) -> change(command, words, size, table));
                } else {
                    derive(command, database, lastDatabase, words);
                }
            }
        }
    }

    private @Nullable KeySize remove(int database, byte[] key) {
        KeySizeTable table = tables.apply(key);
        return table == null ? null : table.remove(database, key);
    }

    /** @param family null if the command creates no key, and is allowed on a full server */
    private void update(int database, byte[] key, @Nullable Family family, BiConsumer<KeySize, KeySizeTable> change) {
        KeySizeTable table = tables.apply(key);
        if (table == null) {
            return;
        }
        if (family != null) {
            table.recordPeak();
        }
        KeySize size = table.remove(database, key);
        if (family != null && (size == null || size.family != family)) {
            long opaqueBytes = size != null && size.family == Family.OTHER ? size.estimatedBytes() : 0;
            size = new KeySize(family, table.layout);
            size.addUncertain(opaqueBytes);
        }
        if (size != null) {
            change.accept(size, table);
            if (!size.isEmpty()) {
                table.put(database, key, size);
            }
        }
    }

    private void restore(int database, byte[] key, CommandWords words)
            throws RetryLaterException, InterruptedException {
        KeySizeTable table = tables.apply(key);
        if (table != null) {
            table.recordPeak();
            table.put(database, key, ofRestore(words, format, table.layout, table.freeMembersForSnapshot()));
        }
    }

    static KeySize ofRestore(CommandWords restore, RdbFormat format, MemoryLayout layout, long maxTracked)
            throws RetryLaterException, InterruptedException {
        KeySize size;
        try {
            size = KeySize.of(DumpPayload.conversion(restore.bytes(3), format, Set.of()), layout, maxTracked);
        } catch (IOException | OperatorNeededException e) { // the target judges the payload itself
            size = new KeySize(Family.OTHER, layout);
            size.addUncertain((long) KeySize.OPAQUE_EXPANSION * restore.bytes());
        }
        size.expires = restore.number(2) != 0;
        return size;
    }

    private void transfer(ReplicatedCommand command, int database, CommandWords words) {
        if (command == ReplicatedCommand.SMOVE) {
            update(database, words.bytes(1), null, (size, table) -> size.remove(words.view(3)));
            update(
                    database,
                    words.bytes(2),
                    Family.SET,
                    (size, table) -> size.put(words.view(3), Text.NONE, table.freeMembers()));
            return;
        }
        long[] moved = {0};
        update(database, words.bytes(1), null, (size, table) -> {
            moved[0] = size.averageElementBytes();
            size.removeAny(1);
        });
        update(database, words.bytes(2), Family.LIST, (size, table) -> size.addEstimated(moved[0]));
    }

    /** A key that is made from others, as by COPY or ZUNIONSTORE, may be empty or about as large as they are. */
    private void derive(ReplicatedCommand command, int database, int writtenDatabase, CommandWords words) {
        long[] inputs = inputsOf(command, words).stream()
                .mapToLong(key -> {
                    KeySizeTable table = tables.apply(key);
                    return table == null ? 0 : table.estimatedBytesOf(database, key);
                })
                .toArray();
        long bytes = maxDerivedBytes(command, inputs);
        for (int place : command.written(words)) {
            remove(writtenDatabase, words.bytes(place));
            update(writtenDatabase, words.bytes(place), Family.OTHER, (size, table) -> {
                size.addUncertain(bytes);
                table.recordDerived(bytes);
            });
        }
    }

    static List<byte[]> inputsOf(ReplicatedCommand command, CommandWords words) {
        int[] written = command.written(words);
        return Arrays.stream(command.keys().of(words))
                .filter(place -> place != written[written.length - 1])
                .mapToObj(words::bytes)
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

    private static void change(ReplicatedCommand command, CommandWords words, KeySize size, KeySizeTable table) {
        int count = words.count();
        long maxTracked = table.freeMembers();
        switch (command) {
            case PEXPIREAT, PERSIST -> size.expires = command == ReplicatedCommand.PEXPIREAT;
            case INCR, INCRBY, DECR, DECRBY -> size.set(COUNTER);
            case APPEND -> size.growTo(size.length() + words.view(2).remaining());
            case SETRANGE -> size.growTo(extent(command, words));
            case SETBIT, BITFIELD -> {
                if (table.layout.compressesBitmaps()) {
                    size.addUncertain(Math.max(0, extent(command, words) - size.estimatedBytes()));
                } else {
                    size.growTo(extent(command, words));
                }
            }
            case PFADD ->
                size.addUncertain(
                        size.estimatedBytes() < DENSE_HYPERLOGLOG ? Math.min(DENSE_HYPERLOGLOG, 8L * count) : 0);
            case LPUSH, RPUSH, LPUSHX, RPUSHX ->
                IntStream.range(2, count).forEach(i -> size.add(Text.of(words.view(i)), Text.NONE));
            case LINSERT, LSET -> {
                size.removeAny(command == ReplicatedCommand.LSET ? 1 : 0);
                size.add(Text.of(words.view(count - 1)), Text.NONE);
            }
            case LPOP, RPOP, ZPOPMIN, ZPOPMAX -> size.removeAny(count > 2 ? words.number(2) : 1);
            case LTRIM -> size.removeAny(size.length() - inRange(words, size.length()));
            case ZREMRANGEBYRANK -> size.removeAny(inRange(words, size.length()));
            case LREM -> {
                size.removeAny(Math.max(1, Math.abs(words.number(2))));
                if (words.number(2) == 0) {
                    size.removeUnknown();
                }
            }
            case SADD -> IntStream.range(2, count).forEach(i -> size.put(words.view(i), Text.NONE, maxTracked));
            case ZADD, ZINCRBY, GEOADD ->
                addScored(words, command == ReplicatedCommand.GEOADD ? 3 : 2, size, maxTracked);
            case HINCRBY -> size.put(words.view(2), COUNTER, maxTracked);
            case HSET, HMSET, HSETNX, HSETEX -> {
                int first = command == ReplicatedCommand.HSETEX
                        ? IntStream.range(2, count)
                                        .filter(i -> words.is(i, "FIELDS"))
                                        .findFirst()
                                        .orElse(count)
                                + 2
                        : 2;
                for (int i = first; i + 1 < count; i += 2) {
                    size.put(words.view(i), Text.of(words.view(i + 1)), maxTracked);
                }
            }
            case HDEL, SREM, ZREM -> IntStream.range(2, count).forEach(i -> size.remove(words.view(i)));
            case XADD, XTRIM -> changeStream(command, words, size);
            case XCLAIM -> size.addUncertain(PENDING_ENTRY);
            case XACK -> size.addUncertain(-PENDING_ENTRY * (count - 3L));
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
                size.removeUnknown();
                size.addUncertain(familyCreatedBy(command) == null ? 0 : words.bytes());
            }
        }
    }

    /** The length to which a write at an offset extends its string at least; 0 for other commands. */
    static long extent(ReplicatedCommand command, CommandWords words) {
        return switch (command) {
            case SETRANGE -> words.number(2) + words.view(3).remaining();
            case SETBIT -> words.number(2) / Byte.SIZE + 1;
            case BITFIELD ->
                IntStream.range(2, words.count() - 2)
                        .filter(i -> words.is(i, "SET") || words.is(i, "INCRBY"))
                        .mapToLong(i -> bitOffset(words.text(i + 1), words.text(i + 2)) / Byte.SIZE + 1)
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

    /** How many of so many elements lie between the command's two indexes. */
    private static long inRange(CommandWords words, long length) {
        long first = words.number(2) < 0 ? Math.max(0, length + words.number(2)) : words.number(2);
        long last = words.number(3) < 0 ? length + words.number(3) : Math.min(length - 1, words.number(3));
        return last < first ? 0 : last - first + 1;
    }

    private static void addScored(CommandWords words, int wordsPerMember, KeySize size, long maxTracked) {
        int first = 2;
        while (words.is(first, "NX")
                || words.is(first, "GT")
                || words.is(first, "LT")
                || words.is(first, "CH")
                || words.is(first, "INCR")) {
            first++;
        }
        for (int i = first + wordsPerMember - 1; i < words.count() && !words.is(first, "XX"); i += wordsPerMember) {
            size.put(words.view(i), Text.NONE, maxTracked);
        }
    }

    private static void changeStream(ReplicatedCommand command, CommandWords words, KeySize size) {
        if (command == ReplicatedCommand.XADD) {
            long bytes = STREAM_ENTRY; // entries may share their field names
            for (int i = StreamWords.id(words) + 2; i < words.count(); i += 2) {
                bytes += MemoryLayout.inListpack(Text.of(words.view(i)));
            }
            size.add(new Text(bytes, false), Text.NONE);
        }
        int maxLength = StreamWords.option(words, "MAXLEN");
        if (maxLength >= 0) {
            boolean hasOperator = words.is(maxLength + 1, "=") || words.is(maxLength + 1, "~");
            size.removeAny(size.length() - words.number(maxLength + (hasOperator ? 2 : 1)));
        } else if (StreamWords.option(words, "MINID") >= 0) {
            size.removeUnknown();
        }
    }
}
