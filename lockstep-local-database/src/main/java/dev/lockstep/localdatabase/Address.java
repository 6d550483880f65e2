package dev.lockstep.localdatabase;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.IntSupplier;

/** A port that forwards each new connection to the current server and leaves open ones alone, as a DNS name does. */
final class Address implements AutoCloseable {

    private static final int BACKLOG = 512;
    private static final int BUFFER = 8192;

    private final ServerSocket listener;
    private final IntSupplier target;
    private final Set<Socket> callers = ConcurrentHashMap.newKeySet();
    private volatile boolean cut;
    private boolean held;

    Address(IntSupplier target) {
        this.target = target;
        try {
            listener = new ServerSocket(0, BACKLOG, Home.loopback(0).getAddress());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        inBackground(this::accept);
    }

    int port() {
        return listener.getLocalPort();
    }

    /** Ends all connections, and takes no new ones until the work is done. */
    void cutDuring(Runnable work) {
        cut = true;
        try {
            for (Socket caller : callers) {
                caller.close();
            }
            work.run();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } finally {
            cut = false;
        }
    }

    /** While they are held, no bytes pass, and no end of a connection. */
    synchronized void hold(boolean hold) {
        held = hold;
        notifyAll();
    }

    private synchronized void awaitRelease() throws InterruptedException {
        while (held) {
            wait();
        }
    }

    private void accept() {
        while (!listener.isClosed()) {
            try {
                Socket caller = listener.accept();
                inBackground(() -> relay(caller));
            } catch (IOException e) {
                // closed, or the caller has given up
            }
        }
    }

    private void relay(Socket caller) {
        try (caller;
                Socket server = new Socket()) {
            callers.add(caller);
            if (cut) {
                return;
            }
            server.connect(Home.loopback(target.getAsInt()));
            server.setTcpNoDelay(true);
            caller.setTcpNoDelay(true);
            inBackground(() -> copy(caller, server));
            copy(server, caller);
        } catch (IOException e) {
            // the server is down, and the caller sees its connection end
        } finally {
            callers.remove(caller);
        }
    }

    private void copy(Socket from, Socket to) {
        byte[] buffer = new byte[BUFFER];
        try (to) {
            while (true) {
                int read = from.getInputStream().read(buffer);
                awaitRelease();
                if (read < 0) {
                    return;
                }
                to.getOutputStream().write(buffer, 0, read);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (IOException e) {
            // one side is gone, and the other sees its connection end
        }
    }

    private static void inBackground(Runnable work) {
        Thread thread = new Thread(work, "lockstep-database-address");
        thread.setDaemon(true);
        thread.start();
    }

    /** Open connections end with their servers. */
    @Override
    public void close() {
        hold(false);
        try {
            listener.close();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
