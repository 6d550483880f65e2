package dev.lockstep.sync.internal.source;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.server.CommandStats;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.ServerVersion;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Tells from one server's counters whether a client has written there between two readings. Confined to one thread at a time. */
public final class WriteCounts {
    /* A server has two witnesses. INFO commandstats counts each call of a writing command, even a poll that finds nothing.
     * rdb_changes_since_last_save counts only real changes, and no expiry, eviction or PUBLISH. But a save resets it, and a service may
     * show a constant. So a call counts as a write unless the count of changes speaks against it.
     *
     * A write may come between the two questions of one reading. Its call then shows one reading before its change. */

    /** The questions of one reading, in this order. The first is a plain INFO. */
    public static final List<CommandWords> QUESTIONS =
            List.of(CommandWords.of("INFO"), CommandWords.of("INFO", "commandstats"));

    /** Writing commands that reach replicas under another name. */
    private static final Pattern REWRITTEN =
            Pattern.compile("b[lrz].*pop.*|blmove|[lz]mpop|spop|h?incrbyfloat|migrate|xreadgroup|xautoclaim|xgroup");

    /** Commands that reach replicas and change no value. What a script writes is counted by itself. */
    private static final Pattern HARMLESS =
            Pattern.compile("ping|select|multi|exec|s?publish|replconf|pfcount|eval.*|fcall.*|script.*|cluster.*");

    /** Commands that take something, and change nothing if nothing is there. */
    private static final Pattern POLLS = Pattern.compile(
            "b?[lrsz]m?pop.*|b?[ls]move|[lsz]rem.*|[lx]trim|[hx]?del|unlink|getdel|xreadgroup|x(auto)?claim|xack");

    /** What the count of changes has shown of itself. */
    private enum Trust {
        UNPROVEN,
        /** It has grown. */
        PROVEN,
        /** It has never grown, not even after a command that usually changes something. */
        DOUBTED
    }

    /**
     * @param calls by command; empty if the server does not show them
     * @param changes since the last save; negative if the server does not show them
     * @param saves how many saves have begun, as far as the server shows it
     * @param countsExec whether a transaction with an INFO counts as a change, as in Redis 6.0. The copy sends such transactions
     */
    record Reading(
            Map<String, Long> calls, long changes, long savedAt, long saves, boolean saving, boolean countsExec) {

        static Reading of(List<Reply> answers) {
            InfoText info = answers.get(0).info();
            Map<String, Long> calls = CommandStats.calls(answers.get(1).info().text());
            return new Reading(
                    calls,
                    number(info, "rdb_changes_since_last_save", -1),
                    number(info, "rdb_last_save_time", 0),
                    number(info, "rdb_saves", calls.getOrDefault("save", 0L) + calls.getOrDefault("bgsave", 0L)),
                    number(info, "rdb_bgsave_in_progress", 0) != 0,
                    ServerVersion.of(info).isRedisBefore(6, 2));
        }

        /** A service may show a word instead. */
        private static long number(InfoText info, String name, long otherwise) {
            String value = info.field(name);
            return value != null && value.matches("\\d{1,18}") ? Long.parseLong(value) : otherwise;
        }

        /** The calls that may count as a change, and change no value. PFCOUNT only reads, but keeps its sum in the value. */
        long harmlessCalls() {
            return calls("pfcount") + (countsExec ? calls("exec") : 0);
        }

        long calls(String command) {
            return calls.getOrDefault(command, 0L);
        }
    }

    /**
     * @param written whether a client has changed something, or may have
     * @param commands the writing commands that were called, also in vain
     */
    public record Verdict(boolean written, Set<String> commands) {}

    /** Whether a command writes, as the server describes it. */
    private final Map<String, Boolean> described = new HashMap<>();

    private Reading last;
    private boolean lastHadCalls;
    /** The harmless calls of the last reading whose changes may show only in the next one. */
    private long lastHarmless;

    private Trust trust = Trust.UNPROVEN;

    WriteCounts(Reading first) {
        this.last = first;
    }

    /** Begins to count from these answers to the {@link #QUESTIONS}. */
    public static WriteCounts from(List<Reply> answers, ServerConnection server)
            throws RetryLaterException, InterruptedException {
        WriteCounts counts = new WriteCounts(Reading.of(answers));
        counts.describe(counts.last, server);
        return counts;
    }

    /** Whether these answers to the {@link #QUESTIONS} show a counter. A count of changes that stands at 0 may be a constant. */
    public static boolean areShown(List<Reply> answers) {
        Reading reading = Reading.of(answers);
        return !reading.calls().isEmpty() || reading.changes() > 0;
    }

    /** Judges the time since the last reading, by these answers to the {@link #QUESTIONS}. */
    public Verdict next(List<Reply> answers, ServerConnection server) throws RetryLaterException, InterruptedException {
        Reading now = Reading.of(answers);
        describe(now, server);
        return next(now);
    }

    Verdict next(Reading now) {
        Reading before = last;
        Set<String> commands = new TreeSet<>();
        now.calls().forEach((name, calls) -> {
            if (calls > before.calls(name) && described.computeIfAbsent(name, WriteCounts::isKnownToWrite)) {
                commands.add(name);
            }
        });
        // CONFIG RESETSTAT hides the calls before it.
        boolean allCounted = !now.calls().isEmpty()
                && !before.calls().isEmpty()
                && before.calls().entrySet().stream().allMatch(each -> now.calls(each.getKey()) >= each.getValue());
        boolean called = !allCounted || !commands.isEmpty();
        boolean onlyPolls = commands.stream().allMatch(WriteCounts::isPoll);
        long changes = changesBetween(before, now);
        long harmless = now.harmlessCalls() - before.harmlessCalls();
        boolean written;
        if (changes < 0) {
            written = called || lastHadCalls;
        } else if (changes > 0) {
            trust = Trust.PROVEN;
            written = called || lastHadCalls || changes > harmless + lastHarmless;
        } else {
            trust = trust == Trust.UNPROVEN && !onlyPolls ? Trust.DOUBTED : trust;
            written = called && trust == Trust.DOUBTED;
        }
        last = now;
        lastHadCalls = called && !written;
        lastHarmless = Math.max(0, harmless - Math.max(0, changes));
        return new Verdict(written, commands);
    }

    /** Negative if the server does not show them, or a save has hidden them. */
    private static long changesBetween(Reading before, Reading now) {
        if (before.changes() < 0 || now.changes() < 0) {
            return -1;
        }
        boolean sameSave = now.saves() == before.saves();
        if (now.savedAt() == before.savedAt() && now.changes() >= before.changes() && (sameSave || now.saving())) {
            return now.changes() - before.changes();
        }
        // The end of a save leaves the changes since its beginning.
        return before.saving() && sameSave && now.changes() == 0 ? 0 : -1;
    }

    /** Asks about the commands that the server has not run before. */
    private void describe(Reading reading, ServerConnection server) throws RetryLaterException, InterruptedException {
        List<String> names = reading.calls().keySet().stream()
                .filter(name -> !described.containsKey(name))
                .toList();
        if (names.isEmpty()) {
            return;
        }
        Reply answer = server.askOrError(
                Stream.concat(Stream.of("COMMAND", "INFO"), names.stream()).toArray(String[]::new));
        for (int i = 0; i < names.size(); i++) {
            List<Reply> facts = answer.element(i).elements();
            described.put(names.get(i), facts.size() > 2 ? hasWriteFlag(facts.get(2)) : isKnownToWrite(names.get(i)));
        }
    }

    private static boolean hasWriteFlag(Reply flags) {
        return flags.elements().stream().anyMatch(flag -> "write".equals(flag.string()));
    }

    /** Whether consumers call this command to look for work. */
    public static boolean isPoll(String name) {
        return POLLS.matcher(name).matches();
    }

    /** For a command that is renamed, or a server that does not describe its commands. */
    public static boolean isKnownToWrite(String name) {
        String words = name.replace('|', ' ');
        return REWRITTEN.matcher(name).matches()
                || (!HARMLESS.matcher(name).matches()
                        && Arrays.stream(ReplicatedCommand.values())
                                .anyMatch(command -> command.words().equalsIgnoreCase(words)));
    }
}
