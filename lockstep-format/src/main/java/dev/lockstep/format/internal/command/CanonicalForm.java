package dev.lockstep.format.internal.command;

import static dev.lockstep.format.internal.command.Resp.ascii;

/**
 * Rewrites a replicated command into its canonical form, which has the same effect at the target as at the source, regardless of the
 * target's clock and of what wrote the key before.
 *
 * <p>The source has already checked the command's condition, or it would not have replicated it. A second check could only fail wrongly: on
 * a key that the full copy wrote with a later expiry time, or that the target has expired. So {@code NX}, {@code XX}, {@code GT},
 * {@code LT} and the like are dropped, and a key that must not exist is replaced. Expiry times become absolute milliseconds, since Redis
 * before 7.0 sends relative ones. The conditions of ZADD and of hash field expiry stay: they apply per member or field, and evaluate the
 * same on equal data.
 */
public final class CanonicalForm {

    /** The index of the first option in {@code RESTORE key ttl payload [options]}. */
    private static final int RESTORE_OPTIONS = 4;

    private CanonicalForm() {}

    /**
     * Returns the canonical form; the same object if the command is canonical already.
     *
     * @param database the selected database
     * @param nowMillis the epoch time at which the source ran the command; the base of relative times
     * @throws IndexOutOfBoundsException if an argument is missing, or is an unknown option
     * @throws IllegalArgumentException if the command leaves a choice to the server that runs it
     * @throws NumberFormatException if a numeric argument is malformed
     * @throws ArithmeticException if a time overflows
     */
    public static RespCommand of(ReplicatedCommand command, RespCommand args, int database, long nowMillis) {
        return switch (command) {
            case SET -> set(args, nowMillis);
            case SETNX, GETSET -> withName("SET", args);
            case SETEX -> setWithPxat(args, nowMillis + secondsToMillis(args, 2));
            case PSETEX -> setWithPxat(args, nowMillis + args.number(2));
            case GETEX -> getex(args, nowMillis);
            case GETDEL, DELEX, DELIFEQ ->
                new CommandBuilder("DEL").add(args, 1).build();
            case MSETNX -> withName("MSET", args);
            case MSETEX -> msetex(args, nowMillis);
            case EXPIRE -> expireAt(args, nowMillis + secondsToMillis(args, 2));
            case PEXPIRE -> expireAt(args, nowMillis + args.number(2));
            case EXPIREAT -> expireAt(args, secondsToMillis(args, 2));
            case PEXPIREAT -> args.argCount() == 3 ? args : expireAt(args, args.number(2));
            case RENAMENX -> withName("RENAME", args);
            case COPY -> copy(args, database);
            case RESTORE, RESTORE_ASKING -> restore(args, nowMillis);
            case HEXPIRE -> fieldsExpireAt(args, nowMillis + secondsToMillis(args, 2));
            case HPEXPIRE -> fieldsExpireAt(args, nowMillis + args.number(2));
            case HEXPIREAT -> fieldsExpireAt(args, secondsToMillis(args, 2));
            case HPEXPIREAT -> ElementCommandNormalizer.normalizeExpire(args, "FIELDS");
            case SPEXPIREAT -> ElementCommandNormalizer.normalizeExpire(args, "MEMBERS");
            case SADDEX -> ElementCommandNormalizer.normalizeSet(args, "MEMBERS", /* argsPerElement= */ 1, nowMillis);
            case BITROAROP -> withName("BITOP", args); // the same operation; clients may not send BITROAROP
            case HGETDEL ->
                new CommandBuilder("HDEL")
                        .add(args, 1)
                        .addRemaining(args, args.indexOfKeyword(2, "FIELDS") + 2)
                        .build();
            case HGETEX -> hgetex(args, nowMillis);
            case HSETEX -> ElementCommandNormalizer.normalizeSet(args, "FIELDS", /* argsPerElement= */ 2, nowMillis);
            case XADD -> xadd(args);
            case XTRIM -> withoutLimit(args);
            // With REPLACE, the same command from several source shards is not an error.
            case FUNCTION_LOAD -> functionLoad(args);
            case FUNCTION_RESTORE -> functionRestore(args);
            default -> args;
        };
    }

    public static boolean hasRelativeExpiry(ReplicatedCommand command, RespCommand args) {
        return switch (command) {
            case SETEX, PSETEX, EXPIRE, PEXPIRE, HEXPIRE, HPEXPIRE -> true;
            case SET -> hasRelativeOption(args, 3);
            case GETEX, HGETEX, HSETEX -> hasRelativeOption(args, 2);
            case MSETEX -> hasRelativeOption(args, indexOfMsetexOptions(args));
            case RESTORE, RESTORE_ASKING -> !args.hasKeyword(RESTORE_OPTIONS, "ABSTTL") && args.number(2) != 0;
            default -> false;
        };
    }

    private static boolean hasRelativeOption(RespCommand args, int optionsStart) {
        for (int i = optionsStart; i + 1 < args.argCount() && !args.argEquals(i, "FIELDS"); i++) {
            if (isRelativeOption(args, i)) {
                return true;
            }
        }
        return false;
    }

    /** Where the options begin in {@code MSETEX numkeys key value [key value …] [options]}. */
    static int indexOfMsetexOptions(RespCommand args) {
        return Math.toIntExact(2 + 2 * args.number(1));
    }

    private static boolean isRelativeOption(RespCommand args, int index) {
        return args.argEquals(index, "EX") || args.argEquals(index, "PX");
    }

    static boolean isExpiryOption(RespCommand args, int index) {
        return isRelativeOption(args, index) || args.argEquals(index, "EXAT") || args.argEquals(index, "PXAT");
    }

    static long absoluteExpiryMillis(RespCommand args, int index, long nowMillis) {
        boolean inSeconds = args.argEquals(index, "EX") || args.argEquals(index, "EXAT");
        long millis = inSeconds ? secondsToMillis(args, index + 1) : args.number(index + 1);
        return isRelativeOption(args, index) ? nowMillis + millis : millis;
    }

    private static long secondsToMillis(RespCommand args, int index) {
        return Math.multiplyExact(args.number(index), 1000L);
    }

    private static RespCommand withName(String name, RespCommand args) {
        return args.withArg(0, ascii(name));
    }

    private static RespCommand set(RespCommand args, long nowMillis) {
        if (args.argCount() == 3
                || (args.argCount() == 5 && args.argEquals(3, "PXAT"))
                || (args.argCount() == 4 && args.argEquals(3, "KEEPTTL"))) {
            return args; // canonical already
        }
        CommandBuilder builder = new CommandBuilder("SET").add(args, 1).add(args, 2);
        for (int i = 3; i < args.argCount(); i++) {
            if (isExpiryOption(args, i)) {
                builder.add("PXAT").add(absoluteExpiryMillis(args, i, nowMillis));
                i++;
            } else if (args.argEquals(i, "KEEPTTL")) {
                builder.add("KEEPTTL");
            } else if (args.argEquals(i, "IFEQ")
                    || args.argEquals(i, "IFNE")
                    || args.argEquals(i, "IFDEQ")
                    || args.argEquals(i, "IFDNE")) {
                i++; // drops the condition's operand too
            } else if (!args.argEquals(i, "NX") && !args.argEquals(i, "XX") && !args.argEquals(i, "GET")) {
                throw unknownOption(i);
            }
        }
        return builder.build();
    }

    private static RespCommand setWithPxat(RespCommand args, long expireAtMillis) {
        return new CommandBuilder("SET")
                .add(args, 1)
                .add(args, 3)
                .add("PXAT")
                .add(expireAtMillis)
                .build();
    }

    private static RespCommand getex(RespCommand args, long nowMillis) {
        if (args.argEquals(2, "PERSIST")) {
            return new CommandBuilder("PERSIST").add(args, 1).build();
        }
        if (!isExpiryOption(args, 2)) {
            throw unknownOption(2);
        }
        return expireAt(args, absoluteExpiryMillis(args, 2, nowMillis));
    }

    private static RespCommand msetex(RespCommand args, long nowMillis) {
        long pairs = args.number(1);
        CommandBuilder builder = new CommandBuilder("MSETEX");
        int i = 1;
        for (; i < 2 + 2 * pairs; i++) {
            builder.add(args, i);
        }
        for (; i < args.argCount(); i++) {
            if (isExpiryOption(args, i)) {
                builder.add("PXAT").add(absoluteExpiryMillis(args, i, nowMillis));
                i++;
            } else if (args.argEquals(i, "KEEPTTL")) {
                builder.add("KEEPTTL");
            } else if (!args.argEquals(i, "NX") && !args.argEquals(i, "XX")) {
                throw unknownOption(i);
            }
        }
        return builder.build();
    }

    private static RespCommand expireAt(RespCommand args, long expireAtMillis) {
        return new CommandBuilder("PEXPIREAT").add(args, 1).add(expireAtMillis).build();
    }

    private static RespCommand copy(RespCommand args, int database) {
        CommandBuilder builder = new CommandBuilder("COPY").add(args, 1).add(args, 2);
        for (int i = 3; i < args.argCount(); i++) {
            if (args.argEquals(i, "DB")) {
                long other = args.number(++i);
                if (other != database) {
                    builder.add("DB").add(other);
                }
            } else if (!args.argEquals(i, "REPLACE")) {
                throw unknownOption(i);
            }
        }
        return builder.add("REPLACE").build();
    }

    private static RespCommand restore(RespCommand args, long nowMillis) {
        boolean absolute = args.hasKeyword(RESTORE_OPTIONS, "ABSTTL");
        boolean replaces = args.hasKeyword(RESTORE_OPTIONS, "REPLACE");
        long ttlMillis = args.number(2);
        if (args.argEquals(0, "RESTORE") && replaces && (absolute || ttlMillis == 0)) {
            return args;
        }
        CommandBuilder builder = new CommandBuilder("RESTORE")
                .add(args, 1)
                .add(absolute || ttlMillis == 0 ? ttlMillis : nowMillis + ttlMillis);
        builder.addRemaining(args, 3);
        if (!replaces) {
            builder.add("REPLACE");
        }
        if (!absolute) {
            builder.add("ABSTTL");
        }
        return builder.build();
    }

    private static RespCommand fieldsExpireAt(RespCommand args, long expireAtMillis) {
        args.indexOfKeyword(3, "FIELDS"); // throws if it is missing
        return new CommandBuilder("HPEXPIREAT")
                .add(args, 1)
                .add(expireAtMillis)
                .addRemaining(args, 3)
                .build();
    }

    private static RespCommand hgetex(RespCommand args, long nowMillis) {
        if (args.argEquals(2, "PERSIST")) {
            return new CommandBuilder("HPERSIST")
                    .add(args, 1)
                    .addRemaining(args, args.indexOfKeyword(3, "FIELDS"))
                    .build();
        }
        if (!isExpiryOption(args, 2)) {
            throw unknownOption(2);
        }
        return new CommandBuilder("HPEXPIREAT")
                .add(args, 1)
                .add(absoluteExpiryMillis(args, 2, nowMillis))
                .addRemaining(args, args.indexOfKeyword(4, "FIELDS"))
                .build();
    }

    private static RespCommand xadd(RespCommand args) {
        if (args.text(StreamCommandOptions.indexOfEntryId(args)).endsWith("*")) {
            throw new IllegalArgumentException("the source did not replicate an explicit stream entry ID");
        }
        return withoutLimit(args);
    }

    /**
     * The source turns an approximate trim into an exact one, but leaves LIMIT in the command. A server accepts that only from its
     * primary, since an exact trim takes no limit.
     */
    private static RespCommand withoutLimit(RespCommand args) {
        return StreamCommandOptions.withoutOption(args, "LIMIT");
    }

    private static RespCommand functionLoad(RespCommand args) {
        return args.argEquals(2, "REPLACE")
                ? args
                : RespCommand.of(ascii("FUNCTION"), ascii("LOAD"), ascii("REPLACE"), args.bytes(2));
    }

    private static RespCommand functionRestore(RespCommand args) {
        boolean flushesOrReplaces = args.argCount() > 3 && !args.argEquals(3, "APPEND");
        return flushesOrReplaces
                ? args
                : RespCommand.of(ascii("FUNCTION"), ascii("RESTORE"), args.bytes(2), ascii("REPLACE"));
    }

    static IndexOutOfBoundsException unknownOption(int index) {
        return new IndexOutOfBoundsException("unknown option at argument " + index);
    }
}
