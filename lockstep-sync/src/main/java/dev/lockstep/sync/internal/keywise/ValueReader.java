package dev.lockstep.sync.internal.keywise;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.keywise.SourcePrimaries.Primary;
import dev.lockstep.sync.internal.keywise.SourcePrimaries.Question;
import dev.lockstep.sync.internal.server.ExpiryTimes;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.internal.ErrorCode;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Reads whole values at the primaries that have them, also while their slots move. Confined to one thread. */
final class ValueReader {

    /** The size that is assumed of a key if the source does not report it. */
    private static final long UNKNOWN_BYTES = 128 << 10;

    /** Before Redis 7.0 an expiry time is the sum of TIME and PTTL, so two readings of it may differ. */
    private static final long TOLERANCE_MILLIS = 2;

    private static final long TOLERANCE_WITHOUT_MULTI_MILLIS = 100;

    private static final CommandWords MULTI = CommandWords.of("MULTI");
    private static final CommandWords EXEC = CommandWords.of("EXEC");
    private static final CommandWords TIME = CommandWords.of("TIME");
    private static final CommandWords ASKING = CommandWords.of("ASKING");

    /**
     * @param payload as DUMP gives it; null if there is no such key
     * @param expireAt milliseconds since 1970; -1 if it does not expire
     * @param toleranceMillis by how much another reading of that time may differ
     */
    @SuppressWarnings("ArrayRecordComponent") // nobody compares values
    record Value(DatabaseKey key, String shard, byte @Nullable [] payload, long expireAt, long toleranceMillis) {}

    /**
     * @param asking whether the primary only imports the key's slot
     * @param withoutMulti whether to do without a transaction, which a server refuses when its memory is used up
     */
    private record Attempt(DatabaseKey key, Primary primary, boolean asking, boolean withoutMulti) {}

    private final SourcePrimaries source;

    ValueReader(SourcePrimaries source) {
        this.source = source;
    }

    /** About how many bytes each of these values has. */
    long[] sizes(List<DatabaseKey> keys) throws RetryLaterException, InterruptedException {
        return askOwners(keys, key -> CommandWords.of(ascii("MEMORY"), ascii("USAGE"), key.bytes())).stream()
                .mapToLong(size -> size instanceof Reply.Nil ? 0 : size.number(UNKNOWN_BYTES))
                .toArray();
    }

    /** Those of these keys that their owners lack, or give no answer about. Only {@link #read} is certain. */
    List<DatabaseKey> possiblyMissing(List<DatabaseKey> keys) throws RetryLaterException, InterruptedException {
        List<Reply> replies = askOwners(keys, key -> CommandWords.of(ascii("EXISTS"), key.bytes()));
        return IntStream.range(0, keys.size())
                .filter(i -> replies.get(i).number(0) == 0)
                .mapToObj(keys::get)
                .toList();
    }

    /** How many of these keys the source certainly lacks. */
    long countMissing(List<DatabaseKey> keys) throws RetryLaterException, InterruptedException {
        long missing = 0;
        for (Reply reply : askOwners(keys, key -> CommandWords.of(ascii("EXISTS"), key.bytes()))) {
            if (reply instanceof Reply.Failure failure && !failure.code().isRedirect()) {
                throw refusal("The source answered EXISTS with: ", failure);
            }
            missing += reply.number(1) == 0 ? 1 : 0;
        }
        return missing;
    }

    private List<Reply> askOwners(List<DatabaseKey> keys, Function<DatabaseKey, CommandWords> command)
            throws RetryLaterException, InterruptedException {
        List<Question> questions = new ArrayList<>();
        for (DatabaseKey key : keys) {
            Primary owner =
                    Objects.requireNonNullElse(source.ownerOf(key), source.all().get(0));
            questions.add(new Question(owner, key.database(), List.of(command.apply(key))));
        }
        return source.ask(questions).stream().map(replies -> replies.get(0)).toList();
    }

    /**
     * Reads each key together with its expiry time.
     *
     * @param unread receives the keys that cannot be read at this moment
     */
    List<Value> read(List<DatabaseKey> keys, List<DatabaseKey> unread)
            throws RetryLaterException, InterruptedException {
        List<Value> values = new ArrayList<>();
        List<Attempt> attempts = new ArrayList<>();
        boolean moving = false;
        for (DatabaseKey key : keys) {
            Primary owner = source.ownerOf(key);
            if (owner == null) {
                unread.add(key);
                moving = true;
            } else {
                attempts.add(new Attempt(key, owner, false, false));
            }
        }
        while (!attempts.isEmpty()) {
            List<List<Reply>> replies =
                    source.ask(attempts.stream().map(ValueReader::question).toList());
            List<Attempt> again = new ArrayList<>();
            for (int i = 0; i < replies.size(); i++) {
                Attempt attempt = attempts.get(i);
                Reply.Failure failure = firstFailure(replies.get(i));
                Value value = failure == null ? value(attempt, replies.get(i)) : null;
                Attempt next = failure == null ? null : nextAttempt(attempt, failure);
                if (value != null) {
                    values.add(value);
                } else if (next != null) {
                    again.add(next);
                } else {
                    unread.add(attempt.key());
                    moving = true;
                }
            }
            attempts = again;
        }
        if (moving) {
            source.readSlots();
        }
        return values;
    }

    /** The next attempt; null if the key has to wait. */
    private @Nullable Attempt nextAttempt(Attempt attempt, Reply.Failure failure) throws RetryLaterException {
        if (failure.isSlotMove()) {
            Primary importer = failure.is(ErrorCode.ASK) && !attempt.asking() ? source.importerOf(attempt.key()) : null;
            return importer == null ? null : new Attempt(attempt.key(), importer, true, attempt.withoutMulti());
        }
        if (failure.is(ErrorCode.OOM) && !attempt.withoutMulti()) {
            return new Attempt(attempt.key(), attempt.primary(), attempt.asking(), true);
        }
        throw refusal(attempt.primary().address() + " answered a read of the " + attempt.key() + " with: ", failure);
    }

    private static RetryLaterException refusal(String what, Reply.Failure failure) {
        return failure.retryOrStop(
                what + failure.text(),
                ". A source without PSYNC is copied key by key, which needs that; --dry-run lists the missing rights");
    }

    private static Question question(Attempt attempt) {
        ExpiryTimes expiries = attempt.primary().connection().expiries();
        byte[] name = attempt.key().bytes();
        List<CommandWords> expiry =
                expiries == ExpiryTimes.LEFT ? List.of(expiries.about(name), TIME) : List.of(expiries.about(name));
        List<CommandWords> reads = new ArrayList<>(expiry);
        reads.add(CommandWords.of(ascii("DUMP"), name));
        List<CommandWords> commands = new ArrayList<>();
        if (attempt.withoutMulti()) {
            reads.addAll(expiry);
            for (CommandWords read : reads) {
                commands.addAll(attempt.asking() ? List.of(ASKING, read) : List.of(read));
            }
        } else {
            commands.addAll(attempt.asking() ? List.of(ASKING, MULTI) : List.of(MULTI));
            commands.addAll(reads);
            commands.add(EXEC);
        }
        return new Question(attempt.primary(), attempt.key().database(), commands);
    }

    private static Reply.@Nullable Failure firstFailure(List<Reply> replies) {
        for (Reply reply : replies) {
            Reply.Failure failure = reply instanceof Reply.Failure own ? own : firstFailure(reply.elements());
            if (failure != null) {
                return failure;
            }
        }
        return null;
    }

    /** Null if the expiry time changed around a read without a transaction. */
    private static @Nullable Value value(Attempt attempt, List<Reply> replies) {
        List<Reply> reads = attempt.withoutMulti()
                ? replies.stream()
                        .filter(reply -> !(reply instanceof Reply.Status))
                        .toList()
                : replies.get(replies.size() - 1).elements();
        ExpiryTimes expiries = attempt.primary().connection().expiries();
        boolean isRelative = expiries == ExpiryTimes.LEFT;
        int dump = isRelative ? 2 : 1;
        if (reads.size() != (attempt.withoutMulti() ? 2 * dump + 1 : dump + 1)) {
            throw new OperatorNeededException(attempt.primary().address() + " gave " + reads.size()
                    + " answers to a read of the " + attempt.key() + ", which is not one for each command."
                    + " Is it a Redis or Valkey server?");
        }
        long expireAt = expiry(expiries, reads);
        byte[] payload = reads.get(dump).bytes();
        if (attempt.withoutMulti()) {
            long afterwards = expiry(expiries, reads.subList(dump + 1, reads.size()));
            if (Math.abs(afterwards - expireAt) > (isRelative && expireAt >= 0 ? TOLERANCE_WITHOUT_MULTI_MILLIS : 0)
                    || (payload != null && expireAt < -1)) {
                return null;
            }
        }
        return new Value(
                attempt.key(),
                attempt.primary().shard(),
                payload,
                Math.max(-1, expireAt),
                isRelative ? TOLERANCE_MILLIS : 0);
    }

    private static long expiry(ExpiryTimes expiries, List<Reply> reads) {
        return expiries.of(reads.get(0), expiries == ExpiryTimes.LEFT ? ExpiryTimes.millis(reads.get(1)) : 0);
    }
}
