package dev.lockstep.format.internal.command;

import java.util.ArrayList;
import java.util.List;

/** Rewrites a command that the target does not support into equivalent older commands. */
final class CommandDowngrade {

    private CommandDowngrade() {}

    /**
     * Returns single-key commands that together have the same effect, in order; empty if there is no equivalent.
     *
     * @param args the command in {@link CanonicalForm}
     */
    static List<RespCommand> rewrite(ReplicatedCommand command, RespCommand args, TargetCapabilities target) {
        return switch (command) {
            case MSETEX -> msetexToSets(args);
            case HSETEX -> hsetexToHset(args, target.supports(ReplicatedCommand.HPEXPIREAT));
            case XDELEX ->
                args.argEquals(2, "IDS")
                        ? List.of(new CommandBuilder("XDEL")
                                .add(args, 1)
                                .addRemaining(args, 4)
                                .build())
                        : List.of();
            default -> List.of();
        };
    }

    /** The expiry time or KEEPTTL follows the last pair. */
    private static List<RespCommand> msetexToSets(RespCommand args) {
        int optionsStart = Math.toIntExact(2 + 2 * args.number(1));
        List<RespCommand> commands = new ArrayList<>();
        for (int key = 2; key < optionsStart; key += 2) {
            commands.add(new CommandBuilder("SET")
                    .add(args, key)
                    .add(args, key + 1)
                    .addRemaining(args, optionsStart)
                    .build());
        }
        return commands;
    }

    private static List<RespCommand> hsetexToHset(RespCommand args, boolean supportsFieldExpiry) {
        // FIELDS is at index 2 without an option, at 3 after KEEPTTL, and at 4 after PXAT time.
        int fieldsIndex = args.argEquals(2, "FIELDS") ? 2 : args.argEquals(2, "KEEPTTL") ? 3 : 4;
        RespCommand set = new CommandBuilder("HSET")
                .add(args, 1)
                .addRemaining(args, fieldsIndex + 2)
                .build();
        // HSET alone suffices if there is no expiry to set or keep. There is no equivalent for KEEPTTL if the target
        // has field expiry (HSET would clear it), nor for PXAT if it has not.
        if (fieldsIndex == 2 || (fieldsIndex == 3 && !supportsFieldExpiry)) {
            return List.of(set);
        } else if (fieldsIndex == 3 || !supportsFieldExpiry) {
            return List.of();
        }
        CommandBuilder expiry = new CommandBuilder("HPEXPIREAT")
                .add(args, 1)
                .add(args, 3)
                .add(args, fieldsIndex)
                .add(args, fieldsIndex + 1);
        for (int field = fieldsIndex + 2; field < args.argCount(); field += 2) {
            expiry.add(args, field);
        }
        return List.of(set, expiry.build());
    }
}
