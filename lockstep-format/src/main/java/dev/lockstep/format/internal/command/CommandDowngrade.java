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
        int optionsStart = CanonicalForm.indexOfMsetexOptions(args);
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
        boolean keepsExpiry = args.argEquals(2, "KEEPTTL");
        boolean setsExpiry = args.argEquals(2, "PXAT");
        int fieldsIndex = ElementCommandNormalizer.indexOfCanonicalList(args);
        RespCommand set = new CommandBuilder("HSET")
                .add(args, 1)
                .addRemaining(args, fieldsIndex + 2)
                .build();
        if (!setsExpiry) {
            // HSET would clear the expiry times that KEEPTTL keeps.
            return keepsExpiry && supportsFieldExpiry ? List.of() : List.of(set);
        }
        if (!supportsFieldExpiry) {
            return List.of();
        }
        CommandBuilder expiry =
                new CommandBuilder("HPEXPIREAT").add(args, 1).add(args, 3).addRange(args, fieldsIndex, fieldsIndex + 2);
        for (int field = fieldsIndex + 2; field < args.argCount(); field += 2) {
            expiry.add(args, field);
        }
        return List.of(set, expiry.build());
    }
}
