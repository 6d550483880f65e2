package dev.lockstep.sync.internal.command;

import static dev.lockstep.sync.internal.command.Resp.ascii;

/**
 * The form in which a replicated command has the same effect on an equal copy as at the source, whatever the target's clock says
 * and whatever wrote the key before.
 *
 * <p>The source has checked a command's condition already, or it would not have sent the command. A second check could only fail
 * wrongly: on a key that the full copy brought with a later expiry time, or that the target has expired. So {@code NX}, {@code XX},
 * {@code GT}, {@code LT} and their like are dropped, and a key that must not exist is replaced. Times become absolute milliseconds,
 * since servers before 7.0 send relative ones. The conditions of ZADD and of hash field times stay: they apply to each member or
 * field, and an equal copy decides them alike.
 */
public final class PlainForm {

    private PlainForm() {}

    /**
     * The plain form of a command; the same object if it is plain already.
     *
     * @param database the selected one
     * @param now when the source executed the command, in milliseconds since 1970; used for relative times
     * @throws IndexOutOfBoundsException if a word is missing, or is an option that is not known
     * @throws IllegalArgumentException if the command leaves a choice to the server that executes it
     * @throws NumberFormatException if a word is not the number that it has to be
     * @throws ArithmeticException if a time is out of all bounds
     */
    public static CommandWords of(ReplicatedCommand command, CommandWords words, int database, long now) {
        return switch (command) {
            case SET -> set(words, now);
            case SETNX, GETSET -> rename("SET", words);
            case SETEX -> timed(words, now + seconds(words, 2));
            case PSETEX -> timed(words, now + words.number(2));
            case GETEX -> getex(words, now);
            case GETDEL, DELEX, DELIFEQ ->
                new CommandBuilder("DEL").add(words, 1).words();
            case MSETNX -> rename("MSET", words);
            case MSETEX -> msetex(words, now);
            case EXPIRE -> expireAt(words, now + seconds(words, 2));
            case PEXPIRE -> expireAt(words, now + words.number(2));
            case EXPIREAT -> expireAt(words, seconds(words, 2));
            case PEXPIREAT -> words.count() == 3 ? words : expireAt(words, words.number(2));
            case RENAMENX -> rename("RENAME", words);
            case COPY -> copy(words, database);
            case RESTORE, RESTORE_ASKING -> restore(words, now);
            case HEXPIRE -> fieldsExpireAt(words, now + seconds(words, 2));
            case HPEXPIRE -> fieldsExpireAt(words, now + words.number(2));
            case HEXPIREAT -> fieldsExpireAt(words, seconds(words, 2));
            case HPEXPIREAT -> ElementWords.expiring(words, "FIELDS");
            case SPEXPIREAT -> ElementWords.expiring(words, "MEMBERS");
            case SADDEX -> ElementWords.setting(words, "MEMBERS", 1, now);
            case BITROAROP -> rename("BITOP", words);
            case HGETDEL ->
                new CommandBuilder("HDEL")
                        .add(words, 1)
                        .rest(words, fields(words, 2) + 2)
                        .words();
            case HGETEX -> hgetex(words, now);
            case HSETEX -> ElementWords.setting(words, "FIELDS", 2, now);
            case XADD -> xadd(words);
            case XTRIM -> withoutLimit(words);
            case FUNCTION_LOAD -> words.is(2, "REPLACE") ? words : functions(words, "LOAD", true);
            case FUNCTION_RESTORE -> functions(words, "RESTORE", false);
            default -> words;
        };
    }

    /** Whether a command sets a relative expiry time. */
    public static boolean hasRelativeExpiry(ReplicatedCommand command, CommandWords words) {
        return switch (command) {
            case SETEX, PSETEX, EXPIRE, PEXPIRE, HEXPIRE, HPEXPIRE -> true;
            case SET, GETEX, HGETEX, HSETEX, MSETEX -> {
                int options = command == ReplicatedCommand.SET
                        ? 3
                        : command == ReplicatedCommand.MSETEX ? Math.toIntExact(2 + 2 * words.number(1)) : 2;
                boolean found = false;
                for (int i = options; i + 1 < words.count() && !found && !words.is(i, "FIELDS"); i++) {
                    found = words.is(i, "EX") || words.is(i, "PX");
                }
                yield found;
            }
            case RESTORE, RESTORE_ASKING -> !restoreHas(words, "ABSTTL") && words.number(2) != 0;
            default -> false;
        };
    }

    /** Whether a word is {@code EX}, {@code PX}, {@code EXAT} or {@code PXAT}, which a number follows. */
    static boolean isTime(CommandWords words, int place) {
        return words.is(place, "EX") || words.is(place, "PX") || words.is(place, "EXAT") || words.is(place, "PXAT");
    }

    static long time(CommandWords words, int place, long now) {
        boolean inSeconds = words.is(place, "EX") || words.is(place, "EXAT");
        long number = inSeconds ? seconds(words, place + 1) : words.number(place + 1);
        return words.is(place, "EX") || words.is(place, "PX") ? now + number : number;
    }

    private static long seconds(CommandWords words, int place) {
        return Math.multiplyExact(words.number(place), 1000L);
    }

    private static CommandWords rename(String name, CommandWords words) {
        return words.with(0, ascii(name));
    }

    private static CommandWords set(CommandWords words, long now) {
        if (words.count() == 3
                || (words.count() == 5 && words.is(3, "PXAT"))
                || (words.count() == 4 && words.is(3, "KEEPTTL"))) {
            return words;
        }
        CommandBuilder line = new CommandBuilder("SET").add(words, 1).add(words, 2);
        for (int i = 3; i < words.count(); i++) {
            if (isTime(words, i)) {
                line.add("PXAT").add(time(words, i, now));
                i++;
            } else if (words.is(i, "KEEPTTL")) {
                line.add("KEEPTTL");
            } else if (words.is(i, "IFEQ") || words.is(i, "IFNE") || words.is(i, "IFDEQ") || words.is(i, "IFDNE")) {
                i++;
            } else if (!words.is(i, "NX") && !words.is(i, "XX") && !words.is(i, "GET")) {
                throw unknownOption(i);
            }
        }
        return line.words();
    }

    private static CommandWords timed(CommandWords words, long at) {
        return new CommandBuilder("SET")
                .add(words, 1)
                .add(words, 3)
                .add("PXAT")
                .add(at)
                .words();
    }

    private static CommandWords getex(CommandWords words, long now) {
        if (words.is(2, "PERSIST")) {
            return new CommandBuilder("PERSIST").add(words, 1).words();
        }
        if (!isTime(words, 2)) {
            throw unknownOption(2);
        }
        return expireAt(words, time(words, 2, now));
    }

    private static CommandWords msetex(CommandWords words, long now) {
        long pairs = words.number(1);
        CommandBuilder line = new CommandBuilder("MSETEX");
        int i = 1;
        for (; i < 2 + 2 * pairs; i++) {
            line.add(words, i);
        }
        for (; i < words.count(); i++) {
            if (isTime(words, i)) {
                line.add("PXAT").add(time(words, i, now));
                i++;
            } else if (words.is(i, "KEEPTTL")) {
                line.add("KEEPTTL");
            } else if (!words.is(i, "NX") && !words.is(i, "XX")) {
                throw unknownOption(i);
            }
        }
        return line.words();
    }

    private static CommandWords expireAt(CommandWords words, long at) {
        return new CommandBuilder("PEXPIREAT").add(words, 1).add(at).words();
    }

    private static CommandWords copy(CommandWords words, int database) {
        CommandBuilder line = new CommandBuilder("COPY").add(words, 1).add(words, 2);
        for (int i = 3; i < words.count(); i++) {
            if (words.is(i, "DB")) {
                long other = words.number(++i);
                if (other != database) {
                    line.add("DB").add(other);
                }
            } else if (!words.is(i, "REPLACE")) {
                throw unknownOption(i);
            }
        }
        return line.add("REPLACE").words();
    }

    private static CommandWords restore(CommandWords words, long now) {
        boolean absolute = restoreHas(words, "ABSTTL");
        boolean replaces = restoreHas(words, "REPLACE");
        long ttl = words.number(2);
        if (words.is(0, "RESTORE") && replaces && (absolute || ttl == 0)) {
            return words;
        }
        CommandBuilder line = new CommandBuilder("RESTORE").add(words, 1).add(absolute || ttl == 0 ? ttl : now + ttl);
        line.rest(words, 3);
        if (!replaces) {
            line.add("REPLACE");
        }
        if (!absolute) {
            line.add("ABSTTL");
        }
        return line.words();
    }

    private static boolean restoreHas(CommandWords words, String option) {
        for (int i = 4; i < words.count(); i++) {
            if (words.is(i, option)) {
                return true;
            }
        }
        return false;
    }

    /** The index of the word FIELDS. */
    private static int fields(CommandWords words, int from) {
        int at = from;
        while (!words.is(at, "FIELDS")) {
            at++;
        }
        return at;
    }

    private static CommandWords fieldsExpireAt(CommandWords words, long at) {
        fields(words, 3);
        return new CommandBuilder("HPEXPIREAT")
                .add(words, 1)
                .add(at)
                .rest(words, 3)
                .words();
    }

    private static CommandWords hgetex(CommandWords words, long now) {
        if (words.is(2, "PERSIST")) {
            return new CommandBuilder("HPERSIST")
                    .add(words, 1)
                    .rest(words, fields(words, 3))
                    .words();
        }
        if (!isTime(words, 2)) {
            throw unknownOption(2);
        }
        return new CommandBuilder("HPEXPIREAT")
                .add(words, 1)
                .add(time(words, 2, now))
                .rest(words, fields(words, 4))
                .words();
    }

    private static CommandWords xadd(CommandWords words) {
        if (words.text(StreamWords.id(words)).endsWith("*")) {
            throw new IllegalArgumentException("the source has not put in the id of the entry");
        }
        return withoutLimit(words);
    }

    /**
     * The source turns an approximate trim into an exact one, but leaves LIMIT in the command. A server accepts that only from its
     * primary, since an exact trim takes no limit.
     */
    private static CommandWords withoutLimit(CommandWords words) {
        return StreamWords.without(words, "LIMIT");
    }

    /** Adds REPLACE, so that the same command from several source shards is not an error. */
    private static CommandWords functions(CommandWords words, String verb, boolean optionFirst) {
        if (!optionFirst && words.count() > 3 && !words.is(3, "APPEND")) {
            return words;
        }
        CommandBuilder line = new CommandBuilder("FUNCTION").add(verb);
        return optionFirst
                ? line.add("REPLACE").add(words, 2).words()
                : line.add(words, 2).add("REPLACE").words();
    }

    static IndexOutOfBoundsException unknownOption(int place) {
        return new IndexOutOfBoundsException("word " + place + " is not an option of this command that is known");
    }
}
