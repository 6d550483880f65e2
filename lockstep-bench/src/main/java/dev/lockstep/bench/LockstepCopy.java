package dev.lockstep.bench;

import dev.lockstep.local.LocalServer;
import java.io.IOException;

/** The full copy of {@code lockstep sync --until-caught-up}. */
record LockstepCopy(int heapMegabytes) implements CopyMethod {

    @Override
    public String name() {
        return "Lockstep";
    }

    @Override
    public Cost copy(LocalServer source, LocalServer target) throws IOException, InterruptedException {
        try (SyncProcess sync =
                new SyncProcess(uri(source), uri(target), "-Xmx" + heapMegabytes + "m", "--until-caught-up")) {
            return sync.awaitEnd();
        }
    }

    static String uri(LocalServer server) {
        return "redis://" + server.host() + ":" + server.port();
    }
}
