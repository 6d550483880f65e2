package dev.lockstep.client;

import io.lettuce.core.RedisException;
import java.util.List;
import java.util.stream.Collectors;

/** Lockstep split a command over several slots or shards of a Redis Cluster, and some parts failed. The others were executed. */
public final class PartlyFailedException extends RedisException {

    private static final long serialVersionUID = 1L;

    /**
     * A part that failed.
     *
     * @param about the part's keys or its shard, as text
     * @param why the exception of this part alone, such as a {@link NotSentException} or an {@link OutcomeUnknownException}
     */
    public record Failure(String about, Throwable why) {}

    private final transient List<Failure> failures;

    public PartlyFailedException(String command, int parts, List<Failure> failures) {
        super(formatMessage(command, parts, failures), failures.getFirst().why());
        this.failures = List.copyOf(failures);
        failures.stream().skip(1).forEach(failure -> addSuppressed(failure.why()));
    }

    private static String formatMessage(String command, int parts, List<Failure> failures) {
        boolean several = failures.size() > 1;
        return command + " was split across cluster slots or shards, and " + failures.size() + " of " + parts
                + (parts == 1 ? " part" : " parts") + " failed"
                + (failures.size() < parts ? ". The remaining parts were executed" : "")
                + (several ? ". Failed parts: " : ". Failed part: ")
                + failures.stream()
                        .limit(3)
                        .map(failure -> "[" + failure.about() + "]")
                        .collect(Collectors.joining(", "))
                + (failures.size() > 3 ? " and " + (failures.size() - 3) + " more" : "")
                + (several ? ". See failures() for all errors. The first of these parts" : ". That part")
                + " reported \"" + failures.getFirst().why().getMessage() + "\"";
    }

    /** The parts that failed, in the order of their first keys. */
    public List<Failure> failures() {
        return failures;
    }
}
