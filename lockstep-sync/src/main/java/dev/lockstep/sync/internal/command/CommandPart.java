package dev.lockstep.sync.internal.command;

import java.util.List;

/** The part of a command that concerns some of its keys, where the keys are independent, as in DEL and MSET. */
final class CommandPart {

    private CommandPart() {}

    /**
     * @param keys the places of all its keys
     * @param chosen the places of the keys to keep, at least one
     */
    static CommandWords of(ReplicatedCommand command, CommandWords words, int[] keys, List<Integer> chosen) {
        int wordsPerKey = keys.length == 1 ? words.count() - keys[0] : keys[1] - keys[0];
        CommandBuilder line = new CommandBuilder(words.text(0));
        if (command == ReplicatedCommand.MSETEX) {
            line.add(chosen.size());
        }
        for (int key : chosen) {
            line.part(words, key, key + wordsPerKey);
        }
        if (command == ReplicatedCommand.MSETEX) {
            line.rest(words, keys[keys.length - 1] + wordsPerKey);
        }
        return line.words();
    }
}
