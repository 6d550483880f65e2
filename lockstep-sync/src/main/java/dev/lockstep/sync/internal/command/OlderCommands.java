package dev.lockstep.sync.internal.command;

import java.util.ArrayList;
import java.util.List;

/** Expresses a command in commands that older servers know. */
final class OlderCommands {

    private OlderCommands() {}

    /**
     * Commands of one key each that together do the same, in order; empty if there are none.
     *
     * @param plain a command in its {@link PlainForm}
     */
    static List<CommandWords> of(ReplicatedCommand command, CommandWords plain, TargetShape target) {
        return switch (command) {
            case MSETEX -> settingOfEach(plain);
            case HSETEX -> settingOfFields(plain, target.knows(ReplicatedCommand.HPEXPIREAT));
            case XDELEX ->
                plain.is(2, "IDS")
                        ? List.of(new CommandBuilder("XDEL")
                                .add(plain, 1)
                                .rest(plain, 4)
                                .words())
                        : List.of();
            default -> List.of();
        };
    }

    /** The expiry time or KEEPTTL follows the last pair. */
    private static List<CommandWords> settingOfEach(CommandWords plain) {
        int options = Math.toIntExact(2 + 2 * plain.number(1));
        List<CommandWords> each = new ArrayList<>();
        for (int key = 2; key < options; key += 2) {
            each.add(new CommandBuilder("SET")
                    .add(plain, key)
                    .add(plain, key + 1)
                    .rest(plain, options)
                    .words());
        }
        return each;
    }

    private static List<CommandWords> settingOfFields(CommandWords plain, boolean fieldsExpire) {
        int fields = plain.is(2, "FIELDS") ? 2 : plain.is(2, "KEEPTTL") ? 3 : 4;
        CommandWords set =
                new CommandBuilder("HSET").add(plain, 1).rest(plain, fields + 2).words();
        if (fields == 2 || (fields == 3 && !fieldsExpire)) {
            return List.of(set);
        } else if (fields == 3 || !fieldsExpire) {
            return List.of();
        }
        CommandBuilder expiry = new CommandBuilder("HPEXPIREAT")
                .add(plain, 1)
                .add(plain, 3)
                .add(plain, fields)
                .add(plain, fields + 1);
        for (int field = fields + 2; field < plain.count(); field += 2) {
            expiry.add(plain, field);
        }
        return List.of(set, expiry.words());
    }
}
