package dev.lockstep.format.internal.command;

/** Finds and removes options of Redis Streams commands such as XADD and XTRIM. */
public final class StreamCommandOptions {

    private StreamCommandOptions() {}

    /** The argument index of the entry ID in an XADD. */
    public static int indexOfEntryId(RespCommand xadd) {
        int i = 2;
        for (int length = optionLength(xadd, i); length > 0; length = optionLength(xadd, i)) {
            i += length;
        }
        return i;
    }

    /** The argument index of an option of XADD or XTRIM; -1 if it is absent. */
    public static int indexOfOption(RespCommand args, String name) {
        int i = 2;
        while (i < args.argCount() && optionLength(args, i) > 0) {
            if (args.argEquals(i, name)) {
                return i;
            }
            i += optionLength(args, i);
        }
        return -1;
    }

    /** An XADD or XTRIM without an option and its arguments; the same object if it does not have it. */
    static RespCommand withoutOption(RespCommand args, String name) {
        int index = indexOfOption(args, name);
        return index < 0
                ? args
                : new CommandBuilder(args.name())
                        .addRange(args, 1, index)
                        .addRemaining(args, index + optionLength(args, index))
                        .build();
    }

    /** An XSETID, XGROUP CREATE or XGROUP SETID without the counters that Redis 7.0 added. */
    static RespCommand withoutCounters(ReplicatedCommand command, RespCommand args) {
        int optionsStart = command == ReplicatedCommand.XSETID ? 3 : 5;
        CommandBuilder builder = new CommandBuilder(args.name()).addRange(args, 1, optionsStart);
        for (int i = optionsStart; i < args.argCount(); i++) {
            if (args.argEquals(i, "ENTRIESREAD")
                    || args.argEquals(i, "ENTRIESADDED")
                    || args.argEquals(i, "MAXDELETEDID")) {
                i++;
            } else {
                builder.add(args, i);
            }
        }
        return builder.build();
    }

    /** How many arguments the option at this index takes up; 0 if none starts there. */
    private static int optionLength(RespCommand args, int i) {
        if (args.argEquals(i, "NOMKSTREAM")
                || args.argEquals(i, "KEEPREF")
                || args.argEquals(i, "DELREF")
                || args.argEquals(i, "ACKED")) {
            return 1;
        }
        if (args.argEquals(i, "MAXLEN") || args.argEquals(i, "MINID")) {
            return args.argEquals(i + 1, "=") || args.argEquals(i + 1, "~") ? 3 : 2;
        }
        if (args.argEquals(i, "IDMP")) {
            return 3;
        }
        return args.argEquals(i, "IDMPAUTO") || args.argEquals(i, "LIMIT") ? 2 : 0;
    }
}
