package dev.lockstep.topology;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.MaintNotificationsConfig;

/** Settings that only later releases of Lettuce know, and whose defaults do harm here. */
final class NewerLettuceOptions {

    private NewerLettuceOptions() {}

    static void applyTo(ClientOptions.Builder options) {
        // This queue only helps to remove commands from the middle, which Lockstep never does.
        ifKnown(() -> options.useHashIndexQueue(false));
        ifKnown(() -> options.maintNotificationsConfig(MaintNotificationsConfig.disabled()));
    }

    private static void ifKnown(Runnable setting) {
        try {
            setting.run();
        } catch (LinkageError e) {
            // An earlier release, which does not do what this switches off.
        }
    }
}
