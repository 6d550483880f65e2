package dev.lockstep.format.internal.command;

/**
 * Normalizes commands that end in a {@code FIELDS} or {@code MEMBERS} list, as part of {@link CanonicalForm}. Some newer servers accept
 * options after that list, and replicate them there. Other versions of Redis and Valkey do not, so the options are moved before the list.
 */
final class ElementCommandNormalizer {

    private ElementCommandNormalizer() {}

    /**
     * Rewrites an HSETEX or SADDEX as {@code name key [PXAT time | KEEPTTL] listKeyword count …}. Their conditions hold for all elements or
     * none, so they are dropped.
     *
     * @param listKeyword FIELDS or MEMBERS
     */
    static RespCommand normalizeSet(RespCommand args, String listKeyword, int argsPerElement, long executedAtMillis) {
        int canonicalListStart = indexOfCanonicalList(args);
        if (args.argEquals(canonicalListStart, listKeyword)
                && listEnd(args, canonicalListStart, argsPerElement) == args.argCount()) {
            return args; // canonical already
        }
        CommandBuilder builder = new CommandBuilder(args.name()).add(args, 1);
        int listStart = -1;
        int i = 2;
        while (i < args.argCount()) {
            if (args.argEquals(i, listKeyword)) {
                listStart = i;
                i = listEnd(args, i, argsPerElement);
            } else if (CanonicalForm.isExpiryOption(args, i)) {
                builder.add("PXAT").add(CanonicalForm.absoluteExpiryMillis(args, i, executedAtMillis));
                i += 2;
            } else if (args.argEquals(i, "KEEPTTL")) {
                builder.add("KEEPTTL");
                i++;
            } else if (args.text(i).matches("(?i)[FM]?[NX]X")) {
                i++; // drops the conditions NX, XX, FNX, FXX, MNX and MXX
            } else {
                throw CanonicalForm.unknownOption(i);
            }
        }
        if (listStart < 0) {
            throw new IndexOutOfBoundsException("the keyword " + listKeyword + " is missing");
        }
        return builder.addRange(args, listStart, listEnd(args, listStart, argsPerElement))
                .build();
    }

    /** Rewrites an HPEXPIREAT or SPEXPIREAT as {@code name key time [condition] listKeyword count …}. */
    static RespCommand normalizeExpire(RespCommand args, String listKeyword) {
        int listStart = args.indexOfKeyword(3, listKeyword);
        int end = listEnd(args, listStart, /* argsPerElement= */ 1);
        return end == args.argCount()
                ? args
                : new CommandBuilder(args.name())
                        .addRange(args, 1, listStart)
                        .addRemaining(args, end)
                        .addRange(args, listStart, end)
                        .build();
    }

    /** The index of the list's keyword in {@code name key [PXAT time | KEEPTTL] listKeyword count …}. */
    static int indexOfCanonicalList(RespCommand args) {
        if (args.argEquals(2, "PXAT")) {
            return 4;
        }
        return args.argEquals(2, "KEEPTTL") ? 3 : 2;
    }

    /** The argument index just after the list. */
    private static int listEnd(RespCommand args, int listStart, int argsPerElement) {
        long count = args.number(listStart + 1);
        if (count < 0 || count > (args.argCount() - listStart - 2) / argsPerElement) {
            throw new IndexOutOfBoundsException("there are fewer elements than the command declares");
        }
        return listStart + 2 + (int) count * argsPerElement;
    }
}
