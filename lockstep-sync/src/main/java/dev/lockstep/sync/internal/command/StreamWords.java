package dev.lockstep.sync.internal.command;

/** Finds and removes the options of commands on streams. */
public final class StreamWords {

    private StreamWords() {}

    /** The place of the entry's id in an XADD. */
    public static int id(CommandWords xadd) {
        int i = 2;
        for (int length = optionLength(xadd, i); length > 0; length = optionLength(xadd, i)) {
            i += length;
        }
        return i;
    }

    /** The place of an option of an XADD or XTRIM; -1 if the command does not have it. */
    public static int option(CommandWords words, String name) {
        int i = 2;
        while (i < words.count() && optionLength(words, i) > 0) {
            if (words.is(i, name)) {
                return i;
            }
            i += optionLength(words, i);
        }
        return -1;
    }

    /** An XADD or XTRIM without an option and its arguments; the same object if it does not have it. */
    static CommandWords without(CommandWords words, String name) {
        int at = option(words, name);
        return at < 0
                ? words
                : new CommandBuilder(words.name())
                        .part(words, 1, at)
                        .rest(words, at + optionLength(words, at))
                        .words();
    }

    /** An XSETID, XGROUP CREATE or XGROUP SETID without the counters that Redis 7.0 added. */
    static CommandWords withoutCounters(ReplicatedCommand command, CommandWords words) {
        int options = command == ReplicatedCommand.XSETID ? 3 : 5;
        CommandBuilder line = new CommandBuilder(words.name()).part(words, 1, options);
        for (int i = options; i < words.count(); i++) {
            if (words.is(i, "ENTRIESREAD") || words.is(i, "ENTRIESADDED") || words.is(i, "MAXDELETEDID")) {
                i++;
            } else {
                line.add(words, i);
            }
        }
        return line.words();
    }

    /** How many words the option at this place has; 0 if none begins there. */
    private static int optionLength(CommandWords words, int i) {
        if (words.is(i, "NOMKSTREAM") || words.is(i, "KEEPREF") || words.is(i, "DELREF") || words.is(i, "ACKED")) {
            return 1;
        }
        if (words.is(i, "MAXLEN") || words.is(i, "MINID")) {
            return words.is(i + 1, "=") || words.is(i + 1, "~") ? 3 : 2;
        }
        return words.is(i, "IDMP") ? 3 : words.is(i, "IDMPAUTO") || words.is(i, "LIMIT") ? 2 : 0;
    }
}
