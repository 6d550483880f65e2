package dev.lockstep.sync.internal.apply;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandStream;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Resp;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.SlotRouting;
import dev.lockstep.sync.internal.sink.TargetNode;
import dev.lockstep.sync.internal.rdb.Conversion;
import dev.lockstep.sync.internal.rdb.DumpPayload;
import dev.lockstep.sync.internal.rdb.RdbType;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.ErrorReplyException;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.internal.KeySlot;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Writes values that are longer than the target's {@code proto-max-bulk-len} or {@code client-query-buffer-limit}. It expects
 * database 0 to be selected, and leaves it so. Confined to one thread.
 */
public final class LargeValues {
    /* Commands build the value under a temporary key of the same slot, and RENAME puts it in place, so no reader sees a part of it.
     * Each slot of the source needs only one temporary key there, since only one source shard writes it. A hash lists that key while
     * it exists: after a crash the value may be gone at the source, and then nothing else would lead to the leftover. */

    /** The least value that a server accepts for these settings. */
    private static final long LEAST_LIMIT = 1 << 20;

    /** The place of the payload in RESTORE. */
    private static final int PAYLOAD = 3;

    private final SlotRouting route;
    private final Selection selection;
    private final Map<TargetNode, Long> limits = new HashMap<>();
    private final Set<TargetNode> hidingTheirLimit = new HashSet<>();
    private @Nullable WriteAdmission admission;

    public LargeValues(SlotRouting route, Selection selection) {
        this.selection = selection;
        this.route = route;
    }

    void admitBy(WriteAdmission guard) {
        admission = guard;
    }

    /** A temporary key. Its two slots differ if a mapping renames the key. */
    private record Part(int database, int slot, int sourceSlot) {
        String name(OwnKeys own) {
            return own.part(slot) + (slot == sourceSlot ? "" : ":" + sourceSlot);
        }

        @Override
        public String toString() {
            return database + " " + slot + " " + sourceSlot;
        }
    }

    /** Whether a node takes a payload of this length. */
    boolean isOnePayload(TargetNode primary, long length) throws RetryLaterException, InterruptedException {
        return length <= LEAST_LIMIT || length <= limit(primary);
    }

    /** Whether this RESTORE has a payload that the node does not take. False for a shorter command, such as a deletion. */
    boolean isTooLarge(TargetNode primary, CommandWords restore) throws RetryLaterException, InterruptedException {
        return restore.count() > PAYLOAD
                && !isOnePayload(primary, restore.view(PAYLOAD).remaining());
    }

    /** Whether a value is worth a try although it seems too large: no commands can build it, and the node hides its limit. */
    boolean isWorthATry(TargetNode primary, RdbType type) {
        return hidingTheirLimit.contains(primary) && (type == RdbType.STRING || type == RdbType.MODULE_2);
    }

    /** What to add to a server's refusal, if that is of a payload beyond a limit that the server hides. */
    static String advice(String refusal) {
        return refusal.contains("invalid bulk length") ? " (the value is longer than its proto-max-bulk-len)" : "";
    }

    /** Managed services have no CONFIG; they get the default. */
    private long limit(TargetNode primary) throws RetryLaterException, InterruptedException {
        Long limit = limits.get(primary);
        if (limit == null) {
            primary.drain();
            String setting = primary.connection().setting("proto-max-bulk-len");
            limit = setting == null ? CommandStream.MAX_BULK : Long.parseLong(setting);
            String buffer = primary.connection().setting("client-query-buffer-limit");
            limit = buffer == null ? limit : Math.min(limit, Long.parseLong(buffer));
            limits.put(primary, limit);
            if (setting == null) {
                hidingTheirLimit.add(primary);
            }
        }
        return limit;
    }

    /** As {@link #put(int, byte[], Conversion, long)}, from what the source's DUMP returned. */
    void put(DatabaseKey key, byte[] payload, long expireAt, CopyContext context)
            throws RetryLaterException, InterruptedException {
        try {
            put(
                    key.database(),
                    key.bytes(),
                    DumpPayload.conversion(payload, context.targetFormat(), context.losses()),
                    expireAt > 0 ? expireAt : -1);
        } catch (IOException e) {
            throw new UncheckedIOException("A payload in memory could not be read", e);
        }
    }

    /**
     * Sets a key, whatever it was before.
     *
     * @param expireAt milliseconds since 1970; negative if it does not expire
     * @throws OperatorNeededException if no commands can build the value, or the target refuses one
     */
    void put(int database, byte[] key, Conversion value, long expireAt)
            throws IOException, RetryLaterException, InterruptedException {
        Part place = new Part(database, KeySlot.of(key), selection.sourceSlot(key));
        TargetNode primary = route.of(place.slot());
        ServerConnection node = primary.connection();
        byte[] part = ascii(place.name(selection.own()));
        long limit = limit(primary);
        primary.take(1);
        route.of(0).connection().ask("HSET", selection.own().parts(), place.toString(), "");
        node.enter(database);
        try {
            node.ask(CommandWords.of(ascii("UNLINK"), part));
            build(primary, part, value, limit);
            rename(node, part, key, expireAt);
        } catch (OperatorNeededException e) {
            primary.drain();
            node.leave(database);
            remove(place);
            throw SnapshotKeys.named(database, key, e);
        }
        node.leave(database);
        forget(place);
    }

    /** As {@link #put(int, byte[], Conversion, long)}, but sends nothing. */
    void rehearse(int database, byte[] key, Conversion value, Rehearsal instead)
            throws IOException, RetryLaterException, InterruptedException {
        Part place = new Part(database, KeySlot.of(key), selection.sourceSlot(key));
        byte[] part = ascii(place.name(selection.own()));
        int slot = route.isSharded() ? place.slot() : 0;
        instead.keyCommand(0, 0, CommandWords.of("HSET", selection.own().parts(), "field", ""), 0);
        instead.keyCommand(0, 0, CommandWords.of("HDEL", selection.own().parts(), "field"), 0);
        instead.keyCommand(slot, database, CommandWords.of("MULTI"), 0);
        instead.keyCommand(slot, database, CommandWords.of(ascii("UNLINK"), key), 0);
        instead.keyCommand(slot, database, CommandWords.of(ascii("RENAME"), part, key), 0);
        try {
            value.build(
                    part,
                    limit(route.of(slot)),
                    words -> instead.keyCommand(slot, database, CommandWords.of(words.toArray(byte[][]::new)), 0));
        } catch (OperatorNeededException e) {
            throw SnapshotKeys.named(database, key, e);
        }
    }

    private void build(TargetNode primary, byte[] part, Conversion value, long limit)
            throws IOException, RetryLaterException, InterruptedException {
        record Refused(CommandWords command, Reply reply) {}
        AtomicReference<@Nullable Refused> first = new AtomicReference<>();
        value.build(part, limit, words -> {
            if (first.get() != null) {
                return;
            }
            if (admission != null && admission.watches(primary)) {
                admission.admitCommand(primary, CommandWords.of(words.toArray(byte[][]::new)), primary::drain);
            }
            ByteBuf out = primary.link().buffer(256);
            Resp.header(out, '*', words.size());
            words.forEach(word -> Resp.bulk(out, word));
            byte[] name = words.get(0);
            primary.send(out, 1, reply -> {
                if (reply instanceof Reply.Failure) {
                    first.compareAndSet(null, new Refused(CommandWords.of(name), reply));
                }
            });
        });
        primary.drain();
        Refused refused = first.get();
        if (refused != null) {
            primary.connection().accepted(refused.reply(), refused.command());
        }
    }

    private static void rename(ServerConnection node, byte[] part, byte[] key, long expireAt)
            throws RetryLaterException, InterruptedException {
        List<CommandWords> commands = new ArrayList<>();
        commands.add(CommandWords.of(ascii("UNLINK"), key)); // RENAME would free the old value while all clients wait
        commands.add(CommandWords.of(ascii("RENAME"), part, key));
        if (expireAt >= 0) {
            commands.add(CommandWords.of(ascii("PEXPIREAT"), key, ascii(Long.toString(expireAt))));
        }
        try {
            node.askInTransaction(commands.toArray(CommandWords[]::new));
        } catch (ErrorReplyException e) {
            // A hash whose fields have all expired is gone, and so is the key now.
            if (!e.error().endsWith("no such key")) {
                throw e;
            }
        }
    }

    /** Removes what an earlier run has left of values in these slots. */
    public void removeLeftovers(IntPredicate slots) throws RetryLaterException, InterruptedException {
        List<Reply> noted =
                route.of(0).connection().ask("HGETALL", selection.own().parts()).elements();
        for (int i = 0; i < noted.size(); i += 2) {
            String[] place = String.valueOf(noted.get(i).string()).split(" ", -1);
            Part part = new Part(Integer.parseInt(place[0]), Integer.parseInt(place[1]), Integer.parseInt(place[2]));
            if (slots.test(part.sourceSlot())) {
                remove(part);
            }
        }
    }

    private void remove(Part part) throws RetryLaterException, InterruptedException {
        ServerConnection node = route.of(part.slot()).connection();
        node.enter(part.database());
        node.ask("UNLINK", part.name(selection.own()));
        node.leave(part.database());
        forget(part);
    }

    private void forget(Part part) throws RetryLaterException, InterruptedException {
        route.of(0).connection().ask("HDEL", selection.own().parts(), part.toString());
    }
}
