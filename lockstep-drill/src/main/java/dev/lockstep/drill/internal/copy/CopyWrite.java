package dev.lockstep.drill.internal.copy;

import dev.lockstep.local.SampleLoad;
import java.util.ArrayList;
import java.util.List;

/**
 * One command or transaction that a copy drill sends to the source, with its expected effects on counters and lists, against which the
 * target is checked.
 */
final class CopyWrite {

    record Argument(String text, boolean isKey) {}

    record Increment(String key, long amount) {}

    private final String name;
    private final List<Argument> args = new ArrayList<>();
    private final List<Increment> increments = new ArrayList<>();
    private final List<String> pushed = new ArrayList<>();
    private final List<CopyWrite> parts = new ArrayList<>();

    private CopyWrite(String name) {
        this.name = name;
    }

    static CopyWrite of(String command) {
        return new CopyWrite(command);
    }

    static CopyWrite of(SampleLoad.Command command) {
        CopyWrite write = of(command.words().getFirst());
        command.words().stream().skip(1).forEach(arg -> write.args.add(new Argument(arg, arg.equals(command.key()))));
        return write;
    }

    /** Combines the writes into one MULTI/EXEC transaction. */
    static CopyWrite transaction(List<CopyWrite> parts) {
        CopyWrite transaction = new CopyWrite("MULTI");
        transaction.parts.addAll(parts);
        parts.forEach(part -> {
            transaction.increments.addAll(part.increments);
            transaction.pushed.addAll(part.pushed);
        });
        return transaction;
    }

    /** Wraps this single write in a script that runs it in another database, so that the connection stays in database 0. */
    CopyWrite inDatabase(int database) {
        CopyWrite script = of("EVAL")
                .args("redis.call('SELECT', ARGV[1]) return redis.call(unpack(ARGV, 2))", 1)
                .key(firstKey())
                .args(database, name);
        args.forEach(arg -> script.args(arg.text()));
        return script;
    }

    CopyWrite key(String key) {
        args.add(new Argument(key, true));
        return this;
    }

    CopyWrite args(Object... values) {
        for (Object arg : values) {
            args.add(new Argument(String.valueOf(arg), false));
        }
        return this;
    }

    /** Notes that this write increments a counter. */
    CopyWrite expectIncrement(String key, long amount) {
        increments.add(new Increment(key, amount));
        return this;
    }

    /** Notes that this write adds a unique element to a list. */
    CopyWrite expectPush(String element) {
        pushed.add(element);
        return this;
    }

    String name() {
        return name;
    }

    List<Argument> args() {
        return args;
    }

    List<Increment> increments() {
        return increments;
    }

    List<String> pushed() {
        return pushed;
    }

    /** The writes of a transaction; empty for a single write. */
    List<CopyWrite> parts() {
        return parts;
    }

    String firstKey() {
        return parts.isEmpty()
                ? args.stream()
                        .filter(Argument::isKey)
                        .findFirst()
                        .orElseThrow()
                        .text()
                : parts.getFirst().firstKey();
    }

    @Override
    public String toString() {
        return name + (parts.isEmpty() ? "" : " " + parts);
    }
}
