package dev.lockstep.drill;

import dev.lockstep.drill.ApplicationMessage.Collect;
import dev.lockstep.drill.ApplicationMessage.Collected;
import dev.lockstep.drill.ApplicationMessage.Connect;
import dev.lockstep.drill.ApplicationMessage.Connected;
import dev.lockstep.drill.ApplicationMessage.Counted;
import dev.lockstep.drill.ApplicationMessage.Failed;
import dev.lockstep.drill.ApplicationMessage.Finish;
import dev.lockstep.drill.ApplicationMessage.Finished;
import dev.lockstep.drill.ApplicationMessage.Observed;
import dev.lockstep.drill.ApplicationMessage.Start;
import dev.lockstep.local.LocalProcess;
import java.io.IOException;
import java.io.ObjectInputStream;
import java.io.ObjectOutputStream;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * An application in a JVM of its own, which a fault can freeze. The drill's JVM must go on meanwhile: it has the proxies through which
 * the servers reach each other, and may be a shell's foreground job, or somebody else's program.
 */
final class ApplicationProcess implements ClientApplication {
    private final LocalProcess process = LocalProcess.start(command(ApplicationMain.class));
    private final BlockingQueue<ApplicationMessage> answers = new LinkedBlockingQueue<>();
    private final Supplier<NodeRoles> roles;
    private final ObjectOutputStream orders;
    private final List<Key> keys;
    private NodeRoles told;
    private volatile List<CallCount> counts;

    /** Starts the process, and waits until its clients are connected. */
    ApplicationProcess(List<String> uris, DrillSettings settings, Supplier<NodeRoles> roles)
            throws InterruptedException {
        this.roles = roles;
        this.told = roles.get();
        DrillSettings.Load load = settings.load();
        DrillEndpoint endpoint = settings.endpoint();
        Thread listening = new Thread(this::listen, "drill-application");
        listening.setDaemon(true);
        listening.start();
        try {
            this.orders = new ObjectOutputStream(process.input());
            tell(new Connect(
                    uris,
                    endpoint == null ? null : endpoint.id(),
                    load.threads(),
                    load.rate(),
                    load.timeout(),
                    settings.seed(),
                    told));
            Connected connected = await(Connected.class);
            this.keys = connected.keys();
            this.counts = connected.counts();
        } catch (IOException e) {
            close();
            throw new UncheckedIOException("Cannot write to the application of the drill", e);
        } catch (RuntimeException | InterruptedException e) {
            close();
            throw e;
        }
    }

    /** The JVM's own messages must stay off stdout. The clients get the system properties that they would have had here. */
    static List<String> command(Class<?> main, String... options) {
        List<String> command = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:+ExitOnOutOfMemoryError",
                "-XX:-UsePerfData", // a killed JVM would leave that file behind
                "-XX:+DisplayVMOutputToStderr",
                "-Xlog:disable",
                "-Xlog:all=error:stderr"));
        System.getProperties().stringPropertyNames().stream()
                .filter(name ->
                        Stream.of("lockstep.", "io.lettuce.", "io.netty.").anyMatch(name::startsWith))
                .forEach(name -> command.add("-D" + name + "=" + System.getProperty(name)));
        command.addAll(List.of(options));
        command.addAll(List.of("-cp", System.getProperty("java.class.path"), main.getName()));
        return command;
    }

    private void listen() {
        try (ObjectInputStream messages = new ObjectInputStream(process.output())) {
            while (true) {
                ApplicationMessage message = (ApplicationMessage) messages.readObject();
                if (message instanceof Counted counted) {
                    counts = counted.counts();
                } else {
                    answers.add(message);
                }
            }
        } catch (IOException | ClassNotFoundException | RuntimeException | OutOfMemoryError e) {
            answers.add(new Failed(ended(e)));
        }
    }

    private static String ended(Throwable sign) {
        return "its process has ended, or cannot be understood (" + sign
                + "). It needs lockstep-drill on the class path of this JVM." + " A drill without the fault "
                + FaultKind.PAUSE_APP.id() + " needs no such process";
    }

    private void tell(ApplicationMessage order) {
        try {
            order.writeTo(orders);
        } catch (IOException e) {
            // The process has ended, which its last message explains.
        }
    }

    private <T> T await(Class<T> type) throws InterruptedException {
        ApplicationMessage answer = answers.take();
        throwIfFailed(answer);
        return type.cast(answer);
    }

    private static void throwIfFailed(@Nullable ApplicationMessage message) {
        if (message instanceof Failed failed) {
            throw new IllegalStateException("The application of the drill failed: " + failed.why());
        }
    }

    LocalProcess process() {
        return process;
    }

    @Override
    public List<Key> keys() {
        return keys;
    }

    @Override
    public void start(long origin) {
        tell(new Start(origin));
    }

    /** Tells only of changes, which are too few to fill the pipe of a frozen process. */
    @Override
    public void tick() {
        throwIfFailed(answers.peek());
        NodeRoles now = roles.get();
        if (!now.equals(told)) {
            told = now;
            tell(new Observed(now));
        }
    }

    @Override
    public List<CallCount> counts() {
        return counts;
    }

    @Override
    public void finish() throws InterruptedException {
        process.resume(); // a drill that gives up has not healed its faults yet
        tell(new Finish());
        await(Finished.class);
    }

    @Override
    public List<ClientRecord> records() throws InterruptedException {
        tell(new Collect());
        return await(Collected.class).records();
    }

    @Override
    public void close() {
        process.close();
    }
}
