package dev.lockstep.topology.internal.config;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.MaintNotificationsConfig;
import io.lettuce.core.protocol.CommandType;
import java.util.stream.Stream;

/** Settings that only later releases of Lettuce know, and whose defaults do harm here. */
final class NewerLettuceOptions {

    /** Lettuce 6.3, the last release without SPUBLISH, fails the handshake if the user may not run CLIENT SETINFO. */
    static final boolean TOLERATES_REFUSED_SETINFO =
            Stream.of(CommandType.values()).anyMatch(type -> type.name().equals("SPUBLISH"));

    private NewerLettuceOptions() {}

    static void applyTo(ClientOptions.Builder options) {
        // This queue only helps to remove commands from the middle, which Lockstep never does.
        applyIfSupported(() -> options.useHashIndexQueue(false));
        applyIfSupported(() -> options.maintNotificationsConfig(MaintNotificationsConfig.disabled()));
    }

    private static void applyIfSupported(Runnable setting) {
        try {
            setting.run();
        } catch (LinkageError e) {
            // An earlier release, which does not do what this switches off.
        }
    }
}
