package dev.lockstep.bench;

import dev.lockstep.local.LocalServer;
import java.io.IOException;
import java.util.List;

/** A {@code lockstep} subcommand that runs to its end in its own process. {@code verify} is measured in this way too, although it copies nothing. */
record LockstepCopy(int heapMegabytes, String command, List<String> options) implements CopyMethod {

    static LockstepCopy fullCopy(int heapMegabytes) {
        return new LockstepCopy(heapMegabytes, "sync", List.of("--until-caught-up"));
    }

    @Override
    public String name() {
        return "Lockstep";
    }

    @Override
    public Cost copy(LocalServer source, LocalServer target) throws IOException, InterruptedException {
        String heap = "-Xmx" + heapMegabytes + "m";
        try (SyncProcess process = new SyncProcess(command, uri(source), uri(target), heap, options)) {
            return process.awaitEnd();
        }
    }

    private static String uri(LocalServer server) {
        return "redis://" + server.host() + ":" + server.port();
    }
}
