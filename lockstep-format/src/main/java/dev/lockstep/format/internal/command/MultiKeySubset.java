package dev.lockstep.format.internal.command;

import java.util.List;

/** Restricts a command with independent keys, such as DEL or MSET, to a subset of its keys. */
final class MultiKeySubset {

    private MultiKeySubset() {}

    /**
     * @param keyIndexes the argument indexes of all keys
     * @param keptIndexes the indexes of the keys to keep, at least one
     */
    static RespCommand of(ReplicatedCommand command, RespCommand args, int[] keyIndexes, List<Integer> keptIndexes) {
        int argsPerKey = keyIndexes.length == 1 ? args.argCount() - keyIndexes[0] : keyIndexes[1] - keyIndexes[0];
        CommandBuilder builder = new CommandBuilder(args.text(0));
        if (command == ReplicatedCommand.MSETEX) {
            builder.add(keptIndexes.size());
        }
        for (int keyIndex : keptIndexes) {
            builder.addRange(args, keyIndex, keyIndex + argsPerKey);
        }
        if (command == ReplicatedCommand.MSETEX) {
            builder.addRemaining(args, keyIndexes[keyIndexes.length - 1] + argsPerKey);
        }
        return builder.build();
    }
}
