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
import java.io.IOException;
import java.io.ObjectInputStream;
import java.io.ObjectOutputStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.concurrent.locks.LockSupport;

/** The program that {@link ApplicationProcess} runs: the usual clients, which do what its input says. It ends when its input does. */
final class ApplicationMain {
    private static final long COUNT_EVERY_NANOS = 50_000_000;

    private final ObjectOutputStream toDrill;
    private final Clients clients;
    private volatile NodeRoles roles;

    /** On Linux, {@link System#nanoTime} is the same in all processes, and goes on while one is frozen. */
    private volatile long origin = System.nanoTime();

    private ApplicationMain(Connect order, ObjectOutputStream toDrill) {
        this.toDrill = toDrill;
        this.roles = order.roles();
        String endpoint = order.endpoint();
        Subject.Context context = new Subject.Context(
                order.uris(),
                endpoint == null ? null : new DrillEndpoint(endpoint),
                order.timeout(),
                () -> System.nanoTime() - origin,
                port -> roles.primaryPorts().contains(port),
                name -> roles.shardNamed(name));
        this.clients = new Clients(
                Clients.USUAL,
                context,
                new DrillSettings.Load(order.threads(), order.rate(), order.timeout()),
                order.seed());
    }

    public static void main(String... none) {
        try {
            ObjectOutputStream toDrill = new ObjectOutputStream(System.out);
            System.setOut(System.err); // a log on stdout would break into the messages
            try {
                ObjectInputStream fromDrill = new ObjectInputStream(System.in);
                new ApplicationMain((Connect) fromDrill.readObject(), toDrill).obey(fromDrill);
            } catch (RuntimeException | LinkageError | ClassNotFoundException | InterruptedException e) {
                StringWriter trace = new StringWriter();
                e.printStackTrace(new PrintWriter(trace));
                send(new Failed(trace.toString()), toDrill);
            }
        } catch (IOException e) {
            // the drill has ended
        } finally {
            Runtime.getRuntime().halt(0);
        }
    }

    private void obey(ObjectInputStream fromDrill) throws IOException, ClassNotFoundException, InterruptedException {
        send(new Connected(clients.keys(), clients.counts()), toDrill);
        while (true) {
            Object order = fromDrill.readObject();
            if (order instanceof Observed observed) {
                roles = observed.roles();
            } else if (order instanceof Start start) {
                origin = start.origin();
                clients.start(origin);
                Thread counting = new Thread(this::count, "drill-count");
                counting.setDaemon(true);
                counting.start();
            } else if (order instanceof Finish) {
                clients.finish();
                send(new Finished(), toDrill);
            } else if (order instanceof Collect) {
                send(new Collected(clients.records()), toDrill);
            }
        }
    }

    private void count() {
        try {
            while (true) {
                send(new Counted(clients.counts()), toDrill);
                LockSupport.parkNanos(COUNT_EVERY_NANOS);
            }
        } catch (IOException e) {
            // the drill has ended
        }
    }

    private static synchronized void send(ApplicationMessage message, ObjectOutputStream toDrill) throws IOException {
        message.writeTo(toDrill);
    }
}
