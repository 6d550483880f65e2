package dev.lockstep.sync.internal.keywise;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.keywise.SourcePrimaries.Pending;
import dev.lockstep.sync.internal.keywise.SourcePrimaries.Primary;
import dev.lockstep.sync.internal.keywise.SourcePrimaries.Question;
import dev.lockstep.sync.internal.server.ExpiryTimes;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.internal.ErrorCode;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reads whole values at the primaries that have them, also while their slots move. Confined to one thread. */
final class ValueReader {

    private static final Logger LOG = LoggerFactory.getLogger(ValueReader.class);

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
     * @param summary the answer to the question that went with the read; nil without one
     */
    @SuppressWarnings("ArrayRecordComponent") // nobody compares values
    record Value(
            DatabaseKey key,
            String shard,
            byte @Nullable [] payload,
            long expireAt,
            long toleranceMillis,
            Reply summary) {}

    /**
     * @param asking whether the primary only imports the key's slot
     * @param withoutMulti whether to do without a transaction, which a server refuses when its memory is used up
     * @param summary a question to ask at the end of the transaction
     */
    private record Attempt(
            DatabaseKey key,
            Primary primary,
            boolean asking,
            boolean withoutMulti,
            @Nullable CommandWords summary) {}

    private final SourcePrimaries source;

    /** The names of the commands that would only spare reads, and that the source has refused. */
    private final Set<String> refused = new HashSet<>();

    ValueReader(SourcePrimaries source) {
        this.source = source;
    }

    /** About how many bytes each of these values has: 0 if there is none, -1 if the source does not say. */
    long[] sizes(List<DatabaseKey> keys) throws RetryLaterException, InterruptedException {
        return askOwners(keys, key -> CommandWords.of(ascii("MEMORY"), ascii("USAGE"), key.bytes())).stream()
                .mapToLong(size -> size instanceof Reply.Nil ? 0 : size.number(-1))
                .toArray();
    }

    /** Those of these keys that are streams, as far as the source says. */
    List<DatabaseKey> streams(List<DatabaseKey> keys) throws RetryLaterException, InterruptedException {
        if (refused.contains("TYPE")) {
            return List.of();
        }
        List<Reply> types = askOwners(keys, key -> CommandWords.of(ascii("TYPE"), key.bytes()));
        if (types.stream().anyMatch(ValueReader::isRefusal)) {
            refused.add("TYPE");
        }
        return IntStream.range(0, keys.size())
                .filter(i -> "stream".equals(types.get(i).string()))
                .mapToObj(keys::get)
                .toList();
    }

    private static boolean isRefusal(Reply reply) {
        return reply instanceof Reply.Failure failure
                && !failure.isPassing()
                && !failure.isSlotMove()
                && !failure.is(ErrorCode.OOM);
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

    /** The answer of each key's owner to one command, which may be an error. */
    List<Reply> askOwners(List<DatabaseKey> keys, Function<DatabaseKey, CommandWords> command)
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
     * Begins to read each key together with its expiry time.
     *
     * @param summaries a question for some of the keys, whose answer must be of the same moment as the value
     * @param times receives how long the reads took the source; null if that is of no interest
     * @param unread receives the keys that cannot be read at this moment
     */
    Pending<List<Value>> read(
            List<DatabaseKey> keys,
            Map<DatabaseKey, CommandWords> summaries,
            @Nullable ReadTimes times,
            List<DatabaseKey> unread) {
        List<Attempt> attempts = new ArrayList<>();
        for (DatabaseKey key : keys) {
            Primary owner = source.ownerOf(key);
            if (owner == null) {
                unread.add(key);
            } else {
                CommandWords summary = summaries.get(key);
                attempts.add(new Attempt(
                        key,
                        owner,
                        false,
                        false,
                        summary == null || refused.contains(summary.name()) ? null : summary));
            }
        }
        Pending<List<List<Reply>>> sent = send(attempts, times);
        return () -> values(attempts, sent.await(), times, unread);
    }

    /** Call it if keys stayed unread. No read may be pending: its ASK could be followed to the importer of a later move. */
    void followSlotMoves() throws RetryLaterException, InterruptedException {
        source.readSlots();
    }

    private Pending<List<List<Reply>>> send(List<Attempt> attempts, @Nullable ReadTimes times) {
        List<Question> questions = attempts.stream().map(ValueReader::question).toList();
        return times == null ? source.send(questions) : times.send(source, questions);
    }

    /** The values in these replies, and those of the further attempts that they call for. */
    private List<Value> values(
            List<Attempt> attempts, List<List<Reply>> replies, @Nullable ReadTimes times, List<DatabaseKey> unread)
            throws RetryLaterException, InterruptedException {
        List<Value> values = new ArrayList<>();
        List<Attempt> again = new ArrayList<>();
        for (int i = 0; i < replies.size(); i++) {
            Attempt attempt = attempts.get(i);
            List<Reply> answers = new ArrayList<>(replies.get(i));
            Reply summary = attempt.summary() == null ? Reply.Nil.NIL : takeSummary(answers);
            Reply.Failure failure = firstFailure(answers);
            Value value = failure == null ? value(attempt, answers, summary) : null;
            Attempt next = failure == null ? null : nextAttempt(attempt, answers, failure);
            if (value != null) {
                values.add(value);
            } else if (next != null) {
                again.add(next);
            } else {
                unread.add(attempt.key());
            }
        }
        if (!again.isEmpty()) {
            values.addAll(values(again, send(again, times).await(), times, unread));
        }
        return values;
    }

    /** Takes the last answer out of the reply to EXEC. It is an error if the key has gone or has another type, which harms no read. */
    private static Reply takeSummary(List<Reply> replies) {
        List<Reply> reads = replies.get(replies.size() - 1).elements();
        if (reads.isEmpty()) {
            return Reply.Nil.NIL;
        }
        replies.set(replies.size() - 1, new Reply.Many(reads.subList(0, reads.size() - 1)));
        return reads.get(reads.size() - 1);
    }

    /** The next attempt; null if the key has to wait. */
    private @Nullable Attempt nextAttempt(Attempt attempt, List<Reply> replies, Reply.Failure failure)
            throws RetryLaterException {
        CommandWords summary = attempt.summary();
        if (summary != null && isRefusal(failure) && firstFailure(replies.subList(0, replies.size() - 2)) == null) {
            if (refused.add(summary.name())) {
                LOG.warn(
                        "The source answered {} with: {}. So sync reads all streams again whenever a consumer group is used, and"
                                + " with keyspace events all HyperLogLogs after PFCOUNT. Grant +xinfo +getrange to spare it that",
                        summary.name(),
                        failure.text());
            }
            return new Attempt(attempt.key(), attempt.primary(), attempt.asking(), false, null);
        }
        if (failure.isSlotMove()) {
            Primary importer = failure.is(ErrorCode.ASK) && !attempt.asking() ? source.importerOf(attempt.key()) : null;
            return importer == null
                    ? null
                    : new Attempt(attempt.key(), importer, true, attempt.withoutMulti(), summary);
        }
        if (failure.is(ErrorCode.OOM) && !attempt.withoutMulti()) {
            return new Attempt(attempt.key(), attempt.primary(), attempt.asking(), true, null);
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
            Optional.ofNullable(attempt.summary()).ifPresent(commands::add);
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
    private static @Nullable Value value(Attempt attempt, List<Reply> replies, Reply summary) {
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
                isRelative ? TOLERANCE_MILLIS : 0,
                summary);
    }

    private static long expiry(ExpiryTimes expiries, List<Reply> reads) {
        return expiries.of(reads.get(0), expiries == ExpiryTimes.LEFT ? ExpiryTimes.millis(reads.get(1)) : 0);
    }
}
