package dev.lockstep.sync.internal.outlet;

import dev.lockstep.sync.internal.command.Words;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.server.Replies;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.trouble.Divergence;
import dev.lockstep.sync.internal.trouble.Setback;
import dev.lockstep.topology.internal.KeySlot;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Signs all over a target which vanish when it loses what it was given of a source shard. Confined to one thread. */
public final class Canaries {
    /* Who empties a target, and a server that comes back without its data, takes the signs along with everything else. The
     * checkpoints do not show that: a slot without one is one for which there was nothing to do, and the next transaction
     * writes it anew. So each sign is written once. They lie in every 64th slot, so that each node has some, unless it
     * owns hardly anything.
     *
     * A server that comes back with older data than it had, from an RDB or an AOF that lacks the latest writes, has the signs.
     * What the target remembers of the source shard lies elsewhere, and speaks of what that server has lost as well. So it
     * is written beside each sign too, and there it goes back with the data. The earliest of all these is where the copy has
     * to go on: what other servers hold beyond that, their checkpoints say. */

    static final int EVERY = 64;
    private static final String LOST = "the target was emptied, or a server of it has come back without its data";
    private static final long LOOK_EVERY = TimeUnit.SECONDS.toNanos(1);

    private final Outlets outlets;
    private final ShardRecord record;
    private final String field;
    private final String value;
    private final List<CompletableFuture<Reply>> asked = new ArrayList<>();
    private long askedAt;

    public Canaries(Outlets outlets, ShardRecord record) {
        this.outlets = outlets;
        this.record = record;
        this.field = TargetStore.field(record.lane()) + ":sign";
        this.value = Long.toString(record.copyId());
    }

    /** Puts them there. */
    public void write() throws Setback, InterruptedException {
        await(send("HSET", field, value));
    }

    /** Writes beside them what is remembered from now on. */
    void remember(ShardRecord latest) throws Setback, InterruptedException {
        await(send("HSET", beside(), latest.toString()));
    }

    private String beside() {
        return field + ":record";
    }

    /**
     * Looks whether all are there.
     *
     * @return from where on the copy has to go on
     * @throws Divergence if one is missing, or a server has come back with data that are too old
     */
    public ShardRecord check() throws Setback, InterruptedException {
        List<CompletableFuture<Reply>> replies = send("HGET", field);
        List<CompletableFuture<Reply>> besides = send("HGET", beside());
        await(replies);
        judge(replies);
        ShardRecord earliest = record;
        for (Reply told : await(besides)) {
            String text = Replies.text(told);
            if (text == null) {
                throw new Divergence(LOST);
            }
            earliest = ShardRecord.parse(record.lane(), text).until(earliest);
        }
        return earliest;
    }

    /**
     * Looks now and then whether they are there, without waiting.
     *
     * @throws Divergence if one was missing
     */
    void turn(long now) {
        if (asked.isEmpty() && now - askedAt >= LOOK_EVERY) {
            askedAt = now;
            asked.addAll(send("HGET", field));
        } else if (!asked.isEmpty() && asked.stream().allMatch(CompletableFuture::isDone)) {
            judge(asked);
            asked.clear();
        }
    }

    private List<CompletableFuture<Reply>> send(String command, String... arguments) {
        List<CompletableFuture<Reply>> replies = new ArrayList<>();
        for (int slot = 0; slot < (outlets.isSharded() ? KeySlot.COUNT : 1); slot += EVERY) {
            List<String> words = new ArrayList<>(List.of(command, OwnKeys.checkpoints(slot)));
            words.addAll(List.of(arguments));
            replies.add(outlets.of(slot).replies().send(Words.of(words.toArray(String[]::new))));
        }
        return replies;
    }

    private List<Reply> await(List<CompletableFuture<Reply>> replies) throws Setback, InterruptedException {
        Replies any = outlets.records().replies();
        List<Reply> told = new ArrayList<>();
        for (CompletableFuture<Reply> reply : replies) {
            told.add(any.await(reply, Words.of("HGET")));
        }
        return told;
    }

    /** An error says nothing of what is there. */
    private void judge(List<CompletableFuture<Reply>> replies) {
        for (CompletableFuture<Reply> reply : replies) {
            if (reply.isCompletedExceptionally() || reply.join() instanceof Reply.Failure) {
                continue;
            }
            byte[] seen = Replies.bytes(reply.join());
            if (seen == null || !value.equals(new String(seen, StandardCharsets.US_ASCII))) {
                throw new Divergence(LOST);
            }
        }
    }
}
