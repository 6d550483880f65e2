package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.apply.ValueWriter;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.outlet.CopyContext;
import dev.lockstep.sync.internal.spool.Generation;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Copies the keys in doubt one by one, while the stream continues. Confined to one thread. */
final class KeyRepair {
    /* A key is read at the source, together with the offset of that value. The stream is applied up to that offset and held there.
     * The value that was read is then the right one, whatever the target has, and replaces it. Keys that were computed from it
     * meanwhile are in doubt too, and come next.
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
    private final ArrayDeque<SourceReader.Value> values = new ArrayDeque<>();
    private final List<DatabaseKey> repaired = new ArrayList<>();
    private final ValueWriter writer;
    private final MappedKeys mapping;
    private boolean leftoversRemoved;
    private long begunAt;

    /** @param gate null if the source has no slots */
    KeyRepair(CopySession session, KeysInDoubt doubts, ShardRecordWriter recordWriter, @Nullable ShardGate gate) {
        this.doubts = doubts;
        this.recordWriter = recordWriter;
        this.gate = gate;
        this.store = session.doubtStore();
        this.source = session.reader();
        this.context = session.context();
        this.writer = new ValueWriter(session.primaries(), context);
        this.mapping = new MappedKeys(source, context.selection());
        this.begunAt = context.now() - READ_EVERY_NANOS;
    }

    boolean isDone() {
        return doubts.isEmpty() && values.isEmpty();
    }

    /** Takes the next step that is possible now. Call it only while expiry times have no grace. */
    void advance(StreamCopy copy, Generation generation) throws RetryLaterException, InterruptedException {
        if (values.isEmpty()) {
            if (!doubts.isEmpty() && context.now() - begunAt >= READ_EVERY_NANOS) {
                readValues(copy);
            }
        } else if (copy.hasPassed(values.element().offset())) {
            copy.drain();
            put(copy, generation);
        } else if (context.now() - begunAt > context.timeout().toNanos()) {
            drop(copy, "the stream has not come as far as the source said");
        }
    }

    private void readValues(StreamCopy copy) throws RetryLaterException, InterruptedException {
        begunAt = context.now();
        List<DatabaseKey> toRead = new ArrayList<>();
        List<DatabaseKey> needNoRepair = new ArrayList<>();
        for (DatabaseKey key : doubts.first(BATCH_KEYS)) {
            int slot = context.selection().sourceSlot(key.bytes());
            if (gate == null || gate.has(slot)) {
                if (sourceLacksFieldsToo(key)) {
                    needNoRepair.add(key);
                } else {
                    toRead.add(key);
                }
            } else if (!gate.takeover().mine().takes(slot)) {
                needNoRepair.add(key); // the stream of its new shard has brought the whole key
            }
        }
        needNoRepair.forEach(doubts::repaired);
        store.forget(needNoRepair);
        if (toRead.isEmpty()) {
            return;
        }
        try {
            mapping.read(toRead).stream()
                    .sorted(Comparator.comparingLong(SourceReader.Value::offset))
                    .forEach(values::add);
        } catch (RetryLaterException e) {
            LOG.info("A key that is in doubt cannot be read: {}; once more soon", e.getMessage());
            return;
        }
        long first = values.element().offset();
        if (first < copy.taken()) {
            drop(copy, "the source's primary stands at " + first + ", behind the stream, at " + copy.taken());
        } else {
            copy.until(first);
        }
    }

    /** Such a key needs no repair: if the fields in doubt ever existed, the stream says what became of them. */
    private boolean sourceLacksFieldsToo(DatabaseKey key) throws InterruptedException {
        Set<ByteBuffer> fields = doubts.fields(key);
        try {
            return fields != null && source.lacks(mapping.atSource(key), fields);
        } catch (RetryLaterException e) {
            return false; // reading the key fails in the same way
        }
    }

    /** Drops the values that were read, and releases the stream. They are read again when expiry times have no grace. */
    void suspend(StreamCopy copy) {
        if (!values.isEmpty()) {
            drop(copy, "the copy is behind");
        }
    }

    private void drop(StreamCopy copy, String why) {
        LOG.info("Keys in doubt are read again: {}", why);
        values.clear();
        copy.until(Long.MAX_VALUE);
    }

    private void put(StreamCopy copy, Generation generation) throws RetryLaterException, InterruptedException {
        long offset = values.element().offset();
        String history = generation.historyAt(offset);
        if (!history.equals(values.element().history())) {
            drop(copy, "the source has gone on with another history");
            return;
        }
        List<SourceReader.Value> due = new ArrayList<>();
        while (!values.isEmpty() && values.element().offset() == offset) {
            due.add(values.remove());
        }
        put(due);
        for (SourceReader.Value value : due) {
            doubts.repaired(value.key());
            repaired.add(value.key());
        }
        copy.until(values.isEmpty() ? Long.MAX_VALUE : values.element().offset());
        if (values.isEmpty()) {
            repaired.removeIf(doubts::contains);
            recordWriter.write(recordWriter.record().repaired());
            store.forget(repaired);
            repaired.clear();
        }
    }

    private void put(List<SourceReader.Value> due) throws RetryLaterException, InterruptedException {
        if (!leftoversRemoved) {
            writer.removeLeftovers(slot -> gate == null || gate.has(slot));
            leftoversRemoved = true;
        }
        writer.put(due.stream()
                .map(value -> new ValueWriter.Value(value.key(), value.payload(), value.expireAt()))
                .toList());
    }
}
