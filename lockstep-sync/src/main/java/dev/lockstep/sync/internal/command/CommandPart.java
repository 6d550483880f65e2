package dev.lockstep.sync.internal.command;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import java.util.ArrayList;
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
        List<byte[]> part = new ArrayList<>();
        part.add(words.bytes(0));
        if (command == ReplicatedCommand.MSETEX) {
            part.add(ascii(Integer.toString(chosen.size())));
        }
        for (int key : chosen) {
            for (int i = 0; i < wordsPerKey; i++) {
                part.add(words.bytes(key + i));
            }
        }
        if (command == ReplicatedCommand.MSETEX) {
            for (int i = keys[keys.length - 1] + wordsPerKey; i < words.count(); i++) {
                part.add(words.bytes(i));
            }
        }
        return CommandWords.of(part.toArray(byte[][]::new));
    }
}
