package dev.lockstep.format.internal.command;

/** How a replicated command uses one of its keys, which decides what goes wrong if that key has expired in the target only. */
public enum KeyUse {
    /** The command replaces or deletes the value and its expiry time, as SET does. The old state does not matter. */
    REPLACE,
    /** It changes the value and keeps the expiry time, as INCR does. The key differs until the source expires it too. */
    MODIFY,
    /** It changes the expiry time, which can make a difference permanent. */
    RENEW,
    /** It reads the value into another key, as RENAME and SUNIONSTORE do. A difference spreads to that key. */
    READ;

    /**
     * @param args the command in {@link CanonicalForm}
     * @param keyIndexes the argument indexes of all its keys
     * @param keyIndex one of those
     */
    public static KeyUse of(ReplicatedCommand command, RespCommand args, int[] keyIndexes, int keyIndex) {
        return switch (command) {
            case SET -> args.hasKeyword(3, "KEEPTTL") ? MODIFY : REPLACE;
            case MSETEX -> args.hasKeyword(2 + 2 * keyIndexes.length, "KEEPTTL") ? MODIFY : REPLACE;
            case MSET, DEL, UNLINK, RESTORE -> REPLACE;
            case PEXPIREAT, PERSIST -> RENEW;
            case MOVE -> READ;
            case PFMERGE -> keyIndex == keyIndexes[0] ? MODIFY : READ;
            default ->
                switch (command.crossSlotRule()) {
                    case RELOCATED, DUPLICATED -> keyIndex == keyIndexes[0] ? READ : REPLACE;
                    case TRANSFERRED -> keyIndex == keyIndexes[0] ? READ : MODIFY;
                    case COMPUTED ->
                        keyIndexes.length > 1
                                        && keyIndex == command.keyPositions().destinationIndex(keyIndexes)
                                ? REPLACE
                                : READ;
                    case ONE_SLOT, INDEPENDENT -> MODIFY;
                };
        };
    }
}
