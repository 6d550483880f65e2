package dev.lockstep.watch.internal.alarm;

import dev.lockstep.doctor.Severity;
import dev.lockstep.watch.internal.io.Json;
import dev.lockstep.watch.internal.model.AlarmView;
import dev.lockstep.watch.internal.model.AlarmView.Delivery;
import dev.lockstep.watch.internal.model.Issue;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** What one receiver knows and is still to be told, and which message is next. It calls nobody, and time is an argument. */
public final class Outbox {

    static final int MOST_WAITING = 2_000;
    static final long LONGEST_WAIT = 24 * 3_600_000L;
    static final long REPEAT_EVERY = 30_000;

    /** After so many refusals the next alarm is tried too. If that is taken, the fault lies with the first one. */
    private static final int PATIENCE = 5;

    private static final long LONGEST_BACKOFF = 30_000;
    private static final long ASIDE_EVERY = 300_000;
    private static final Logger LOG = LoggerFactory.getLogger(Outbox.class);

    /** A waiting alarm, as it is saved. */
    public record Waiting(
            Alarm alarm, int attempts, @Nullable String problem) {
        public Waiting {
            Json.required(alarm);
        }
    }

    /**
     * What outlasts a restart.
     *
     * @param raised the findings by name, as of the last alarm that was queued
     * @param open the firing alarms that the receiver has taken
     */
    public record Saved(Map<String, List<Issue>> raised, List<Alarm> open, List<Waiting> waiting) {
        static final Saved EMPTY = new Saved(Map.of(), List.of(), List.of());

        public Saved {
            raised = Map.copyOf(raised);
            open = List.copyOf(open);
            waiting = List.copyOf(waiting);
        }
    }

    /** A waiting alarm. */
    static final class Letter {
        private final Alarm alarm;
        private int attempts;
        private int refusals;
        private long triedAt;
        private @Nullable String problem;
        private boolean counted;

        /** The receiver refuses this one, and takes others. */
        private boolean aside;

        private Letter(Alarm alarm) {
            this.alarm = alarm;
        }
    }

    /**
     * One message.
     *
     * @param letters none if it only repeats what is firing
     * @param overtaken the refused letter that it passes
     */
    record Message(
            List<Alarm> alarms,
            List<Letter> letters,
            @Nullable Letter overtaken) {}

    final String name;
    final AlarmReceiver receiver;

    private final Consumer<Delivery> log;
    private final Map<String, List<Issue>> raised;
    private final Map<List<String>, Alarm> open = new LinkedHashMap<>();
    private final List<Letter> letters = new ArrayList<>();

    private @Nullable Message underWay;
    private @Nullable Letter toOvertake;
    private @Nullable String problem;
    private int failuresInARow;
    private long calledAt;
    private long pause;
    private long repeatedAt;
    private long failed;

    /** @param log gets each delivery that is over */
    Outbox(String name, AlarmReceiver receiver, Saved saved, Consumer<Delivery> log) {
        this.name = name;
        this.receiver = receiver;
        this.log = log;
        raised = new HashMap<>(saved.raised);
        saved.open.forEach(alarm -> open.put(alarm.key(), alarm));
        for (Waiting each : saved.waiting) {
            Letter letter = new Letter(each.alarm);
            letter.attempts = each.attempts;
            letter.problem = each.problem;
            letters.add(letter);
        }
    }

    Saved saved() {
        return new Saved(
                raised,
                List.copyOf(open.values()),
                letters.stream()
                        .filter(each -> !(receiver.triesOnce() && isUnderWay(each)))
                        .map(each -> new Waiting(each.alarm, each.attempts, each.problem))
                        .toList());
    }

    private List<Issue> raised(String of) {
        return raised.getOrDefault(of, List.of());
    }

    /** Takes these findings as known to the receiver. */
    void assume(String of, List<Issue> issues, long now) {
        raised.put(of, issues);
        Alarm.between(of, List.of(), issues, Severity.NOTE, now).forEach(alarm -> open.put(alarm.key(), alarm));
    }

    /** Queues what has changed, and returns whether anything has. */
    boolean follow(String of, List<Issue> issues, List<Issue> accepted, long now) {
        List<Alarm> alarms = Alarm.between(of, raised(of), issues, accepted, Severity.NOTE, now);
        raised.put(of, issues);
        alarms.forEach(this::add);
        return !alarms.isEmpty();
    }

    /** Ends the alarms of all other names. */
    void keep(Collection<String> names, long now) {
        for (String gone : List.copyOf(raised.keySet())) {
            if (!names.contains(gone)) {
                raised(gone).forEach(issue -> add(Alarm.unwatched(gone, issue, now)));
                raised.remove(gone);
            }
        }
    }

    void add(Alarm alarm) {
        letters.add(new Letter(alarm));
        if (receiver.form() == AlarmForm.ALERTMANAGER
                && alarm.has(Alarm.RESOLVED)
                && alarm.finding().level() == Severity.ERROR
                && waitingAbout(alarm) > 1) {
            // Alertmanager tells nobody of an alert that ends as it arrives.
            letters.add(
                    new Letter(new Alarm(1, alarm.at(), Alarm.EVENT, alarm.name(), alarm.summary(), alarm.finding())));
        }
        if (letters.size() > MOST_WAITING) {
            dispensable()
                    .sorted(Comparator.comparing(each -> each.alarm.finding().level()))
                    .limit(MOST_WAITING / 10)
                    .forEach(each -> giveUp(each, MOST_WAITING + " others are waiting"));
        }
    }

    /** All but the last word on each finding, which the receiver needs to be up to date. */
    private Stream<Letter> dispensable() {
        Map<List<String>, Letter> last = new HashMap<>();
        letters.forEach(each -> last.put(each.alarm.key(), each));
        return List.copyOf(letters).stream()
                .filter(each -> !isUnderWay(each))
                .filter(each -> each.alarm.has(Alarm.EVENT)
                        || !each.equals(last.get(each.alarm.key()))
                        || (each.alarm.has(Alarm.RESOLVED) && (each.aside || !open.containsKey(each.alarm.key()))));
    }

    private long waitingAbout(Alarm alarm) {
        return letters.stream()
                .filter(each -> each.alarm.key().equals(alarm.key()))
                .count();
    }

    private boolean isUnderWay(Letter letter) {
        return underWay != null && underWay.letters.contains(letter);
    }

    /** The message that is due, or null. Its end must be reported before the next one. */
    @Nullable
    Message next(long now) {
        Letter refused = toOvertake;
        toOvertake = null;
        // Watch tries the next alarm at once. After a pause the receiver might work again, and take it before the first
        // one.
        underWay = refused == null ? null : overtaking(refused);
        if (underWay == null && Math.abs(now - calledAt) >= pause) {
            tidy(now);
            underWay = inOrder(now);
        }
        return underWay;
    }

    private void tidy(long now) {
        dispensable()
                .filter(each -> now - each.alarm.at().toEpochMilli() >= LONGEST_WAIT)
                .forEach(each -> giveUp(each, "it has waited for a day"));
        // A letter that is set aside must not arrive after a later one about the same finding.
        dispensable()
                .filter(each -> each.aside && waitingAbout(each.alarm) > 1)
                .forEach(each -> giveUp(each, "a newer one replaces it"));
        Set<List<String>> known = new HashSet<>(open.keySet());
        List<Letter> pointless = new ArrayList<>();
        for (Letter each : letters) {
            if (!each.alarm.has(Alarm.RESOLVED)) {
                known.add(each.alarm.key());
            } else if (!known.remove(each.alarm.key())) {
                pointless.add(each);
            }
        }
        letters.removeAll(pointless);
    }

    private @Nullable Message overtaking(Letter refused) {
        return firstOfEachKey().stream()
                .filter(each -> !each.aside && !each.equals(refused))
                .filter(each -> !each.alarm.has(Alarm.RESOLVED) || open.containsKey(each.alarm.key()))
                .min(Comparator.comparingInt(each -> each.refusals))
                .map(each -> message(List.of(each), refused))
                .orElse(null);
    }

    private Collection<Letter> firstOfEachKey() {
        Map<List<String>, Letter> first = new LinkedHashMap<>();
        letters.forEach(each -> first.putIfAbsent(each.alarm.key(), each));
        return first.values();
    }

    private @Nullable Message inOrder(long now) {
        List<Letter> line = letters.stream().filter(each -> !each.aside).toList();
        // After a failure, a repeat and a waiting alarm take turns, so that neither keeps the other from its receiver.
        if (receiver.form() == AlarmForm.ALERTMANAGER
                && !open.isEmpty()
                && Math.abs(now - repeatedAt) >= REPEAT_EVERY
                && (line.isEmpty() || repeatedAt != calledAt)) {
            repeatedAt = now;
            return new Message(List.copyOf(open.values()), List.of(), null);
        }
        if (line.isEmpty()) {
            return letters.stream()
                    .filter(each -> Math.abs(now - each.triedAt) >= ASIDE_EVERY)
                    .findFirst()
                    .map(each -> message(List.of(each), null))
                    .orElse(null);
        }
        int count = line.get(0).refusals > 0
                ? 1
                : receiver.form().fit(line.stream().map(each -> each.alarm).toList(), now);
        return message(line.subList(0, count), null);
    }

    private Message message(List<Letter> some, @Nullable Letter overtaken) {
        List<Alarm> alarms = new ArrayList<>();
        for (Letter each : some) {
            Alarm alarm = each.alarm;
            Alarm known = open.get(alarm.key());
            if (receiver.form() == AlarmForm.ALERTMANAGER
                    && known != null
                    && known.finding().level() != alarm.finding().level()) {
                // The severity is a label, so there it makes another alert, and the former one must end.
                alarms.add(new Alarm(1, alarm.at(), Alarm.RESOLVED, known.name(), known.summary(), known.finding()));
            }
            alarms.add(alarm);
            if (receiver.triesOnce()) {
                note(alarm); // a command that fails may have done its work, so it also gets the end
            }
        }
        return new Message(alarms, some, overtaken);
    }

    private void note(Alarm alarm) {
        if (alarm.has(Alarm.FIRING)) {
            open.put(alarm.key(), alarm);
        } else {
            open.remove(alarm.key());
        }
    }

    void taken(Message message, long now) {
        ended(message, now);
        if (problem != null && !receiver.triesOnce()) {
            LOG.info("The receiver {} takes alarms again", name);
        }
        problem = null;
        failuresInARow = 0;
        pause = receiver.form().paceMillis;
        for (Letter each : message.letters) {
            letters.remove(each);
            note(each.alarm);
            each.problem = null;
            log.accept(delivery(each, Delivery.SENT));
        }
        if (message.overtaken != null) {
            message.overtaken.aside = true;
        }
    }

    void failed(Message message, NotTaken failure, long now) {
        ended(message, now);
        String why = String.valueOf(failure.getMessage());
        if (message.letters.isEmpty() && problem == null) {
            LOG.warn("The firing alarms could not be repeated to {}, because {}", name, why);
        }
        problem = why;
        for (Letter each : message.letters) {
            each.problem = why;
            each.refusals += failure.refused ? 1 : 0;
            if (receiver.triesOnce()) {
                giveUp(each, why);
            } else if ((failure.refused || each.attempts >= PATIENCE) && count(each)) {
                LOG.warn(
                        "An alarm was not delivered to {}, because {}. Watch keeps trying: {}",
                        name,
                        why,
                        each.alarm.summary());
            }
        }
        if (receiver.triesOnce()) {
            return;
        }
        long backoff = Math.min(LONGEST_BACKOFF, 1_000L << Math.min(failuresInARow++, PATIENCE));
        pause = Math.max(Math.max(backoff, failure.pauseMillis), receiver.form().paceMillis);
        if (failure.refused && message.overtaken == null && message.letters.size() == 1) {
            Letter only = message.letters.get(0);
            if (only.aside) {
                failuresInARow = 0;
                pause = receiver.form().paceMillis;
            } else if (only.refusals >= PATIENCE) {
                toOvertake = only;
            }
        }
    }

    private void ended(Message message, long now) {
        underWay = null;
        calledAt = now;
        if (message.letters.isEmpty()) {
            repeatedAt = now;
        }
        for (Letter each : message.letters) {
            each.attempts++;
            each.triedAt = now;
        }
    }

    private void giveUp(Letter letter, String why) {
        letters.remove(letter);
        count(letter);
        LOG.warn("An alarm was not delivered to {}, because {}: {}", name, why, letter.alarm.summary());
        letter.problem = letter.problem == null ? why : letter.problem;
        log.accept(delivery(letter, Delivery.FAILED));
    }

    /** Counts each alarm once, however often it fails. Returns whether this was the first time. */
    private boolean count(Letter letter) {
        boolean first = !letter.counted;
        letter.counted = true;
        failed += first ? 1 : 0;
        return first;
    }

    long failures() {
        return failed;
    }

    /** Whether waiting a moment would get more alarms delivered. */
    boolean isBusy() {
        return failuresInARow == 0 && letters.stream().anyMatch(each -> !each.aside);
    }

    AlarmView.Receiver view() {
        return new AlarmView.Receiver(name, letters.size(), problem);
    }

    /** The newest of the waiting alarms. One that has not been tried shows why those before it fail. */
    Stream<Delivery> waiting() {
        return letters.stream()
                .skip(Math.max(0, letters.size() - AlarmView.MOST))
                .map(each -> delivery(each, Delivery.WAITING));
    }

    private Delivery delivery(Letter letter, String outcome) {
        Alarm alarm = letter.alarm;
        Issue finding = alarm.finding();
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
                letter.attempts,
                letter.problem == null && failuresInARow > 0 ? problem : letter.problem);
    }
}
