package dev.lockstep.watch.internal.alarm;

import dev.lockstep.doctor.Severity;
import dev.lockstep.topology.Message;
import dev.lockstep.watch.internal.io.Json;
import dev.lockstep.watch.internal.model.AlarmView;
import dev.lockstep.watch.internal.model.AlarmView.Delivery;
import dev.lockstep.watch.internal.model.Issue;
import dev.lockstep.watch.internal.model.Texts;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The alarm queue of one receiver (a webhook or command). It decides which message is next, with batching, backoff and retries, but does no
 * I/O.
 *
 * <p>An alarm is <em>firing</em> when a finding appears, and <em>resolved</em> when it ends; both have the same {@code dedupKey()}. An
 * <em>event</em> alarm, such as a failover, is never resolved.
 *
 * <p>Alarms go out in order. If the receiver keeps rejecting an alarm but accepts the next, the rejected alarm is <em>parked</em>: it no
 * longer blocks the queue, and is retried rarely. Shell commands are <em>at-most-once</em> receivers, and are never retried. Firing alarms
 * are repeated to Alertmanager, where they would otherwise expire.
 */
public final class Outbox {

    static final int MAX_QUEUED = 2_000;
    static final long MAX_AGE_MILLIS = 24 * 3_600_000L;
    static final long REPEAT_INTERVAL_MILLIS = 30_000;

    /** After this many rejections of an alarm, the next alarm is tried. If the receiver accepts that, the rejected alarm is parked. */
    private static final int FAILURE_THRESHOLD = 5;

    private static final long MAX_BACKOFF_MILLIS = 30_000;
    private static final long PARKED_RETRY_MILLIS = 300_000;
    private static final Logger LOG = LoggerFactory.getLogger(Outbox.class);

    /** A waiting alarm, as it is saved. */
    public record Waiting(
            Alarm alarm,
            int attempts,
            @Nullable String problem,
            @Nullable Message problemMessage) {
        public Waiting {
            Json.requireFields(alarm);
        }
    }

    /**
     * The persisted state.
     *
     * @param raised the findings by monitored name, as of the last alarm that was queued
     * @param open the firing alarms that the receiver has accepted
     */
    public record Saved(Map<String, List<Issue>> raised, List<Alarm> open, List<Waiting> waiting) {
        static final Saved EMPTY = new Saved(Map.of(), List.of(), List.of());

        public Saved {
            raised = Map.copyOf(raised);
            open = List.copyOf(open);
            waiting = List.copyOf(waiting);
        }
    }

    static final class QueuedAlarm {
        private final Alarm alarm;
        private int attempts;
        /** The attempts that the receiver rejected, as opposed to those for which it was unreachable or overloaded. */
        private int refusals;

        private long lastAttemptMillis;
        private @Nullable Message problem;
        private boolean countedAsFailed;

        /** Whether the receiver rejects this alarm although it accepts others. */
        private boolean parked;

        private QueuedAlarm(Alarm alarm) {
            this.alarm = alarm;
        }
    }

    /**
     * One request to the receiver.
     *
     * @param entries the queue entries that it delivers; empty if it only repeats firing alarms
     * @param bypassed the rejected entry that it skips
     */
    record Batch(
            List<Alarm> alarms,
            List<QueuedAlarm> entries,
            @Nullable QueuedAlarm bypassed) {}

    final String name;
    final AlarmReceiver receiver;

    private final Consumer<Delivery> deliveryLog;
    private final Map<String, List<Issue>> findingsByName;
    /** The firing alarms that were delivered and are not yet resolved. */
    private final Map<List<String>, Alarm> firingByKey = new LinkedHashMap<>();

    private final List<QueuedAlarm> queue = new ArrayList<>();

    private @Nullable Batch inFlight;
    /** The repeatedly rejected entry that the next message should skip; null if there is none. */
    private @Nullable QueuedAlarm toBypass;

    /** The receiver's last error; null after a successful delivery. */
    private @Nullable Message problem;

    private int consecutiveFailures;
    private long lastCallMillis;
    private long delayMillis;
    private long lastRepeatMillis;
    private long failedCount;

    /** @param deliveryLog receives each delivery that has succeeded or was given up */
    Outbox(String name, AlarmReceiver receiver, Saved saved, Consumer<Delivery> deliveryLog) {
        this.name = name;
        this.receiver = receiver;
        this.deliveryLog = deliveryLog;
        findingsByName = new HashMap<>(saved.raised);
        saved.open.forEach(alarm -> firingByKey.put(alarm.dedupKey(), alarm));
        for (Waiting each : saved.waiting) {
            QueuedAlarm entry = new QueuedAlarm(each.alarm);
            entry.attempts = each.attempts;
            entry.problem = each.problem == null ? null : Texts.orEnglish(each.problemMessage, each.problem);
            queue.add(entry);
        }
    }

    Saved saved() {
        return new Saved(
                findingsByName,
                List.copyOf(firingByKey.values()),
                queue.stream()
                        .filter(each -> !(receiver.isAtMostOnce() && isInFlight(each)))
                        .map(each -> new Waiting(
                                each.alarm, each.attempts, Objects.toString(each.problem, null), each.problem))
                        .toList());
    }

    private List<Issue> findingsOf(String monitoredName) {
        return findingsByName.getOrDefault(monitoredName, List.of());
    }

    /** Records these findings as known to the receiver, without queueing alarms. */
    void markAlreadySent(String monitoredName, List<Issue> issues, long nowMillis) {
        findingsByName.put(monitoredName, issues);
        Alarm.forChanges(monitoredName, List.of(), issues, List.of(), Severity.NOTE, nowMillis)
                .forEach(alarm -> firingByKey.put(alarm.dedupKey(), alarm));
    }

    /**
     * Queues an alarm for each finding that has appeared or ended, and returns whether there was any.
     *
     * @param accepted the active findings that the user has silenced
     */
    boolean updateFindings(String monitoredName, List<Issue> issues, List<Issue> accepted, long nowMillis) {
        List<Alarm> alarms =
                Alarm.forChanges(monitoredName, findingsOf(monitoredName), issues, accepted, Severity.NOTE, nowMillis);
        findingsByName.put(monitoredName, Alarm.nextBaseline(findingsOf(monitoredName), issues));
        alarms.forEach(this::add);
        return !alarms.isEmpty();
    }

    /** Resolves the alarms of everything that is no longer monitored. */
    void retainNames(Collection<String> names, long nowMillis) {
        for (String gone : List.copyOf(findingsByName.keySet())) {
            if (!names.contains(gone)) {
                findingsOf(gone).forEach(issue -> add(Alarm.unwatched(gone, issue, nowMillis)));
                findingsByName.remove(gone);
            }
        }
    }

    void add(Alarm alarm) {
        queue.add(new QueuedAlarm(alarm));
        if (receiver.format() == AlarmFormat.ALERTMANAGER
                && alarm.hasStatus(Alarm.RESOLVED)
                && alarm.finding().level() == Severity.ERROR
                && countQueuedWithKeyOf(alarm) > 1) {
            // Alertmanager sends no notification for an alert that is resolved as it arrives, so add an event.
            queue.add(new QueuedAlarm(new Alarm(
                    1, alarm.at(), Alarm.EVENT, alarm.name(), alarm.summary(), alarm.label(), alarm.finding())));
        }
        if (queue.size() > MAX_QUEUED) {
            droppable()
                    .sorted(Comparator.comparing(each -> each.alarm.finding().level()))
                    .limit(MAX_QUEUED / 10)
                    .forEach(each -> giveUp(each, Message.of("watch.delivery.queue-full", MAX_QUEUED)));
        }
    }

    /**
     * The entries that may be dropped: events, alarms superseded by a later one for the same finding, and resolutions that are parked or
     * whose firing alarm was never delivered.
     */
    private Stream<QueuedAlarm> droppable() {
        Map<List<String>, QueuedAlarm> last = new HashMap<>();
        queue.forEach(each -> last.put(each.alarm.dedupKey(), each));
        return List.copyOf(queue).stream()
                .filter(each -> !isInFlight(each))
                .filter(each -> each.alarm.hasStatus(Alarm.EVENT)
                        || !each.equals(last.get(each.alarm.dedupKey()))
                        || (each.alarm.hasStatus(Alarm.RESOLVED)
                                && (each.parked || !firingByKey.containsKey(each.alarm.dedupKey()))));
    }

    private long countQueuedWithKeyOf(Alarm alarm) {
        return queue.stream()
                .filter(each -> each.alarm.dedupKey().equals(alarm.dedupKey()))
                .count();
    }

    private boolean isInFlight(QueuedAlarm entry) {
        return inFlight != null && inFlight.entries.contains(entry);
    }

    /** The message that is due, or null. Report its outcome before calling this again. */
    @Nullable
    Batch next(long nowMillis) {
        QueuedAlarm refused = toBypass;
        toBypass = null;
        // Bypass without delay. After a pause the receiver might have recovered, and would get the alarms out of
        // order.
        inFlight = refused == null ? null : messageBypassing(refused);
        if (inFlight == null && Math.abs(nowMillis - lastCallMillis) >= delayMillis) {
            dropObsolete(nowMillis);
            inFlight = nextInOrder(nowMillis);
        }
        return inFlight;
    }

    private void dropObsolete(long nowMillis) {
        droppable()
                .filter(each -> nowMillis - each.alarm.at().toEpochMilli() >= MAX_AGE_MILLIS)
                .forEach(each -> giveUp(each, Message.of("watch.delivery.expired")));
        // A parked alarm must not arrive after a later one about the same finding.
        droppable()
                .filter(each -> each.parked && countQueuedWithKeyOf(each.alarm) > 1)
                .forEach(each -> giveUp(each, Message.of("watch.delivery.superseded")));
        // Drop resolutions whose firing alarm was neither delivered nor is queued before them.
        Set<List<String>> known = new HashSet<>(firingByKey.keySet());
        List<QueuedAlarm> orphanResolutions = new ArrayList<>();
        for (QueuedAlarm each : queue) {
            if (!each.alarm.hasStatus(Alarm.RESOLVED)) {
                known.add(each.alarm.dedupKey());
            } else if (!known.remove(each.alarm.dedupKey())) {
                orphanResolutions.add(each);
            }
        }
        queue.removeAll(orphanResolutions);
    }

    /** A message with one other alarm, to test whether the receiver rejects only {@code refused}; null if no other alarm may be sent. */
    private @Nullable Batch messageBypassing(QueuedAlarm refused) {
        return firstOfEachKey().stream()
                .filter(each -> !each.parked && !each.equals(refused))
                .filter(each -> !each.alarm.hasStatus(Alarm.RESOLVED) || firingByKey.containsKey(each.alarm.dedupKey()))
                .min(Comparator.comparingInt(each -> each.refusals))
                .map(each -> message(List.of(each), refused))
                .orElse(null);
    }

    private Collection<QueuedAlarm> firstOfEachKey() {
        Map<List<String>, QueuedAlarm> first = new LinkedHashMap<>();
        queue.forEach(each -> first.putIfAbsent(each.alarm.dedupKey(), each));
        return first.values();
    }

    private @Nullable Batch nextInOrder(long nowMillis) {
        List<QueuedAlarm> ready = queue.stream().filter(each -> !each.parked).toList();
        // Repeat the firing alarms to Alertmanager when due. Repeats and queued alarms alternate, so that neither
        // starves the other after failures.
        if (receiver.format() == AlarmFormat.ALERTMANAGER
                && !firingByKey.isEmpty()
                && Math.abs(nowMillis - lastRepeatMillis) >= REPEAT_INTERVAL_MILLIS
                && (ready.isEmpty() || lastRepeatMillis != lastCallMillis)) {
            lastRepeatMillis = nowMillis;
            return new Batch(List.copyOf(firingByKey.values()), List.of(), null);
        }
        if (ready.isEmpty()) {
            return queue.stream()
                    .filter(each -> Math.abs(nowMillis - each.lastAttemptMillis) >= PARKED_RETRY_MILLIS)
                    .findFirst()
                    .map(each -> message(List.of(each), null))
                    .orElse(null);
        }
        // An alarm that was rejected before is sent alone, to isolate the cause.
        int count = ready.getFirst().refusals > 0
                ? 1
                : receiver.format()
                        .batchSize(ready.stream().map(each -> each.alarm).toList(), nowMillis);
        return message(ready.subList(0, count), null);
    }

    private Batch message(List<QueuedAlarm> batch, @Nullable QueuedAlarm bypassed) {
        List<Alarm> alarms = new ArrayList<>();
        for (QueuedAlarm each : batch) {
            Alarm alarm = each.alarm;
            Alarm known = firingByKey.get(alarm.dedupKey());
            if (receiver.format() == AlarmFormat.ALERTMANAGER
                    && known != null
                    && known.finding().level() != alarm.finding().level()) {
                // In Alertmanager the severity is a label, so a new severity is a new alert. Resolve the old alert.
                alarms.add(new Alarm(
                        1, alarm.at(), Alarm.RESOLVED, known.name(), known.summary(), known.label(), known.finding()));
            }
            alarms.add(alarm);
            if (receiver.isAtMostOnce()) {
                updateFiring(alarm); // a failed command may have had its effect, so it also gets the resolution
            }
        }
        return new Batch(alarms, batch, bypassed);
    }

    private void updateFiring(Alarm alarm) {
        if (alarm.hasStatus(Alarm.FIRING)) {
            firingByKey.put(alarm.dedupKey(), alarm);
        } else {
            firingByKey.remove(alarm.dedupKey());
        }
    }

    void onDelivered(Batch message, long nowMillis) {
        finishAttempt(message, nowMillis);
        if (problem != null && !receiver.isAtMostOnce()) {
            LOG.info("Alarm delivery to {} has recovered", name);
        }
        problem = null;
        consecutiveFailures = 0;
        delayMillis = receiver.format().minIntervalMillis;
        for (QueuedAlarm each : message.entries) {
            queue.remove(each);
            updateFiring(each.alarm);
            each.problem = null;
            deliveryLog.accept(delivery(each, Delivery.SENT));
        }
        if (message.bypassed != null) {
            message.bypassed.parked = true;
        }
    }

    void onFailed(Batch message, DeliveryException failure, long nowMillis) {
        finishAttempt(message, nowMillis);
        Message reason = failure.localizableMessage();
        if (message.entries.isEmpty() && problem == null) {
            LOG.warn("Cannot resend the firing alarms to {}: {}", name, reason);
        }
        problem = reason;
        for (QueuedAlarm each : message.entries) {
            each.problem = reason;
            each.refusals += failure.refused ? 1 : 0;
            if (receiver.isAtMostOnce()) {
                giveUp(each, reason);
            } else if ((failure.refused || each.attempts >= FAILURE_THRESHOLD) && countFailureOnce(each)) {
                LOG.warn(
                        "Cannot deliver an alarm to {}: {}. Will retry the alarm \"{}\"",
                        name,
                        reason,
                        each.alarm.summary());
            }
        }
        if (receiver.isAtMostOnce()) {
            return;
        }
        long backoffMillis = Math.min(MAX_BACKOFF_MILLIS, 1_000L << Math.min(consecutiveFailures++, FAILURE_THRESHOLD));
        delayMillis = Math.max(Math.max(backoffMillis, failure.pauseMillis), receiver.format().minIntervalMillis);
        // A single alarm was rejected. That is expected for a parked alarm, so it causes no backoff. Any other alarm
        // is bypassed once it reaches the threshold.
        if (failure.refused && message.bypassed == null && message.entries.size() == 1) {
            QueuedAlarm only = message.entries.getFirst();
            if (only.parked) {
                consecutiveFailures = 0;
                delayMillis = receiver.format().minIntervalMillis;
            } else if (only.refusals >= FAILURE_THRESHOLD) {
                toBypass = only;
            }
        }
    }

    private void finishAttempt(Batch message, long nowMillis) {
        inFlight = null;
        lastCallMillis = nowMillis;
        if (message.entries.isEmpty()) {
            lastRepeatMillis = nowMillis;
        }
        for (QueuedAlarm each : message.entries) {
            each.attempts++;
            each.lastAttemptMillis = nowMillis;
        }
    }

    private void giveUp(QueuedAlarm entry, Message reason) {
        queue.remove(entry);
        countFailureOnce(entry);
        LOG.warn("Cannot deliver an alarm to {}: {}. Dropped the alarm \"{}\"", name, reason, entry.alarm.summary());
        entry.problem = entry.problem == null ? reason : entry.problem;
        deliveryLog.accept(delivery(entry, Delivery.FAILED));
    }

    /** Counts each alarm once, however often it fails. Returns whether this was the first time. */
    private boolean countFailureOnce(QueuedAlarm entry) {
        boolean first = !entry.countedAsFailed;
        entry.countedAsFailed = true;
        failedCount += first ? 1 : 0;
        return first;
    }

    long failures() {
        return failedCount;
    }

    /** Whether waiting a moment would get more alarms delivered. */
    boolean isBusy() {
        return consecutiveFailures == 0 && queue.stream().anyMatch(each -> !each.parked);
    }

    AlarmView.Receiver view() {
        return new AlarmView.Receiver(name, queue.size(), Objects.toString(problem, null), problem);
    }

    /** The newest queued alarms. An alarm without an error of its own shows the receiver's current error. */
    Stream<Delivery> waiting() {
        return queue.stream()
                .skip(Math.max(0, queue.size() - AlarmView.MAX_DELIVERIES))
                .map(each -> delivery(each, Delivery.WAITING));
    }

    private Delivery delivery(QueuedAlarm entry, String outcome) {
        Alarm alarm = entry.alarm;
        Issue finding = alarm.finding();
        Message error = entry.problem == null && consecutiveFailures > 0 ? problem : entry.problem;
        return new Delivery(
                alarm.at(),
                alarm.name(),
                alarm.status(),
                finding.code(),
                finding.severity(),
                finding.where(),
                alarm.summary(),
                name,
                outcome,
                entry.attempts,
                Objects.toString(error, null),
                alarm.label(),
                alarm.description().toString(),
                finding.whereMessage(),
                alarm.summaryMessage(),
                error,
                alarm.description());
    }
}
