package dev.lockstep.sync.internal.load;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.KeyHashes;
import dev.lockstep.sync.internal.sink.KeyWalk;
import dev.lockstep.sync.internal.sink.Sweep;
import dev.lockstep.sync.internal.sink.TargetNode;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.rdb.ProvisionalTimes;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ScanPage;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;
import java.util.stream.IntStream;

/** Keeps keys and hash fields from expiring while commands may still need them, and sets their times afterwards. Thread-safe. */
final class Expiries {

    private static final String FIELDS_AT_ONCE = "500";

    /** Whether keys first get provisional times. */
    private final boolean provisional;

    private final LongSupplier wallClock;
    private final OptionalLong asOf;
    private final ProvisionalTimes keys = ProvisionalTimes.ofKeys();
    private final ProvisionalTimes fields = ProvisionalTimes.ofFields();

    private volatile boolean timedFields;
    private final LongAdder expired = new LongAdder();

    /** How much time has passed since {@link #asOf}; 0 without it. */
    private volatile long shiftMillis;

    /**
     * @param hasCommands whether any file has some
     * @param asOf a time in the past, if each key is to have as long to live as it had at that time
     */
    Expiries(boolean hasCommands, OptionalLong asOf, LongSupplier wallClock) {
        this.provisional = hasCommands || asOf.isPresent();
        this.asOf = asOf;
        this.wallClock = wallClock;
    }

    boolean areProvisional() {
        return provisional;
    }

    ProvisionalTimes keys() {
        return keys;
    }

    ProvisionalTimes fields() {
        return fields;
    }

    /** Call this when the check has seen all times. */
    void seal() {
        keys.seal();
        fields.seal();
    }

    /** Call this before each round of a load. */
    void begin() {
        expired.reset();
    }

    /** The time that is written for a key of a snapshot. */
    long inSnapshot(long expireAt) {
        return provisional ? keys.of(expireAt) : finalTime(expireAt);
    }

    boolean hasTimedFields() {
        return timedFields;
    }

    /**
     * The time that replaces a provisional one; negative for any other.
     *
     * @param settled a scan may return a key or a field twice. These got true times that look provisional, which must not be changed again
     */
    private long settledTime(KeyHashes settled, ProvisionalTimes times, int database, byte[] name, long time) {
        if (!times.covers(time) || settled.contains(database, ByteBuffer.wrap(name))) {
            return -1;
        }
        long written = times.trueTime(time, shiftMillis);
        if (times.covers(written)) {
            settled.add(database, ByteBuffer.wrap(name));
        }
        return times == keys ? finalTime(written) : written;
    }

    private long finalTime(long expireAt) {
        if (expireAt <= wallClock.getAsLong()) {
            expired.increment();
        }
        return Math.max(1, expireAt);
    }

    void noteFields(boolean timed) {
        if (timed) {
            timedFields = true;
        }
    }

    /** How many keys had expired when they got their times. */
    long expired() {
        return expired.sum();
    }

    /** Call this once before {@link #settle}, so that all keys are moved by the same time. */
    void beginToSettle() {
        shiftMillis = asOf.isPresent() ? Math.max(0, wallClock.getAsLong() - asOf.getAsLong()) : 0;
    }

    /** Gives the loaded keys of some slots, and their fields, true times in place of provisional ones. */
    void settle(TargetNodes primaries, BitSet slots, Selection selection, KeyHashes emptySet, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        if (timedFields) {
            progress.follow(KeyWalk.of(
                    primaries,
                    slots,
                    selection,
                    (primary, database, page) -> settleFields(emptySet, primary, database, page)));
        }
        progress.follow(new Sweep(primaries, slots, selection)
                .times((database, key, time) -> settledTime(emptySet, keys, database, key, time)));
    }

    /** Looks at every hash, since commands may have renamed or copied those whose fields have provisional times. */
    private void settleFields(KeyHashes settled, TargetNode primary, int database, List<byte[]> page)
            throws RetryLaterException, InterruptedException {
        ServerConnection node = primary.connection();
        List<Reply> types = ask(
                node,
                page.stream().map(key -> CommandWords.of(ascii("TYPE"), key)).toList());
        List<Page> pages = IntStream.range(0, page.size())
                .filter(i -> "hash".equals(types.get(i).string()))
                .mapToObj(i -> new Page(page.get(i), ScanPage.START))
                .toList();
        while (!pages.isEmpty()) {
            pages = settlePages(settled, node, database, pages);
        }
    }

    @SuppressWarnings("ArrayRecordComponent") // never compared
    private record Page(byte[] key, String cursor) {}

    /** Returns the pages that follow. */
    private List<Page> settlePages(KeyHashes settled, ServerConnection node, int database, List<Page> pages)
            throws RetryLaterException, InterruptedException {
        List<Reply> scanned = ask(
                node,
                pages.stream()
                        .map(page -> CommandWords.of("HSCAN", "", page.cursor, "COUNT", FIELDS_AT_ONCE, "NOVALUES")
                                .with(1, page.key))
                        .toList());
        List<Page> next = new ArrayList<>();
        List<CommandWords> questions = new ArrayList<>();
        for (int i = 0; i < pages.size(); i++) {
            ScanPage page = ScanPage.of(scanned.get(i), node.node());
            if (!page.isLast()) {
                next.add(new Page(pages.get(i).key, page.cursor()));
            }
            List<byte[]> names = page.keys();
            List<byte[]> words = new ArrayList<>(
                    List.of(ascii("HPEXPIRETIME"), pages.get(i).key, ascii("FIELDS"), ascii("" + names.size())));
            words.addAll(names);
            if (!names.isEmpty()) {
                questions.add(CommandWords.of(words.toArray(byte[][]::new)));
            }
        }
        List<Reply> answers = ask(node, questions);
        List<CommandWords> changes = new ArrayList<>();
        for (int i = 0; i < questions.size(); i++) {
            List<Reply> times = answers.get(i).elements();
            for (int field = 0; field < times.size(); field++) {
                byte[] key = questions.get(i).bytes(1);
                byte[] name = questions.get(i).bytes(4 + field);
                byte[] both = ByteBuffer.allocate(Integer.BYTES + key.length + name.length)
                        .putInt(key.length)
                        .put(key)
                        .put(name)
                        .array();
                // Keys have the databases from 0 up, so no field is taken for a key.
                long time = settledTime(
                        settled, fields, -1 - database, both, times.get(field).number(-1));
                if (time >= 0) {
                    changes.add(CommandWords.of(
                            ascii("HPEXPIREAT"), key, ascii(Long.toString(time)), ascii("FIELDS"), ascii("1"), name));
                }
            }
        }
        ask(node, changes);
        return next;
    }

    private static List<Reply> ask(ServerConnection node, List<CommandWords> commands)
            throws RetryLaterException, InterruptedException {
        return node.askIn(0, commands, error -> false);
    }
}
