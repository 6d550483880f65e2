package dev.lockstep.sync.internal.copy.keywise;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.KeyText;
import dev.lockstep.sync.internal.copy.keywise.SourcePrimaries.Primary;
import dev.lockstep.sync.internal.copy.keywise.SourcePrimaries.Request;
import dev.lockstep.sync.internal.transfer.server.ExpiryQuery;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.topology.Message;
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

/**
 * Reads values with DUMP, together with their expiry times, from the source primaries that own them. Follows ASK redirects during slot
 * migration. Confined to one thread.
 *
 * <p>Each key is normally read in its own transaction: MULTI, PEXPIRETIME, DUMP, an optional summary command, EXEC. A server before Redis
 * 7.0 ({@code ExpiryQuery.RELATIVE}) gets PTTL and TIME instead of PEXPIRETIME. The <em>summary command</em> (XINFO STREAM or GETRANGE)
 * fingerprints a stream or HyperLogLog, so that the caller can later detect changes without another DUMP. A server that is out of memory
 * refuses transactions, and gets the expiry query before and after a plain DUMP instead.
 */
final class ValueReader {

    private static final Logger LOG = LoggerFactory.getLogger(ValueReader.class);

    /** Before Redis 7.0 an expiry time is the sum of TIME and PTTL, so two readings of it may differ. */
    private static final long TOLERANCE_MILLIS = 2;

    private static final long TOLERANCE_WITHOUT_MULTI_MILLIS = 100;

    private static final RespCommand ASKING = RespCommand.of("ASKING");

    /**
     * @param payload the reply to DUMP; null if there is no such key
     * @param expireAtMillis epoch time; -1 if the key does not expire
     * @param toleranceMillis by how much another read of that time may differ
     * @param summary the reply to the summary command; nil without one
     */
    @SuppressWarnings("ArrayRecordComponent") // nobody compares values
    record Value(
            DatabaseKey key,
            String shard,
            byte @Nullable [] payload,
            long expireAtMillis,
            long toleranceMillis,
            Reply summary) {}

    /**
     * One attempt to read a key.
     *
     * @param asking whether to send ASKING, because the primary is importing the key's slot
     * @param withoutMulti whether to avoid a transaction, which a server refuses when it is out of memory
     * @param summary the summary command, sent last in the transaction; null for none
     */
    private record Attempt(
            DatabaseKey key,
            Primary primary,
            boolean asking,
            boolean withoutMulti,
            @Nullable RespCommand summary) {

        Attempt withoutSummary() {
            return new Attempt(key, primary, asking, withoutMulti, /* summary= */ null);
        }

        Attempt redirectedTo(Primary importer) {
            return new Attempt(key, importer, /* asking= */ true, withoutMulti, summary);
        }

        Attempt outsideTransaction() {
            return new Attempt(key, primary, asking, /* withoutMulti= */ true, /* summary= */ null);
        }
    }

    private final SourcePrimaries source;
    /** TYPE and the summary commands only save work, so one that the source has refused is not sent again. */
    private final Set<String> refusedOptionalCommands = new HashSet<>();

    ValueReader(SourcePrimaries source) {
        this.source = source;
    }

    /** Returns the approximate size of each value in bytes: 0 if the key does not exist, -1 if the source does not report the size. */
    long[] readSizes(List<DatabaseKey> keys) throws RetryLaterException, InterruptedException {
        return executeAtOwners(keys, key -> RespCommand.memoryUsage(key.bytes())).stream()
                .mapToLong(size -> size instanceof Reply.Nil ? 0 : size.number(-1))
                .toArray();
    }

    /** Returns the keys that are streams; none if the source refuses TYPE. */
    List<DatabaseKey> findStreams(List<DatabaseKey> keys) throws RetryLaterException, InterruptedException {
        if (refusedOptionalCommands.contains("TYPE")) {
            return List.of();
        }
        List<Reply> types = executeAtOwners(keys, key -> RespCommand.of(ascii("TYPE"), key.bytes()));
        if (types.stream().anyMatch(ValueReader::isRefusal)) {
            refusedOptionalCommands.add("TYPE");
        }
        return IntStream.range(0, keys.size())
                .filter(i -> "stream".equals(types.get(i).string()))
                .mapToObj(keys::get)
                .toList();
    }

    private static boolean isRefusal(Reply reply) {
        return reply instanceof Reply.Failure failure
                && !failure.isTransient()
                && !failure.isSlotMove()
                && !failure.is(ErrorCode.OOM);
    }

    /** Returns the keys for which EXISTS replies with 0 or an error. Only {@link #read} can confirm that a key is missing. */
    List<DatabaseKey> findPossiblyMissing(List<DatabaseKey> keys) throws RetryLaterException, InterruptedException {
        List<Reply> replies = executeAtOwners(keys, key -> RespCommand.of(ascii("EXISTS"), key.bytes()));
        return IntStream.range(0, keys.size())
                .filter(i -> replies.get(i).number(0) == 0)
                .mapToObj(keys::get)
                .toList();
    }

    /** Sends one command for each key to its owner, or to any primary if it has none. Returns the replies, which may be errors. */
    List<Reply> executeAtOwners(List<DatabaseKey> keys, Function<DatabaseKey, RespCommand> command)
            throws RetryLaterException, InterruptedException {
        List<Request> requests = new ArrayList<>();
        for (DatabaseKey key : keys) {
            Primary owner = Objects.requireNonNullElse(
                    source.ownerOf(key), source.primaries().get(0));
            requests.add(new Request(owner, key.database(), List.of(command.apply(key))));
        }
        return source.execute(requests).stream().map(replies -> replies.get(0)).toList();
    }

    /**
     * Reads each key together with its expiry time.
     *
     * @param summaries an extra command for some keys, which must run atomically with the DUMP
     * @param timer measures the time spent by the source; null to skip that
     * @param unread collects the keys that cannot be read right now
     */
    List<Value> read(
            List<DatabaseKey> keys,
            Map<DatabaseKey, RespCommand> summaries,
            @Nullable ReadTimer timer,
            List<DatabaseKey> unread)
            throws RetryLaterException, InterruptedException {
        List<Attempt> attempts = new ArrayList<>();
        for (DatabaseKey key : keys) {
            Primary owner = source.ownerOf(key);
            if (owner == null) {
                unread.add(key);
            } else {
                RespCommand summary = summaries.get(key);
                if (summary != null && refusedOptionalCommands.contains(summary.name())) {
                    summary = null;
                }
                attempts.add(new Attempt(key, owner, /* asking= */ false, /* withoutMulti= */ false, summary));
            }
        }
        return collectValues(attempts, execute(attempts, timer), timer, unread);
    }

    /**
     * Refreshes slot ownership; call it if keys stayed unread. Never call it during a read: an ASK redirect that the read has received
     * could then be followed to the importing node of a later migration.
     */
    void followSlotMoves() throws RetryLaterException, InterruptedException {
        source.refreshSlots();
    }

    private List<List<Reply>> execute(List<Attempt> attempts, @Nullable ReadTimer timer)
            throws RetryLaterException, InterruptedException {
        List<Request> requests = attempts.stream().map(ValueReader::toRequest).toList();
        return timer == null ? source.execute(requests) : timer.execute(source, requests);
    }

    /** Turns each attempt into a value, a further attempt, or an unread key. Runs the further attempts, and returns all values. */
    private List<Value> collectValues(
            List<Attempt> attempts, List<List<Reply>> replies, @Nullable ReadTimer timer, List<DatabaseKey> unread)
            throws RetryLaterException, InterruptedException {
        List<Value> values = new ArrayList<>();
        List<Attempt> retries = new ArrayList<>();
        for (int i = 0; i < replies.size(); i++) {
            Attempt attempt = attempts.get(i);
            List<Reply> attemptReplies = new ArrayList<>(replies.get(i));
            Reply summary = attempt.summary() == null ? Reply.Nil.NIL : takeSummary(attemptReplies);
            Reply.Failure failure = firstFailure(attemptReplies);
            Value value = failure == null ? parseValue(attempt, attemptReplies, summary) : null;
            Attempt next = failure == null ? null : nextAttempt(attempt, attemptReplies, failure);
            if (value != null) {
                values.add(value);
            } else if (next != null) {
                retries.add(next);
            } else {
                unread.add(attempt.key());
            }
        }
        if (!retries.isEmpty()) {
            values.addAll(collectValues(retries, execute(retries, timer), timer, unread));
        }
        return values;
    }

    /**
     * Removes the summary command's reply from the end of the EXEC reply, and returns it. That reply is an error if the key is gone or has
     * another type, and must not be mistaken for a failure of the read.
     */
    private static Reply takeSummary(List<Reply> replies) {
        List<Reply> reads = replies.getLast().elements();
        if (reads.isEmpty()) {
            return Reply.Nil.NIL;
        }
        replies.set(replies.size() - 1, new Reply.Many(reads.subList(0, reads.size() - 1)));
        return reads.getLast();
    }

    /**
     * Returns the retry for a failed read: without the summary command if that was refused, at the importing node after ASK, or without
     * MULTI after OOM. Returns null if the key cannot be read now because its slot is moving.
     */
    private @Nullable Attempt nextAttempt(Attempt attempt, List<Reply> replies, Reply.Failure failure)
            throws RetryLaterException {
        RespCommand summary = attempt.summary();
        // The summary command is to blame if no earlier reply is an error. Only the reply to EXEC follows its own.
        if (summary != null && isRefusal(failure) && firstFailure(replies.subList(0, replies.size() - 2)) == null) {
            if (refusedOptionalCommands.add(summary.name())) {
                LOG.warn(
                        "The source rejected {}: {}. Sync continues, but puts extra load on the source, because it may"
                                + " have to re-read all streams and HyperLogLogs. To avoid this, grant the source user +xinfo +getrange",
                        summary.name(),
                        failure.text());
            }
            return attempt.withoutSummary();
        }
        if (failure.isSlotMove()) {
            Primary importer = failure.is(ErrorCode.ASK) && !attempt.asking() ? source.importerOf(attempt.key()) : null;
            return importer == null ? null : attempt.redirectedTo(importer);
        }
        if (failure.is(ErrorCode.OOM) && !attempt.withoutMulti()) {
            return attempt.outsideTransaction();
        }
        Message problem = Message.of(
                "sync.keywise.read-rejected",
                attempt.primary().address(),
                KeyText.abbreviate(attempt.key().bytes()),
                attempt.key().database(),
                failure.text());
        throw failure.toRetryOrThrow(
                problem,
                ". Key-by-key sync requires this command; run with --dry-run to check commands and permissions");
    }

    private static Request toRequest(Attempt attempt) {
        byte[] name = attempt.key().bytes();
        List<RespCommand> expiry = attempt.primary().connection().expiryQuery().commandsFor(name);
        List<RespCommand> reads = new ArrayList<>(expiry);
        reads.add(RespCommand.dump(name));
        List<RespCommand> commands = new ArrayList<>();
        if (attempt.withoutMulti()) {
            // Without a transaction, the expiry is read before and after DUMP to detect a concurrent change.
            reads.addAll(expiry);
            for (RespCommand read : reads) {
                commands.addAll(attempt.asking() ? List.of(ASKING, read) : List.of(read));
            }
        } else {
            commands.addAll(attempt.asking() ? List.of(ASKING, RespCommand.MULTI) : List.of(RespCommand.MULTI));
            commands.addAll(reads);
            Optional.ofNullable(attempt.summary()).ifPresent(commands::add);
            commands.add(RespCommand.EXEC);
        }
        return new Request(attempt.primary(), attempt.key().database(), commands);
    }

    private static Reply.@Nullable Failure firstFailure(List<Reply> replies) {
        for (Reply reply : replies) {
            Reply.Failure failure = reply instanceof Reply.Failure direct ? direct : firstFailure(reply.elements());
            if (failure != null) {
                return failure;
            }
        }
        return null;
    }

    /** Returns null if the read had no transaction, and the expiry time has changed during it. The key then counts as unread. */
    private static @Nullable Value parseValue(Attempt attempt, List<Reply> replies, Reply summary) {
        List<Reply> reads = attempt.withoutMulti()
                ? replies.stream()
                        .filter(reply -> !(reply instanceof Reply.Status)) // the OK of each ASKING
                        .toList()
                : replies.getLast().elements();
        ExpiryQuery expiries = attempt.primary().connection().expiryQuery();
        boolean isRelative = expiries == ExpiryQuery.RELATIVE;
        // The replies are: expiry (one, or PTTL and TIME), DUMP, and without MULTI the expiry again.
        int dumpIndex = isRelative ? 2 : 1;
        if (reads.size() != (attempt.withoutMulti() ? 2 * dumpIndex + 1 : dumpIndex + 1)) {
            throw new OperatorNeededException("Unexpected number of replies (" + reads.size() + ") from "
                    + attempt.primary().address() + " when reading the " + attempt.key()
                    + "; expected one per command. Check that the source is a Redis or Valkey server");
        }
        long expireAtMillis = expiries.parseEpochMillis(reads);
        byte[] payload = reads.get(dumpIndex).bytes();
        if (attempt.withoutMulti()) {
            long expireAtAfterMillis = expiries.parseEpochMillis(reads.subList(dumpIndex + 1, reads.size()));
            // A time below -1 means that the key did not exist yet when its expiry was first read.
            boolean wasCreatedMeanwhile = payload != null && expireAtMillis < -1;
            long toleranceMillis = isRelative && expireAtMillis >= 0 ? TOLERANCE_WITHOUT_MULTI_MILLIS : 0;
            if (wasCreatedMeanwhile || Math.abs(expireAtAfterMillis - expireAtMillis) > toleranceMillis) {
                return null;
            }
        }
        return new Value(
                attempt.key(),
                attempt.primary().shard(),
                payload,
                Math.max(-1, expireAtMillis),
                isRelative ? TOLERANCE_MILLIS : 0,
                summary);
    }
}
