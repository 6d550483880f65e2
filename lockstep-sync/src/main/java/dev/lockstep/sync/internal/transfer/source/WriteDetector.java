package dev.lockstep.sync.internal.transfer.source;

import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.CommandStats;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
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
    /* There are two signals. INFO commandstats counts each call of a write command, even a call that changes nothing, such as LPOP on an
     * empty list. The change counter, rdb_changes_since_last_save, counts only real changes, and no expiry, eviction or PUBLISH. But a save
     * resets it, and a managed service may show a constant. So a call counts as a write unless the change counter contradicts it.
     *
     * A sample reads the change counter first, and then the calls. A write between the two shows as a call in this sample, and as a change
     * only in the next. Calls that no change has explained are therefore carried over to the next sample. */

    /** The commands of one sample, in this order. */
    public static final List<RespCommand> SAMPLE_COMMANDS = List.of(RespCommand.INFO, RespCommand.INFO_COMMANDSTATS);

    /** Write commands that are replicated under another name, such as BLPOP as LPOP. */
    private static final Pattern REWRITTEN =
            Pattern.compile("b[lrz].*pop.*|blmove|[lz]mpop|spop|h?incrbyfloat|migrate|xreadgroup|xautoclaim|xgroup");

    /** Commands that are replicated but do not count as writes. The commands that a script runs have their own entries in commandstats. */
    private static final Pattern REPLICATED_NON_WRITES =
            Pattern.compile("ping|select|multi|exec|s?publish|replconf|pfcount|eval.*|fcall.*|script.*|cluster.*");

    /** Commands that consume or remove data, and change nothing if there is none. */
    private static final Pattern CONSUMING_COMMANDS = Pattern.compile(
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
     * The counters at one point in time.
     *
     * @param calls the number of calls by command name; empty if the server does not show them
     * @param changes the change counter; negative if the server does not show it
     * @param saves how many saves have begun, as far as the server shows it
     * @param countsExec whether a transaction that contains INFO increments the change counter, as in Redis 6.0. Lockstep itself sends such
     *     transactions.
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

        /** Parses a numeric field. A managed service may omit it, or show text instead. */
        private static long number(InfoText info, String name, long otherwise) {
            String value = info.field(name);
            return value != null && value.matches("\\d{1,18}") ? Long.parseLong(value) : otherwise;
        }

        /** The calls that may increment the change counter without changing data. PFCOUNT does so when it caches its result. */
        long harmlessCalls() {
            return calls("pfcount") + (countsExec ? calls("exec") : 0);
        }

        long calls(String command) {
            return calls.getOrDefault(command, 0L);
        }
    }

    /**
     * The result for the time between two samples.
     *
     * @param written whether a client has changed something, or may have
     * @param commands the write commands that were called, even if they changed nothing
     */
    public record Verdict(boolean written, Set<String> commands) {}

    /** Whether a command writes, as the server describes it. */
    private final Map<String, Boolean> isWriteByCommand = new HashMap<>();

    private CounterSample last;

    // Carried over from the last sample: its write calls and its harmless calls that no change has matched yet.
    private boolean hasUnconfirmedCalls;
    private long pendingHarmlessCalls;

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

    /** Whether a sample has command statistics or a positive change counter. A change counter of 0 may be a constant. */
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
        boolean mayHaveWriteCalls = !commands.isEmpty() || !countsAllCalls(before, current);
        boolean onlyConsuming = commands.stream().allMatch(WriteDetector::isConsumingCommand);
        long changes = changesBetween(before, current);
        long harmless = current.harmlessCalls() - before.harmlessCalls();
        boolean written;
        if (changes < 0) { // without the counter, the calls decide
            written = mayHaveWriteCalls || hasUnconfirmedCalls;
        } else if (changes > 0) { // a write, unless harmless calls alone explain the growth
            changeCounter = CounterState.WORKING;
            written = mayHaveWriteCalls || hasUnconfirmedCalls || changes > harmless + pendingHarmlessCalls;
        } else { // calls without a change count only if the counter seems not to work
            if (changeCounter == CounterState.UNKNOWN && !onlyConsuming) {
                changeCounter = CounterState.LIKELY_CONSTANT;
            }
            written = mayHaveWriteCalls && changeCounter == CounterState.LIKELY_CONSTANT;
        }
        last = current;
        hasUnconfirmedCalls = mayHaveWriteCalls && !written;
        pendingHarmlessCalls = Math.max(0, harmless - Math.max(0, changes));
        return new Verdict(written, commands);
    }

    /** False if the statistics are missing, or CONFIG RESETSTAT has lowered a count. */
    private static boolean countsAllCalls(CounterSample before, CounterSample current) {
        return !current.calls().isEmpty()
                && !before.calls().isEmpty()
                && before.calls().entrySet().stream().allMatch(each -> current.calls(each.getKey()) >= each.getValue());
    }

    /** The number of changes between two samples; -1 if the server does not show it, or a save has reset the counter. */
    private static long changesBetween(CounterSample before, CounterSample current) {
        if (before.changes() < 0 || current.changes() < 0) {
            return -1;
        }
        boolean sameSave = current.saves() == before.saves();
        boolean hasNoSaveFinished =
                current.savedAtSeconds() == before.savedAtSeconds() && (sameSave || current.saving());
        if (hasNoSaveFinished && current.changes() >= before.changes()) {
            return current.changes() - before.changes();
        }
        // A finished save leaves in the counter the changes made since the save began. So 0 after a save that was
        // already running means no change.
        return before.saving() && sameSave && current.changes() == 0 ? 0 : -1;
    }

    /** Uses COMMAND INFO to find out which of the newly seen commands are writes. */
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

    /** Whether a command, such as LPOP, changes nothing if there is no data. Idle consumers call such commands all the time. */
    public static boolean isConsumingCommand(String name) {
        return CONSUMING_COMMANDS.matcher(name).matches();
    }

    /** Whether a command writes, by the built-in lists. The fallback if COMMAND INFO does not describe the command. */
    public static boolean isKnownToWrite(String name) {
        String words = name.replace('|', ' ');
        return REWRITTEN.matcher(name).matches()
                || (!REPLICATED_NON_WRITES.matcher(name).matches()
                        && Arrays.stream(ReplicatedCommand.values())
                                .anyMatch(command -> command.commandName().equalsIgnoreCase(words)));
    }
}
