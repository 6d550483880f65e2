package dev.lockstep.sync.internal.load;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.HashKey;
import dev.lockstep.sync.internal.key.KeyHashes;
import dev.lockstep.sync.internal.key.SlotSets;
import dev.lockstep.sync.internal.outlet.KeyWalk;
import dev.lockstep.sync.internal.outlet.Sweep;
import dev.lockstep.sync.internal.outlet.TargetNode;
import dev.lockstep.sync.internal.outlet.TargetNodes;
import dev.lockstep.sync.internal.rdb.ProvisionalTimes;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;
import java.util.stream.IntStream;

/** Keeps keys and hash fields from expiring while commands may still need them, and sets their times afterwards. */
final class Expiries {

    private static final String FIELDS_AT_ONCE = "500";

    private final boolean graced;
    private final LongSupplier wallClock;
    private final OptionalLong then;
    private final ProvisionalTimes keys = ProvisionalTimes.ofKeys();
    private final ProvisionalTimes fields = ProvisionalTimes.ofFields();

    /** A scan may return a key or a field twice. These got true times that look provisional, which must not be changed again. */
    private KeyHashes settled = new KeyHashes(new HashKey(0, 0));

    private boolean timedFields;
    private long expired;
    private long later;

    /**
     * @param hasCommands whether any file has some
     * @param then a time in the past, if each key is to have as long to live as it had at that time
     */
    Expiries(boolean hasCommands, OptionalLong then, LongSupplier wallClock) {
        this.graced = hasCommands || then.isPresent();
        this.then = then;
        this.wallClock = wallClock;
    }

    boolean areGraced() {
        return graced;
    }

    ProvisionalTimes keys() {
        return keys;
    }

    ProvisionalTimes fields() {
        return fields;
    }

    /** Says that the check has seen all times. */
    void seal() {
        keys.seal();
        fields.seal();
    }

    /** An attempt to load begins. */
    void begin(KeyHashes none) {
        settled = none;
        expired = 0;
    }

    /** The time that is written for a key of a snapshot. */
    long inSnapshot(long expireAt) {
        return graced ? keys.of(expireAt) : finalTime(expireAt);
    }

    boolean hasTimedFields() {
        return timedFields;
    }

    /** The time that replaces a provisional one; negative for any other. */
    private long settledTime(ProvisionalTimes times, int database, byte[] name, long time) {
        if (!times.covers(time) || settled.contains(database, ByteBuffer.wrap(name))) {
            return -1;
        }
        long written = times.trueTime(time, later);
        if (times.covers(written)) {
            settled.add(database, ByteBuffer.wrap(name));
        }
        return times == keys ? finalTime(written) : written;
    }

    private long finalTime(long expireAt) {
        expired += expireAt <= wallClock.getAsLong() ? 1 : 0;
        return Math.max(1, expireAt);
    }

    void noteFields(boolean timed) {
        timedFields |= timed;
    }

    /** How many keys had expired when they got their times. */
    long expired() {
        return expired;
    }

    /** Removes the grace from all loaded keys and fields. */
    void settle(TargetNodes primaries, Selection selection, ProgressSink pulse)
            throws RetryLaterException, InterruptedException {
        if (!graced) {
            return;
        }
        later = then.isPresent() ? Math.max(0, wallClock.getAsLong() - then.getAsLong()) : 0;
        if (timedFields) {
            KeyWalk.Scope all = new KeyWalk.Scope(SlotSets.all(), selection, -1);
            walk(new KeyWalk(primaries, all, KeyWalk.Wanted.ALL, this::settleFields), pulse);
        }
        walk(
                new Sweep(primaries, SlotSets.all(), selection)
                        .times((database, key, time) -> settledTime(keys, database, key, time)),
                pulse);
    }

    private static void walk(KeyWalk walk, ProgressSink pulse) throws RetryLaterException, InterruptedException {
        while (walk.page()) {
            pulse.advance(0);
        }
    }

    /** Looks at every hash, since commands may have renamed or copied those that got a grace. */
    private void settleFields(ServerConnection node, TargetNode primary, int database, List<byte[]> page)
            throws RetryLaterException, InterruptedException {
        List<Reply> types = ask(
                node,
                page.stream().map(key -> CommandWords.of(ascii("TYPE"), key)).toList());
        List<Page> pages = IntStream.range(0, page.size())
                .filter(i -> "hash".equals(types.get(i).string()))
                .mapToObj(i -> new Page(page.get(i), "0"))
                .toList();
        while (!pages.isEmpty()) {
            pages = settlePages(node, database, pages);
        }
    }

    @SuppressWarnings("ArrayRecordComponent") // never compared
    private record Page(byte[] key, String cursor) {}

    /** Returns the pages that follow. */
    private List<Page> settlePages(ServerConnection node, int database, List<Page> pages)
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
            List<Reply> page = scanned.get(i).elements();
            String cursor = String.valueOf(page.get(0).string());
            if (!cursor.equals("0")) {
                next.add(new Page(pages.get(i).key, cursor));
            }
            List<Reply> names = page.get(1).elements();
            List<byte[]> words = new ArrayList<>(
                    List.of(ascii("HPEXPIRETIME"), pages.get(i).key, ascii("FIELDS"), ascii("" + names.size())));
            names.forEach(field -> words.add(Objects.requireNonNull(field.bytes())));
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
                        fields, -1 - database, both, times.get(field).number(-1));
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
        List<CompletableFuture<Reply>> sent = commands.stream().map(node::send).toList();
        List<Reply> replies = new ArrayList<>();
        for (int i = 0; i < sent.size(); i++) {
            replies.add(node.await(sent.get(i), commands.get(i)));
        }
        return replies;
    }
}
