package dev.lockstep.watch.internal.alarm;

import dev.lockstep.doctor.Severity;
import dev.lockstep.topology.Message;
import dev.lockstep.watch.internal.io.Threads;
import dev.lockstep.watch.internal.model.AlarmView;
import dev.lockstep.watch.internal.model.AlarmView.Delivery;
import dev.lockstep.watch.internal.model.Event;
import dev.lockstep.watch.internal.model.Issue;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Clock;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Turns changes of findings and events into alarms, logs them, and delivers them. Each receiver has an {@code Outbox}, a queue that
 * remembers which findings the receiver knows, and schedules retries. A "name" identifies a monitored deployment, sync job or backup.
 *
 * <p>Commands and plain webhooks ("JSON receivers") get every finding at once. For chat and paging services, a {@code FailoverAlarmGrouper}
 * delays ("holds") the findings that accompany a failover, and replaces them with one alarm.
 *
 * <p>Each receiver has its own thread, and another thread saves the state to a file, so slow I/O delays nothing else. One lock guards the
 * state, and is never held during I/O.
 */
public final class AlarmDispatcher implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(AlarmDispatcher.class);
    private static final long TICK_MILLIS = 250;
    private static final long DRAIN_TIMEOUT_MILLIS = 5_000;
    private static final long RETRY_DELAY_MILLIS = 5_000;

    /**
     * After a crash, the saved history may lack a finding whose alarm was already sent. Such a finding stays active ("unconfirmed") for
     * this long, so that it is not resolved before the first health check can find it again.
     */
    private static final long CONFIRM_WINDOW_MILLIS = 30_000;

    private final Clock clock;
    private final Severity minSeverity;
    private final AlarmFile file;
    private final long startedAtMillis;

    /** If true, any saved findings come from a release without an alarm file, which has already sent them to the JSON receivers. */
    private final boolean hadNoAlarmFile;

    private final ExecutorService threads = Executors.newCachedThreadPool(Threads.daemonFactory("lockstep-alarm"));
    private final List<Outbox> outboxes = new ArrayList<>();
    private final Map<String, FailoverAlarmGrouper> groupers = new HashMap<>();
    private final Map<String, List<Issue>> activeByName = new HashMap<>();
    private final Map<String, List<Issue>> unconfirmedByName = new HashMap<>();
    private final Deque<Delivery> deliveryLog = new ArrayDeque<>();

    private @Nullable AlarmView cachedView;
    private boolean unsaved;
    private boolean started;

    /** @param names the names of all monitored deployments, copies and backups */
    public AlarmDispatcher(
            List<AlarmReceiver> receivers, Collection<String> names, Severity minSeverity, Path folder, Clock clock) {
        this.clock = clock;
        this.minSeverity = minSeverity;
        this.startedAtMillis = clock.millis();
        this.file = new AlarmFile(folder);
        AlarmFile.Content stored = file.load();
        this.hadNoAlarmFile = stored == null;
        Map<String, Outbox.Saved> saved = stored == null ? Map.of() : stored.receivers();
        byUniqueName(receivers)
                .forEach((name, receiver) -> outboxes.add(new Outbox(
                        name, receiver, saved.getOrDefault(name, Outbox.Saved.EMPTY), this::recordDelivery)));
        if (stored != null) {
            deliveryLog.addAll(stored.log());
            stored.held().forEach((name, held) -> groupers.put(name, new FailoverAlarmGrouper(held)));
            groupers.keySet().retainAll(names);
            activeByName.putAll(stored.findings());
            activeByName.keySet().retainAll(names);
        }
        outboxes.forEach(outbox -> outbox.retainNames(names, startedAtMillis));
    }

    /**
     * Numbers receivers that have the same format and host. The name is also the key of the saved queue; it contains no token, so changing
     * a token loses no alarm.
     */
    private static Map<String, AlarmReceiver> byUniqueName(List<AlarmReceiver> receivers) {
        Map<String, AlarmReceiver> byName = new LinkedHashMap<>();
        Map<String, Integer> counts = new HashMap<>();
        for (AlarmReceiver receiver : receivers) {
            int number = counts.merge(receiver.name(), 1, Integer::sum);
            byName.put(receiver.name() + (number == 1 ? "" : " (" + number + ")"), receiver);
        }
        return byName;
    }

    /** Sends one test alarm to each receiver, passes each result to {@code lines}, and returns whether all were delivered. */
    public static boolean sendTestAlarm(List<AlarmReceiver> receivers, Clock clock, Consumer<String> lines)
            throws InterruptedException {
        boolean allDelivered = true;
        for (Map.Entry<String, AlarmReceiver> each : byUniqueName(receivers).entrySet()) {
            DeliveryException failure = deliver(each.getValue(), List.of(Alarm.test(clock.millis())), clock.millis());
            lines.accept(each.getKey() + ": "
                    + (failure == null ? "test alarm delivered" : "test alarm failed: " + failure.getMessage()));
            allDelivered &= failure == null;
        }
        return allDelivered;
    }

    /**
     * Updates the findings of one name. Call it every cycle, even if they are unchanged, so that delayed alarms are released.
     *
     * @param before the findings of the previous call, or initially the saved ones
     * @param accepted active findings that the user has accepted, and that are not in {@code after}
     */
    public synchronized void updateFindings(
            String name, List<Issue> before, List<Issue> after, List<Issue> accepted, long nowMillis) {
        start();
        if (isIdle(name) && after.equals(before) && after.stream().noneMatch(this::raisesAlarms)) {
            return;
        }
        if (!after.equals(before)) {
            Alarm.forChanges(name, before, after, accepted, minSeverity, nowMillis)
                    .forEach(alarm -> LOG.info("{}", alarm.summary()));
        }
        List<Issue> current = concat(after, updateUnconfirmed(name, before, concat(after, accepted), nowMillis));
        List<Issue> alarming = current.stream().filter(this::raisesAlarms).toList();
        List<Issue> silenced = concat(
                accepted, current.stream().filter(issue -> !raisesAlarms(issue)).toList());
        activeByName.put(name, alarming);
        FailoverAlarmGrouper grouper = grouperOf(name);
        Object tokenBefore = grouper.changeToken();
        FailoverAlarmGrouper.Result grouped = grouper.update(alarming, silenced, nowMillis);
        boolean changed = !tokenBefore.equals(grouper.changeToken());
        // JSON receivers get every finding at once; the others get the grouper's result.
        for (Outbox outbox : outboxes) {
            if (outbox.receiver.format() == AlarmFormat.JSON) {
                changed |= outbox.updateFindings(name, alarming, silenced, nowMillis);
            } else {
                grouped.events().forEach(outbox::add);
                // Report findings that ended while delayed as firing first; the next call then resolves them.
                if (!grouped.endedUnexplained().isEmpty()) {
                    outbox.updateFindings(
                            name, concat(grouped.active(), grouped.endedUnexplained()), grouped.accepted(), nowMillis);
                }
                changed |= outbox.updateFindings(name, grouped.active(), grouped.accepted(), nowMillis);
            }
        }
        if (changed) {
            markChanged();
        }
    }

    /** Whether this name has no active, delayed or unconfirmed finding, which is the usual case. */
    private boolean isIdle(String name) {
        return List.of().equals(activeByName.get(name))
                && List.of().equals(unconfirmedByName.get(name))
                && grouperOf(name).isEmpty();
    }

    /**
     * Returns the findings that were active before a restart and are missing from the saved history. Each stays until it is found again, or
     * the confirmation window ends.
     */
    private List<Issue> updateUnconfirmed(String name, List<Issue> before, List<Issue> found, long nowMillis) {
        List<Issue> issues = unconfirmedByName.get(name);
        if (issues == null) {
            issues = new ArrayList<>(activeByName.getOrDefault(name, List.of()));
            issues.removeIf(issue -> before.stream().anyMatch(other -> Alarm.isSameSubject(issue, other)));
            if (hadNoAlarmFile) {
                jsonOutboxes()
                        .forEach(outbox -> outbox.markAlreadySent(
                                name, before.stream().filter(this::raisesAlarms).toList(), nowMillis));
            }
            unconfirmedByName.put(name, issues);
            markChanged();
        }
        issues.removeIf(issue -> Math.abs(nowMillis - startedAtMillis) >= CONFIRM_WINDOW_MILLIS
                || found.stream().anyMatch(other -> Alarm.isSameSubject(issue, other)));
        return issues;
    }

    /** Called once per event, when its measurements are final. The next call of {@link #updateFindings} forwards it. */
    public synchronized void onEvent(String name, Event event, Message shardLabel, long nowMillis) {
        Alarm alarm = EventAlarm.of(name, event, shardLabel, nowMillis);
        // A failover always raises an alarm, since it implies that the primary was missing, which is an error.
        if (alarm == null || !(event.kind().equals(Event.FAILOVER) || raisesAlarms(alarm.finding()))) {
            return;
        }
        LOG.info("{}", alarm.summary());
        FailoverAlarmGrouper grouper = grouperOf(name);
        // Skip an outage event if a finding has already reported that outage.
        if (!event.kind().equals(Event.OUTAGE) || !grouper.hasOutageFindingFor(event)) {
            jsonOutboxes().forEach(outbox -> outbox.add(alarm));
        }
        grouper.add(event, alarm, nowMillis);
        markChanged();
    }

    /** The outboxes of commands and plain JSON webhooks, whose alarms are never delayed or grouped. */
    private Stream<Outbox> jsonOutboxes() {
        return outboxes.stream().filter(outbox -> outbox.receiver.format() == AlarmFormat.JSON);
    }

    private FailoverAlarmGrouper grouperOf(String name) {
        return groupers.computeIfAbsent(name, _ -> new FailoverAlarmGrouper(FailoverAlarmGrouper.Saved.EMPTY));
    }

    private boolean raisesAlarms(Issue issue) {
        return issue.level().compareTo(minSeverity) >= 0;
    }

    private static List<Issue> concat(List<Issue> some, List<Issue> others) {
        return Stream.concat(some.stream(), others.stream()).toList();
    }

    public synchronized AlarmView view() {
        if (cachedView == null) {
            List<Delivery> all = new ArrayList<>(deliveryLog);
            outboxes.forEach(outbox -> outbox.waiting().forEach(all::add));
            all.sort(Comparator.comparing(Delivery::at));
            cachedView = new AlarmView(
                    all.reversed().stream().limit(AlarmView.MAX_DELIVERIES).toList(),
                    outboxes.stream().map(Outbox::view).toList());
        }
        return cachedView;
    }

    /** How many deliveries have failed. */
    public synchronized long failedCount() {
        return outboxes.stream().mapToLong(Outbox::failures).sum();
    }

    private synchronized void recordDelivery(Delivery delivery) {
        deliveryLog.add(delivery);
        if (deliveryLog.size() > AlarmView.MAX_DELIVERIES) {
            deliveryLog.removeFirst();
        }
        markChanged();
    }

    private synchronized void markChanged() {
        cachedView = null;
        unsaved = true;
        notifyAll();
    }

    /**
     * Starts the threads on first use. Doing so in the constructor would send alarms and leak threads if the rest of the startup failed.
     */
    private void start() {
        if (!started && !threads.isShutdown()) {
            started = true;
            startLoop(this::save);
            outboxes.forEach(outbox -> startLoop(() -> send(outbox)));
        }
    }

    private interface Step {
        void run() throws InterruptedException;
    }

    private void startLoop(Step step) {
        threads.execute(() -> {
            try {
                while (!Thread.currentThread().isInterrupted()) {
                    try {
                        step.run();
                    } catch (RuntimeException e) {
                        LOG.warn("Alarm processing failed; retrying shortly: {}", e.toString(), e);
                        Thread.sleep(RETRY_DELAY_MILLIS);
                    }
                }
            } catch (InterruptedException ending) {
                Thread.currentThread().interrupt();
            }
        });
    }

    private void save() throws InterruptedException {
        synchronized (this) {
            while (!unsaved) {
                wait();
            }
        }
        if (!file.save(this::content)) {
            markChanged();
            Thread.sleep(RETRY_DELAY_MILLIS);
        }
    }

    private synchronized AlarmFile.Content content() {
        unsaved = false;
        Map<String, Outbox.Saved> receivers = new HashMap<>();
        outboxes.forEach(outbox -> receivers.put(outbox.name, outbox.saved()));
        Map<String, FailoverAlarmGrouper.Saved> held = new HashMap<>();
        groupers.forEach((name, grouper) -> held.put(name, grouper.saved()));
        return new AlarmFile.Content(AlarmFile.FORMAT_VERSION, activeByName, receivers, held, List.copyOf(deliveryLog));
    }

    private void send(Outbox outbox) throws InterruptedException {
        Outbox.Batch message = awaitBatch(outbox);
        if (outbox.receiver.isAtMostOnce()) {
            file.save(this::content); // saved without this alarm first, so that a command is not repeated after a crash
        }
        DeliveryException failure;
        try {
            failure = deliver(outbox.receiver, message.alarms(), clock.millis());
        } catch (InterruptedException ending) {
            failure = DeliveryException.unavailable(Message.of("watch.delivery.shutdown"), 0);
            Thread.currentThread().interrupt();
        }
        synchronized (this) {
            AlarmView.Receiver before = outbox.view();
            if (failure == null) {
                outbox.onDelivered(message, clock.millis());
            } else {
                outbox.onFailed(message, failure, clock.millis());
            }
            if (!message.entries().isEmpty() || !before.equals(outbox.view())) {
                markChanged();
            }
        }
    }

    private synchronized Outbox.Batch awaitBatch(Outbox outbox) throws InterruptedException {
        while (true) {
            AlarmView.Receiver before = outbox.view();
            Outbox.Batch message = outbox.next(clock.millis());
            if (!before.equals(outbox.view())) {
                markChanged();
            }
            if (message != null) {
                return message;
            }
            wait(TICK_MILLIS);
        }
    }

    /** Returns the failure, or null on success. */
    private static @Nullable DeliveryException deliver(AlarmReceiver receiver, List<Alarm> alarms, long nowMillis)
            throws InterruptedException {
        try {
            receiver.deliver(alarms, nowMillis);
            return null;
        } catch (DeliveryException e) {
            return e;
        } catch (IOException e) {
            return DeliveryException.refused(Message.from(e));
        } catch (RuntimeException e) { // its message may contain the secret URL
            return DeliveryException.refused(
                    Message.of("watch.delivery.exception", e.getClass().getSimpleName()));
        }
    }

    /** Gives working receivers a few seconds to drain their queues. The remaining alarms are sent after the next start. */
    @Override
    public void close() {
        try {
            awaitIdle();
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
        threads.shutdownNow();
        Threads.awaitTermination(threads, 1);
        boolean interrupted = Thread.interrupted(); // an interrupt would close the file channel
        file.close(this::content);
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
        view().receivers().stream()
                .filter(receiver -> receiver.waiting() > 0)
                .forEach(receiver -> LOG.warn(
                        "Shutting down with {} for receiver {}; delivery resumes when lockstep watch next starts",
                        receiver.waiting() + (receiver.waiting() == 1 ? " undelivered alarm" : " undelivered alarms"),
                        receiver.name()));
    }

    private synchronized void awaitIdle() throws InterruptedException {
        long startMillis = clock.millis();
        while (started
                && outboxes.stream().anyMatch(Outbox::isBusy)
                && Math.abs(clock.millis() - startMillis) < DRAIN_TIMEOUT_MILLIS) {
            TimeUnit.MILLISECONDS.timedWait(this, TICK_MILLIS);
        }
    }
}
