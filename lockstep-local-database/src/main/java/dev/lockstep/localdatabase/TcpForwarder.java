package dev.lockstep.localdatabase;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.IntSupplier;

/** A port that forwards each new connection to the current server and leaves open ones alone, as a DNS name does. */
final class TcpForwarder implements AutoCloseable {

    private static final int BACKLOG = 512;
    private static final int BUFFER_BYTES = 8192;

    private final ServerSocket listener;
    private final IntSupplier targetPort;
    private final Set<Socket> clients = ConcurrentHashMap.newKeySet();
    /** The local ports of the connections to the server that are held for good. */
    private final Set<Integer> dropped = ConcurrentHashMap.newKeySet();

    private volatile boolean rejecting;
    private boolean held;

    TcpForwarder(IntSupplier targetPort) {
        this.targetPort = targetPort;
        try {
            listener = new ServerSocket(0, BACKLOG, ServerWorkspace.loopback(0).getAddress());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        inBackground(this::accept);
    }

    int port() {
        return listener.getLocalPort();
    }

    /** Ends all connections, and takes no new ones until the work is done. */
    void disconnectDuring(Runnable work) {
        rejecting = true;
        try {
            for (Socket client : clients) {
                client.close();
            }
            work.run();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } finally {
            rejecting = false;
        }
    }

    /** While traffic is held, neither bytes nor a connection's close are forwarded. */
    synchronized void setHeld(boolean hold) {
        held = hold;
        notifyAll();
    }

    /** Forwards nothing more of the connection that the server sees from this port. */
    void drop(int localPort) {
        dropped.add(localPort);
    }

    private synchronized void awaitRelease(int localPort) throws InterruptedException {
        while (held || dropped.contains(localPort)) {
            wait();
        }
    }

    private void accept() {
        while (!listener.isClosed()) {
            try {
                Socket client = listener.accept();
                inBackground(() -> relay(client));
            } catch (IOException _) {
                // closed, or the client has given up
            }
        }
    }

    private void relay(Socket client) {
        try (client;
                Socket server = new Socket()) {
            clients.add(client);
            if (rejecting) {
                return;
            }
            server.connect(ServerWorkspace.loopback(targetPort.getAsInt()));
            server.setTcpNoDelay(true);
            client.setTcpNoDelay(true);
            int localPort = server.getLocalPort();
            inBackground(() -> copy(client, server, localPort));
            copy(server, client, localPort);
        } catch (IOException _) {
            // the server is down, and the client sees its connection close
        } finally {
            clients.remove(client);
        }
    }

    private void copy(Socket from, Socket to, int localPort) {
        byte[] buffer = new byte[BUFFER_BYTES];
        try (to) {
            while (true) {
                int read = from.getInputStream().read(buffer);
                awaitRelease(localPort);
                if (read < 0) {
                    return;
                }
                to.getOutputStream().write(buffer, 0, read);
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        } catch (IOException _) {
            // one side is gone, and the other sees its connection end
        }
    }

    private static void inBackground(Runnable work) {
        Thread.ofPlatform().name("lockstep-database-address").daemon().start(work);
    }

    /** Open connections end with their servers. */
    @Override
    public void close() {
        dropped.clear();
        setHeld(false);
        try {
            listener.close();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
