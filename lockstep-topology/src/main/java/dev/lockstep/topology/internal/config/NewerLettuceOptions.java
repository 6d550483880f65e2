package dev.lockstep.topology.internal.config;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.MaintNotificationsConfig;
import io.lettuce.core.protocol.CommandType;
import java.util.stream.Stream;

/** Disables features that only newer Lettuce releases have, and that Lockstep does not want. */
final class NewerLettuceOptions {

    /**
     * False for Lettuce 6.3, which fails the handshake if the user may not run CLIENT SETINFO. That release is detected by its lack of
     * SPUBLISH.
     */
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
            // An older Lettuce release, which lacks the feature.
        }
    }
}
