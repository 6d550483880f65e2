package dev.lockstep.drill.internal.copy;

import dev.lockstep.local.SampleLoad;
import java.util.ArrayList;
import java.util.List;

/** One write or one transaction for the source of a copy: its words, and the effects that the ledger records. */
final class CopyWrite {

    /** One word of a command. */
    record Word(String text, boolean isKey) {}

    /** An increment of a counter. */
    record Count(String key, long by) {}

    private final String name;
    private final List<Word> words = new ArrayList<>();
    private final List<Count> counts = new ArrayList<>();
    private final List<String> pushed = new ArrayList<>();
    private final List<CopyWrite> parts = new ArrayList<>();

    private CopyWrite(String name) {
        this.name = name;
    }

    static CopyWrite of(String command) {
        return new CopyWrite(command);
    }

    static CopyWrite of(SampleLoad.Command command) {
        CopyWrite write = of(command.words().get(0));
        command.words().stream().skip(1).forEach(word -> write.words.add(new Word(word, word.equals(command.key()))));
        return write;
    }

    /** A transaction of these. */
    static CopyWrite together(List<CopyWrite> parts) {
        CopyWrite all = new CopyWrite("MULTI");
        all.parts.addAll(parts);
        parts.forEach(part -> {
            all.counts.addAll(part.counts);
            all.pushed.addAll(part.pushed);
        });
        return all;
    }

    /** This single write in another database, by a script, so that the connection stays in database 0. */
    CopyWrite inDatabase(int database) {
        CopyWrite script = of("EVAL")
                .words("redis.call('SELECT', ARGV[1]) return redis.call(unpack(ARGV, 2))", 1)
                .key(someKey())
                .words(database, name);
        words.forEach(word -> script.words(word.text()));
        return script;
    }

    CopyWrite key(String key) {
        words.add(new Word(key, true));
        return this;
    }

    CopyWrite words(Object... more) {
        for (Object word : more) {
            words.add(new Word(String.valueOf(word), false));
        }
        return this;
    }

    /** Notes that this write increments a counter. */
    CopyWrite counts(String key, long by) {
        counts.add(new Count(key, by));
        return this;
    }

    /** Notes that this write adds a unique element to a list. */
    CopyWrite pushes(String element) {
        pushed.add(element);
        return this;
    }

    String name() {
        return name;
    }

    List<Word> words() {
        return words;
    }

    List<Count> counts() {
        return counts;
    }

    List<String> pushed() {
        return pushed;
    }

    /** The writes of a transaction; empty for a single write. */
    List<CopyWrite> parts() {
        return parts;
    }

    String someKey() {
        return parts.isEmpty()
                ? words.stream().filter(Word::isKey).findFirst().orElseThrow().text()
                : parts.get(0).someKey();
    }

    @Override
    public String toString() {
        return name + (parts.isEmpty() ? "" : " " + parts);
    }
}
