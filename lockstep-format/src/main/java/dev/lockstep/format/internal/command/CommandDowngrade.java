package dev.lockstep.format.internal.command;

import java.util.ArrayList;
import java.util.List;

/** Rewrites a command that the target does not support into equivalent older commands. */
final class CommandDowngrade {

    private static final int KEY = 1; // argument indexes in HSETEX and XDELEX
    private static final int AFTER_KEY = 2;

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
            case XDELEX -> xdelexToXdel(args);
            default -> List.of();
        };
    }

    /** {@code XDELEX key [KEEPREF | DELREF | ACKED] IDS count id …} becomes {@code XDEL key id …}, unless it has an option. */
    private static List<RespCommand> xdelexToXdel(RespCommand args) {
        int firstId = AFTER_KEY + 2;
        CommandBuilder xdel = new CommandBuilder("XDEL").add(args, KEY);
        return args.argEquals(AFTER_KEY, "IDS")
                ? List.of(xdel.addRemaining(args, firstId).build())
                : List.of();
    }

    /** {@code MSETEX count key value … [PXAT time | KEEPTTL]} becomes one {@code SET key value [PXAT time | KEEPTTL]} per pair. */
    private static List<RespCommand> msetexToSets(RespCommand args) {
        int firstKey = 2;
        int optionsStart = CanonicalForm.indexOfMsetexOptions(args);
        List<RespCommand> commands = new ArrayList<>();
        for (int key = firstKey; key < optionsStart; key += 2) {
            commands.add(new CommandBuilder("SET")
                    .add(args, key)
                    .add(args, key + 1)
                    .addRemaining(args, optionsStart)
                    .build());
        }
        return commands;
    }

    /** {@code HSETEX key [PXAT time | KEEPTTL] FIELDS count field value …} becomes HSET, and for PXAT also HPEXPIREAT. */
    private static List<RespCommand> hsetexToHset(RespCommand args, boolean supportsFieldExpiry) {
        boolean keepsExpiry = args.argEquals(AFTER_KEY, "KEEPTTL");
        boolean setsExpiry = args.argEquals(AFTER_KEY, "PXAT");
        int fieldsKeyword = ElementCommandNormalizer.indexOfCanonicalList(args);
        int firstField = fieldsKeyword + 2;
        RespCommand set = new CommandBuilder("HSET")
                .add(args, KEY)
                .addRemaining(args, firstField)
                .build();
        if (!setsExpiry) {
            // HSET would clear the expiry times that KEEPTTL keeps.
            return keepsExpiry && supportsFieldExpiry ? List.of() : List.of(set);
        }
        if (!supportsFieldExpiry) {
            return List.of();
        }
        int time = AFTER_KEY + 1;
        CommandBuilder expiry = new CommandBuilder("HPEXPIREAT").add(args, KEY).add(args, time);
        expiry.addRange(args, fieldsKeyword, firstField);
        for (int field = firstField; field < args.argCount(); field += 2) {
            expiry.add(args, field);
        }
        return List.of(set, expiry.build());
    }
}
