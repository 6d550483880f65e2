package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.apply.ValueWriter;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.TouchedKeys;
import dev.lockstep.sync.internal.spool.Generation;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Copies the keys in doubt one by one, while the stream continues. Confined to one thread. */
final class KeyRepair implements TouchedKeys.Listener {
    /* A key is read at the source, together with the offset of that value. The stream is applied up to that offset and held there.
     * The value that was read is then the right one, whatever the target has, and replaces it. Keys that were computed from it
     * meanwhile are in doubt too, and come next.
     *
     * The values of a batch have different offsets, and each hold costs round trips. So the stream is held only at the last offset. A
     * value is still right there, unless a later unit has named its key. Such a key is read again; the oldest one never is.
     *
     * If the stream does not reach that offset, or reaches it in another history, the source has lost the value. It is dropped and
     * read again.
     *
     * A key whose slot has moved to another source shard needs no repair: that shard's stream brought the whole key.
     *
     * A crash does no harm: a key that is still stored as in doubt is read and written again. The write needs no checkpoint, since
     * its slot holds everything before it and nothing after it. */

    private static final Logger LOG = LoggerFactory.getLogger(KeyRepair.class);
    private static final long READ_EVERY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final int BATCH_KEYS = 500;

    private final KeysInDoubt doubts;
    private final DoubtStore store;
    private final SourceReader source;
    private final ShardRecordWriter recordWriter;
    private final @Nullable ShardGate gate;
    private final CopyContext context;
    private final CopySession session;
    private final StreamCopy copy;
    private final LateWrites lateWrites;
    private final Map<DatabaseKey, SourceReader.Value> values = new HashMap<>();
    private final List<DatabaseKey> repaired = new ArrayList<>();
    private final ValueWriter writer;
    private final MappedKeys mapping;
    private boolean leftoversRemoved;
    private long begunAt;
    private long forgottenAt;
    /** The last offset of the values. */
    private long heldAt;

    /** @param gate null if the source has no slots */
    KeyRepair(
            CopySession session,
            StreamCopy copy,
            KeysInDoubt doubts,
            LateWrites lateWrites,
            ShardRecordWriter recordWriter,
            @Nullable ShardGate gate) {
        this.session = session;
        this.copy = copy;
        this.lateWrites = lateWrites;
        this.doubts = doubts;
        this.recordWriter = recordWriter;
        this.gate = gate;
        this.store = session.doubtStore();
        this.source = session.reader();
        this.context = session.context();
        this.writer = new ValueWriter(session.primaries(), context);
        this.mapping = new MappedKeys(source, context.selection());
        this.begunAt = context.now() - READ_EVERY_NANOS;
        this.forgottenAt = begunAt;
    }

    boolean isDone() {
        return doubts.isEmpty() && values.isEmpty();
    }

    /** Takes the next step that is possible now. Call it only while expiry times have no grace. */
    void advance(Generation generation) throws RetryLaterException, InterruptedException {
        Trips trips = session.trips();
        if (values.isEmpty()) {
            int batch = trips.both().batch(BATCH_KEYS);
            context.copyAgain()
                    .take(this::hasSlot, doubts.roomUpTo(batch))
                    .forEach(key -> doubts.add(context.selection().atTarget(key)));
            // A far copy rests for as long as a batch takes, unless the source is silent. Otherwise its stream would
            // always be held.
            long rest = copy.frontier() < generation.end() ? 4 * trips.both().millis() : 0;
            if (!doubts.isEmpty()
                    && context.now() - begunAt >= READ_EVERY_NANOS + TimeUnit.MILLISECONDS.toNanos(rest)) {
                readValues(doubts.first(batch));
            }
        } else if (copy.hasPassed(heldAt)) {
            copy.drain();
            put(generation);
        } else if (context.now() - begunAt > context.timeout().toNanos()) {
            drop("the stream has not come as far as the source said");
        }
        if (!repaired.isEmpty()
                && context.now() - forgottenAt >= TimeUnit.MILLISECONDS.toNanos(4 * trips.allowanceMillis())) {
            forgetRepaired();
        }
    }

    private boolean hasSlot(int atSource) {
        return gate == null || gate.has(atSource);
    }

    private void readValues(List<DatabaseKey> keys) throws RetryLaterException, InterruptedException {
        begunAt = context.now();
        List<DatabaseKey> toRead = new ArrayList<>();
        List<DatabaseKey> needNoRepair = new ArrayList<>();
        for (DatabaseKey key : keys) {
            if (hasSlot(context.selection().sourceSlot(key.bytes()))) {
                toRead.add(key);
            } else {
                needNoRepair.add(key); // the stream of its new shard has brought the whole key
            }
        }
        if (gate != null && !needNoRepair.isEmpty()) {
            BitSet taken = gate.takeover().mine().taken();
            needNoRepair.removeIf(key -> taken.get(context.selection().sourceSlot(key.bytes())));
        }
        Set<DatabaseKey> lacking = sourceLacksFieldsToo(toRead);
        toRead.removeIf(lacking::contains);
        needNoRepair.addAll(lacking);
        needNoRepair.forEach(doubts::repaired);
        store.forget(needNoRepair);
        if (toRead.isEmpty()) {
            return;
        }
        try {
            mapping.read(toRead).forEach(value -> values.put(value.key(), value));
        } catch (RetryLaterException e) {
            LOG.info("A key that is in doubt cannot be read: {}; once more soon", e.getMessage());
            return;
        }
        LongSummaryStatistics offsets =
                values.values().stream().mapToLong(SourceReader.Value::offset).summaryStatistics();
        if (offsets.getMin() < copy.taken()) {
            drop("the source's primary stands at " + offsets.getMin() + ", behind the stream, at " + copy.taken());
        } else {
            heldAt = offsets.getMax();
            copy.until(heldAt);
            copy.touched().add(this);
        }
    }

    /** Such keys need no repair: if the fields in doubt ever existed, the stream says what became of them. */
    private Set<DatabaseKey> sourceLacksFieldsToo(List<DatabaseKey> keys) throws InterruptedException {
        List<DatabaseKey> hashes =
                keys.stream().filter(key -> doubts.fields(key) != null).toList();
        List<Set<ByteBuffer>> fields = hashes.stream()
                .map(key -> Objects.requireNonNull(doubts.fields(key)))
                .toList();
        try {
            List<Boolean> lack = source.lack(mapping.atSource(hashes), fields);
            return IntStream.range(0, hashes.size())
                    .filter(lack::get)
                    .mapToObj(hashes::get)
                    .collect(Collectors.toSet());
        } catch (RetryLaterException e) {
            return Set.of(); // reading the keys fails in the same way
        }
    }

    @Override
    public void key(int database, byte[] key) {
        values.computeIfPresent(DatabaseKey.of(database, key), (same, value) -> isOvertaken(value) ? null : value);
    }

    @Override
    public void everything() {
        values.values().removeIf(this::isOvertaken);
    }

    private boolean isOvertaken(SourceReader.Value value) {
        return value.offset() < copy.taken();
    }

    /** Drops the values that were read, and releases the stream. They are read again when expiry times have no grace. */
    void suspend() {
        if (!values.isEmpty()) {
            drop("the copy is behind");
        }
    }

    private void drop(String why) {
        LOG.info("Keys in doubt are read again: {}", why);
        release();
    }

    private void release() {
        values.clear();
        copy.touched().remove(this);
        copy.until(Long.MAX_VALUE);
    }

    private void put(Generation generation) throws RetryLaterException, InterruptedException {
        List<SourceReader.Value> due = List.copyOf(values.values());
        if (!due.stream().allMatch(value -> generation.historyAt(value.offset()).equals(value.history()))) {
            drop("the source has gone on with another history");
            return;
        }
        put(due);
        for (SourceReader.Value value : due) {
            doubts.repaired(value.key());
            lateWrites.note(value.key(), value.expireAt());
            repaired.add(value.key());
        }
        release();
    }

    /** Until then a later session would repair the keys again, which does no harm. */
    private void forgetRepaired() throws RetryLaterException, InterruptedException {
        repaired.removeIf(doubts::contains);
        recordWriter.write(recordWriter.record().repaired());
        store.forget(repaired);
        repaired.clear();
        forgottenAt = context.now();
    }

    private void put(List<SourceReader.Value> due) throws RetryLaterException, InterruptedException {
        if (!leftoversRemoved) {
            writer.removeLeftovers(this::hasSlot);
            leftoversRemoved = true;
        }
        writer.put(due.stream()
                .map(value -> new ValueWriter.Value(value.key(), value.payload(), value.expireAt()))
                .toList());
    }
}
