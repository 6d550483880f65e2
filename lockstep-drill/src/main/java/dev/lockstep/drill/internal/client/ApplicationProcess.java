package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.DrillSettings;
import dev.lockstep.drill.internal.faults.CallCount;
import dev.lockstep.drill.internal.faults.NodeRoles;
import dev.lockstep.drill.internal.faults.Pod;
import dev.lockstep.local.LocalProcess;
import java.util.List;
import java.util.function.Supplier;

/** Runs the clients of a drill in a {@link Pod}, so that a fault can freeze them. */
final class ApplicationProcess implements ClientApplication {
    private final Pod<ClientProgram, CallCount> pod = new Pod<>(1, ClientProgram.class);
    private final Supplier<NodeRoles> roles;
    private final List<Key> keys;
    private NodeRoles sentRoles;

    /** Starts the process, and waits until its clients are connected. */
    ApplicationProcess(List<String> uris, DrillSettings settings, Supplier<NodeRoles> roles)
            throws InterruptedException {
        NodeRoles currentRoles = roles.get();
        this.roles = roles;
        this.sentRoles = currentRoles;
        ClientProgram.Setup setup =
                new ClientProgram.Setup(uris, settings.endpoint(), settings.load(), settings.seed());
        try {
            this.keys = Pod.await(pod.submit(program -> program.connect(setup, currentRoles)));
        } catch (RuntimeException | InterruptedException e) {
            pod.close();
            throw e;
        }
    }

    LocalProcess process() {
        return pod.process();
    }

    @Override
    public List<Key> keys() {
        return keys;
    }

    @Override
    public void start(long originNanos) {
        var _ = pod.execute(program -> program.start(originNanos));
    }

    /** Sends the roles only when they change, so that they cannot fill the pipe of a frozen process. */
    @Override
    public void tick() {
        var _ = pod.status(); // throws if the process has ended
        NodeRoles currentRoles = roles.get();
        if (!currentRoles.equals(sentRoles)) {
            sentRoles = currentRoles;
            var _ = pod.execute(program -> program.updateRoles(currentRoles));
        }
    }

    @Override
    public List<CallCount> counts() {
        return pod.status();
    }

    @Override
    public void finish() throws InterruptedException {
        pod.process().resume(); // an aborted drill may have left the process frozen
        Pod.await(pod.execute(program -> program.clients().finish()));
    }

    @Override
    public List<ClientRecord> records() throws InterruptedException {
        return Pod.await(pod.submit(program -> program.clients().records()));
    }

    @Override
    public void close() {
        pod.close();
    }
}
