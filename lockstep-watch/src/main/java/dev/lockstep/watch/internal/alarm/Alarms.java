package dev.lockstep.watch.internal.alarm;

import dev.lockstep.doctor.Severity;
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
import java.util.Collections;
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
 * Logs alarms, and gets them to each receiver. Each receiver has a thread, so that a slow one holds nothing else up, and so has the file.
 * One lock guards the state. Nobody holds it while waiting for a disk or a network.
 */
public final class Alarms implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(Alarms.class);
    private static final long TICK_MILLIS = 250;
    private static final long MILLIS_TO_FINISH = 5_000;
    private static final long SAVE_AGAIN_MILLIS = 5_000;

    /** After a crash the history may lack a finding that a receiver knows. The first examination has so long to find it again. */
    private static final long MILLIS_TO_CONFIRM = 30_000;

    private final Clock clock;
    private final Severity least;
    private final AlarmFile file;
    private final long startedAt;

    /** The history is from a release that kept no alarms, and has sent its findings to the command and the URL. */
    private final boolean inherits;

    private final ExecutorService threads = Executors.newCachedThreadPool(Threads.named("lockstep-alarm"));
    private final List<Outbox> outboxes = new ArrayList<>();
    private final Map<String, Folding> foldings = new HashMap<>();
    private final Map<String, List<Issue>> latest = new HashMap<>();
    private final Map<String, List<Issue>> unconfirmed = new HashMap<>();
    private final Deque<Delivery> log = new ArrayDeque<>();

    private @Nullable AlarmView view;
    private boolean unsaved;
    private boolean started;

    /** @param names of all that is watched */
    public Alarms(List<AlarmReceiver> receivers, Collection<String> names, Severity least, Path folder, Clock clock) {
        this.clock = clock;
        this.least = least;
        this.startedAt = clock.millis();
        this.file = new AlarmFile(folder);
        AlarmFile.Content stored = file.load();
        this.inherits = stored == null;
        Map<String, Outbox.Saved> saved = stored == null ? Map.of() : stored.receivers();
        named(receivers)
                .forEach((name, receiver) -> outboxes.add(
                        new Outbox(name, receiver, saved.getOrDefault(name, Outbox.Saved.EMPTY), this::note)));
        if (stored != null) {
            log.addAll(stored.log());
            stored.held().forEach((name, held) -> foldings.put(name, new Folding(held)));
            foldings.keySet().retainAll(names);
            latest.putAll(stored.findings());
            latest.keySet().retainAll(names);
        }
        outboxes.forEach(outbox -> outbox.keep(names, startedAt));
    }

    /** Two receivers of one form at one host get a number. The name is also their key in the file, so a new token loses no alarm. */
    private static Map<String, AlarmReceiver> named(List<AlarmReceiver> receivers) {
        Map<String, AlarmReceiver> named = new LinkedHashMap<>();
        Map<String, Integer> counts = new HashMap<>();
        for (AlarmReceiver receiver : receivers) {
            int number = counts.merge(receiver.name(), 1, Integer::sum);
            named.put(receiver.name() + (number == 1 ? "" : " (" + number + ")"), receiver);
        }
        return named;
    }

    /** Tries each receiver once, says what happened, and returns whether all took the alarm. */
    public static boolean test(List<AlarmReceiver> receivers, Clock clock, Consumer<String> lines)
            throws InterruptedException {
        boolean allTook = true;
        for (Map.Entry<String, AlarmReceiver> each : named(receivers).entrySet()) {
            NotTaken failure = deliver(each.getValue(), List.of(Alarm.test(clock.millis())), clock.millis());
            lines.accept(each.getKey() + ": "
                    + (failure == null ? "took the test alarm" : "failed, because " + failure.getMessage()));
            allTook &= failure == null;
        }
        return allTook;
    }

    /**
     * Takes the findings of one name. Call it at every turn, also if they are the same: it ends the wait of those that are held back.
     *
     * @param before those of the call before, or at first those of the history
     * @param accepted findings that hold, but are not in {@code after}
     */
    public synchronized void findings(
            String name, List<Issue> before, List<Issue> after, List<Issue> accepted, long now) {
        start();
        if (isCalm(name) && after.equals(before) && after.stream().noneMatch(this::raisesAlarms)) {
            return;
        }
        if (!after.equals(before)) {
            Alarm.between(name, before, after, accepted, least, now).forEach(alarm -> LOG.info("{}", alarm.summary()));
        }
        List<Issue> present = concat(after, unconfirmed(name, before, concat(after, accepted), now));
        List<Issue> loud = present.stream().filter(this::raisesAlarms).toList();
        List<Issue> quiet = concat(
                accepted, present.stream().filter(issue -> !raisesAlarms(issue)).toList());
        latest.put(name, loud);
        Folding folding = folding(name);
        Object news = folding.news();
        Folding.Turn turn = folding.follow(loud, quiet, now);
        boolean changed = !news.equals(folding.news());
        for (Outbox outbox : outboxes) {
            if (outbox.receiver.form() == AlarmForm.JSON) {
                changed |= outbox.follow(name, loud, quiet, now);
            } else {
                turn.events().forEach(outbox::add);
                if (!turn.passed().isEmpty()) {
                    outbox.follow(name, concat(turn.holding(), turn.passed()), turn.accepted(), now);
                }
                changed |= outbox.follow(name, turn.holding(), turn.accepted(), now);
            }
        }
        if (changed) {
            changed();
        }
    }

    /** Whether nothing of this name is raised, held back or unconfirmed. Most names are like that at most turns. */
    private boolean isCalm(String name) {
        return List.of().equals(latest.get(name))
                && List.of().equals(unconfirmed.get(name))
                && folding(name).isEmpty();
    }

    private List<Issue> unconfirmed(String name, List<Issue> before, List<Issue> seen, long now) {
        List<Issue> issues = unconfirmed.get(name);
        if (issues == null) {
            issues = new ArrayList<>(latest.getOrDefault(name, List.of()));
            issues.removeIf(issue -> before.stream().anyMatch(other -> Alarm.same(issue, other)));
            if (inherits) {
                plain().forEach(outbox -> outbox.assume(
                        name, before.stream().filter(this::raisesAlarms).toList(), now));
            }
            unconfirmed.put(name, issues);
            changed();
        }
        issues.removeIf(issue -> Math.abs(now - startedAt) >= MILLIS_TO_CONFIRM
                || seen.stream().anyMatch(other -> Alarm.same(issue, other)));
        return issues;
    }

    /** Takes an event, once, when its figures are final. The next call of {@link #findings} passes it on. */
    public synchronized void event(String name, Event event, String shardLabel, long now) {
        Alarm alarm = EventAlarm.of(name, event, shardLabel, now);
        // A failover stands for the error of a missing primary, however short that was.
        if (alarm == null || !(event.kind().equals(Event.FAILOVER) || raisesAlarms(alarm.finding()))) {
            return;
        }
        LOG.info("{}", alarm.summary());
        Folding folding = folding(name);
        if (!event.kind().equals(Event.OUTAGE) || !folding.hasSeen(event)) {
            plain().forEach(outbox -> outbox.add(alarm));
        }
        folding.add(event, alarm, now);
        changed();
    }

    /** Commands, and URLs that get the JSON of an alarm. For them nothing is held back. */
    private Stream<Outbox> plain() {
        return outboxes.stream().filter(outbox -> outbox.receiver.form() == AlarmForm.JSON);
    }

    private Folding folding(String name) {
        return foldings.computeIfAbsent(name, first -> new Folding(Folding.Saved.EMPTY));
    }

    private boolean raisesAlarms(Issue issue) {
        return issue.level().compareTo(least) >= 0;
    }

    private static List<Issue> concat(List<Issue> some, List<Issue> others) {
        return Stream.concat(some.stream(), others.stream()).toList();
    }

    public synchronized AlarmView view() {
        if (view == null) {
            List<Delivery> all = new ArrayList<>(log);
            outboxes.forEach(outbox -> outbox.waiting().forEach(all::add));
            all.sort(Comparator.comparing(Delivery::at));
            Collections.reverse(all);
            view = new AlarmView(
                    all.stream().limit(AlarmView.MOST).toList(),
                    outboxes.stream().map(Outbox::view).toList());
        }
        return view;
    }

    /** How many deliveries have failed. */
    public synchronized long failed() {
        return outboxes.stream().mapToLong(Outbox::failures).sum();
    }

    private synchronized void note(Delivery delivery) {
        log.add(delivery);
        if (log.size() > AlarmView.MOST) {
            log.removeFirst();
        }
        changed();
    }

    private synchronized void changed() {
        view = null;
        unsaved = true;
        notifyAll();
    }

    /** Not in the constructor, so that a watch that cannot start sends nothing, and leaves no thread. */
    private void start() {
        if (!started && !threads.isShutdown()) {
            started = true;
            repeat(this::save);
            outboxes.forEach(outbox -> repeat(() -> send(outbox)));
        }
    }

    private interface Step {
        void run() throws InterruptedException;
    }

    private void repeat(Step step) {
        threads.execute(() -> {
            try {
                while (!Thread.currentThread().isInterrupted()) {
                    try {
                        step.run();
                    } catch (RuntimeException e) {
                        LOG.warn("A step of the alarms failed, and the next one follows: {}", e.toString(), e);
                        Thread.sleep(SAVE_AGAIN_MILLIS);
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
            changed();
            Thread.sleep(SAVE_AGAIN_MILLIS);
        }
    }

    private synchronized AlarmFile.Content content() {
        unsaved = false;
        Map<String, Outbox.Saved> receivers = new HashMap<>();
        outboxes.forEach(outbox -> receivers.put(outbox.name, outbox.saved()));
        Map<String, Folding.Saved> held = new HashMap<>();
        foldings.forEach((name, folding) -> held.put(name, folding.saved()));
        return new AlarmFile.Content(AlarmFile.FORMAT, latest, receivers, held, List.copyOf(log));
    }

    private void send(Outbox outbox) throws InterruptedException {
        Outbox.Message message = awaitMessage(outbox);
        if (outbox.receiver.triesOnce()) {
            file.save(this::content); // first, so that no crash runs a command twice
        }
        NotTaken failure;
        try {
            failure = deliver(outbox.receiver, message.alarms(), clock.millis());
        } catch (InterruptedException ending) {
            failure = NotTaken.away("watch is ending", 0);
            Thread.currentThread().interrupt();
        }
        synchronized (this) {
            AlarmView.Receiver before = outbox.view();
            if (failure == null) {
                outbox.taken(message, clock.millis());
            } else {
                outbox.failed(message, failure, clock.millis());
            }
            if (!message.letters().isEmpty() || !before.equals(outbox.view())) {
                changed();
            }
        }
    }

    private synchronized Outbox.Message awaitMessage(Outbox outbox) throws InterruptedException {
        while (true) {
            AlarmView.Receiver before = outbox.view();
            Outbox.Message message = outbox.next(clock.millis());
            if (!before.equals(outbox.view())) {
                changed();
            }
            if (message != null) {
                return message;
            }
            wait(TICK_MILLIS);
        }
    }

    /** Null if the receiver took them. */
    private static @Nullable NotTaken deliver(AlarmReceiver receiver, List<Alarm> alarms, long now)
            throws InterruptedException {
        try {
            receiver.deliver(alarms, now);
            return null;
        } catch (NotTaken e) {
            return e;
        } catch (IOException e) {
            return NotTaken.refused(String.valueOf(e.getMessage()));
        } catch (RuntimeException e) { // its message may have the address
            return NotTaken.refused("the call ended with " + e.getClass().getSimpleName());
        }
    }

    /** Gives receivers that work a few seconds. What still waits then is sent after the next start. */
    @Override
    public void close() {
        try {
            awaitIdle();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        threads.shutdownNow();
        Threads.awaitEnd(threads, 1);
        boolean interrupted = Thread.interrupted(); // it would close the file
        file.close(this::content);
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
        view().receivers().stream()
                .filter(receiver -> receiver.waiting() > 0)
                .forEach(receiver -> LOG.warn(
                        "Alarms that wait for {} until the next start: {}", receiver.name(), receiver.waiting()));
    }

    private synchronized void awaitIdle() throws InterruptedException {
        long begun = clock.millis();
        while (started
                && outboxes.stream().anyMatch(Outbox::isBusy)
                && Math.abs(clock.millis() - begun) < MILLIS_TO_FINISH) {
            TimeUnit.MILLISECONDS.timedWait(this, TICK_MILLIS);
        }
    }
}
