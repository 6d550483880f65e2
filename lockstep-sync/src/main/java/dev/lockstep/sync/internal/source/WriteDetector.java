package dev.lockstep.sync.internal.source;

import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.RespCommand;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.server.CommandStats;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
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

/** Detects from one server's INFO counters whether a client has written there between two samples. Confined to one thread at a time. */
public final class WriteDetector {
    /* There are two signals. INFO commandstats counts each call of a write command, even a poll that finds nothing.
     * rdb_changes_since_last_save counts only real changes, and no expiry, eviction or PUBLISH. But a save resets it, and a managed service
     * may show a constant. So a call counts as a write unless the change counter contradicts it.
     *
     * A write may come between the two commands of one sample. Its call then shows one sample before its change. */

    /** The commands of one sample, in this order. */
    public static final List<RespCommand> SAMPLE_COMMANDS =
            List.of(RespCommand.of("INFO"), RespCommand.of("INFO", "commandstats"));

    /** Writing commands that reach replicas under another name. */
    private static final Pattern REWRITTEN =
            Pattern.compile("b[lrz].*pop.*|blmove|[lz]mpop|spop|h?incrbyfloat|migrate|xreadgroup|xautoclaim|xgroup");

    /** Commands that reach replicas and change no value. What a script writes is counted by itself. */
    private static final Pattern HARMLESS =
            Pattern.compile("ping|select|multi|exec|s?publish|replconf|pfcount|eval.*|fcall.*|script.*|cluster.*");

    /** Commands that take something, and change nothing if nothing is there. */
    private static final Pattern POLLS = Pattern.compile(
            "b?[lrsz]m?pop.*|b?[ls]move|[lsz]rem.*|[lx]trim|[hx]?del|unlink|getdel|xreadgroup|x(auto)?claim|xack");

    /** Whether {@code rdb_changes_since_last_save} is known to work on this server. */
    private enum CounterState {
        UNKNOWN,
        /** It has grown. */
        WORKING,
        /** It has never grown, not even after a command that usually changes something. */
        LIKELY_CONSTANT
    }

    /**
     * @param calls by command; empty if the server does not show them
     * @param changes since the last save; negative if the server does not show them
     * @param saves how many saves have begun, as far as the server shows it
     * @param countsExec whether a transaction with an INFO counts as a change, as in Redis 6.0. The copy sends such transactions
     */
    record CounterSample(
            Map<String, Long> calls,
            long changes,
            long savedAtSeconds,
            long saves,
            boolean saving,
            boolean countsExec) {

        static CounterSample of(List<Reply> replies) {
            InfoText info = replies.get(0).info();
            Map<String, Long> calls = CommandStats.calls(replies.get(1).info().text());
            return new CounterSample(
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
    private final Map<String, Boolean> isWriteByCommand = new HashMap<>();

    private CounterSample last;
    private boolean lastHadCalls;
    /** The harmless calls of the last sample whose changes may show only in the next one. */
    private long lastHarmless;

    private CounterState changeCounter = CounterState.UNKNOWN;

    WriteDetector(CounterSample first) {
        this.last = first;
    }

    /** Begins to count from these answers to the {@link #SAMPLE_COMMANDS}. */
    public static WriteDetector from(List<Reply> replies, ServerConnection server)
            throws RetryLaterException, InterruptedException {
        WriteDetector detector = new WriteDetector(CounterSample.of(replies));
        detector.lookUpNewCommands(detector.last, server);
        return detector;
    }

    /** Whether these answers to the {@link #SAMPLE_COMMANDS} show a counter. A count of changes that stands at 0 may be a constant. */
    public static boolean hasUsableCounters(List<Reply> replies) {
        CounterSample sample = CounterSample.of(replies);
        return !sample.calls().isEmpty() || sample.changes() > 0;
    }

    /** Evaluates the time since the last sample, from these replies to the {@link #SAMPLE_COMMANDS}. */
    public Verdict next(List<Reply> replies, ServerConnection server) throws RetryLaterException, InterruptedException {
        CounterSample current = CounterSample.of(replies);
        lookUpNewCommands(current, server);
        return next(current);
    }

    Verdict next(CounterSample current) {
        CounterSample before = last;
        Set<String> commands = new TreeSet<>();
        current.calls().forEach((name, calls) -> {
            if (calls > before.calls(name) && isWriteByCommand.computeIfAbsent(name, WriteDetector::isKnownToWrite)) {
                commands.add(name);
            }
        });
        // CONFIG RESETSTAT hides the calls before it.
        boolean allCounted = !current.calls().isEmpty()
                && !before.calls().isEmpty()
                && before.calls().entrySet().stream().allMatch(each -> current.calls(each.getKey()) >= each.getValue());
        boolean called = !allCounted || !commands.isEmpty();
        boolean onlyPolls = commands.stream().allMatch(WriteDetector::isPoll);
        long changes = changesBetween(before, current);
        long harmless = current.harmlessCalls() - before.harmlessCalls();
        boolean written;
        if (changes < 0) {
            written = called || lastHadCalls;
        } else if (changes > 0) {
            changeCounter = CounterState.WORKING;
            written = called || lastHadCalls || changes > harmless + lastHarmless;
        } else {
            changeCounter =
                    changeCounter == CounterState.UNKNOWN && !onlyPolls ? CounterState.LIKELY_CONSTANT : changeCounter;
            written = called && changeCounter == CounterState.LIKELY_CONSTANT;
        }
        last = current;
        lastHadCalls = called && !written;
        lastHarmless = Math.max(0, harmless - Math.max(0, changes));
        return new Verdict(written, commands);
    }

    /** Negative if the server does not show them, or a save has hidden them. */
    private static long changesBetween(CounterSample before, CounterSample current) {
        if (before.changes() < 0 || current.changes() < 0) {
            return -1;
        }
        boolean sameSave = current.saves() == before.saves();
        if (current.savedAtSeconds() == before.savedAtSeconds()
                && current.changes() >= before.changes()
                && (sameSave || current.saving())) {
            return current.changes() - before.changes();
        }
        // The end of a save leaves the changes since its beginning.
        return before.saving() && sameSave && current.changes() == 0 ? 0 : -1;
    }

    /** Asks about the commands that the server has not run before. */
    private void lookUpNewCommands(CounterSample sample, ServerConnection server)
            throws RetryLaterException, InterruptedException {
        List<String> names = sample.calls().keySet().stream()
                .filter(name -> !isWriteByCommand.containsKey(name))
                .toList();
        if (names.isEmpty()) {
            return;
        }
        Reply reply = server.callOrError(
                Stream.concat(Stream.of("COMMAND", "INFO"), names.stream()).toArray(String[]::new));
        for (int i = 0; i < names.size(); i++) {
            List<Reply> commandInfo = reply.element(i).elements();
            isWriteByCommand.put(
                    names.get(i),
                    commandInfo.size() > 2 ? hasWriteFlag(commandInfo.get(2)) : isKnownToWrite(names.get(i)));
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
                                .anyMatch(command -> command.commandName().equalsIgnoreCase(words)));
    }
}
