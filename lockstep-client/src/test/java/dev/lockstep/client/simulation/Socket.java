package dev.lockstep.client.simulation;

import dev.lockstep.client.internal.runtime.Connection;
import io.lettuce.core.RedisException;
import io.lettuce.core.protocol.RedisCommand;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;

/**
 * A TCP connection between a client and a server, with the client's event loop. Both directions keep their order, and either may stall.
 * As with TCP, the server may still execute what the client had sent before it closed the connection.
 */
final class Socket implements Connection {

    /** One command, from the client's write until its reply. */
    final class Request {
        final RedisCommand<?, ?, ?> command;
        final List<String> words;
        final Operation operation;
        final long sentAt = world.nowNanos();
        boolean blocked;
        Object reply;
        Write written;

        /** The server's stream when it answered as a primary, and its epoch; -1 for a replica. */
        Write newest;

        int epoch;

        /** Where it ran, and what that server was then. */
        Server ranOn;

        String runId;
        String replicationId;
        String parentReplicationId;

        /** The offset that a WAIT waits for. */
        long awaited;

        private long blockedSince;

        Request(RedisCommand<?, ?, ?> command, List<String> words, Operation operation) {
            this.command = command;
            this.words = words;
            this.operation = operation;
        }

        Socket socket() {
            return Socket.this;
        }

        Server server() {
            return ranOn;
        }

        void write(String key, String value) {
            written = server.write(key, value, operation);
            written.socket = Socket.this;
            if (client != null && client.promises != null) {
                client.promises.executed(written, client, sentAt);
            }
        }

        boolean blocksFor(double seconds) {
            blockedSince = blocked ? blockedSince : world.nowNanos();
            blocked = true;
            return world.nowNanos() - blockedSince < seconds * 1e9;
        }
    }

    private record Invalidation(String key) {}

    private static final Object END = new Object();

    final long id;
    final long openedAt;
    boolean asking;
    boolean readsReplica;
    boolean tracks;

    private final Runnable serve = this::serve;
    private final Runnable deliver = this::deliver;
    private final World world;
    private final Endpoint proxy;
    private final Client client;
    private final ArrayDeque<Request> toServer = new ArrayDeque<>();
    private final ArrayDeque<Object> toClient = new ArrayDeque<>();
    private final ArrayDeque<RedisCommand<?, ?, ?>> unanswered = new ArrayDeque<>();
    private final Set<String> tracked = new HashSet<>();
    Server server;
    private long requestsStallUntil;
    private long repliesStallUntil;
    private long lastTaskAt;
    private boolean serving;
    private boolean delivering;
    private boolean closedAtServer;
    private boolean dropped;
    private boolean lost;
    private Runnable onRead = () -> {};
    private Runnable onLoss = () -> {};
    private Consumer<List<ByteBuffer>> onInvalidation = keys -> {};

    /** @param client null for a test that only uses {@link Commands} */
    Socket(World world, Server server, Client client, long id) {
        this.world = world;
        this.server = server;
        this.client = client;
        this.id = id;
        this.openedAt = world.nowNanos();
        Endpoint endpoint = server.servers.endpoint;
        this.proxy = endpoint != null && endpoint.kind == Endpoint.Kind.PROXY ? endpoint : null;
        server.sockets.add(this);
    }

    Server server() {
        return server;
    }

    boolean isProxied() {
        return proxy != null;
    }

    /** The run ID of the process at the other end. */
    String runId() {
        return proxy == null ? server.runId : proxy.runId;
    }

    /** A proxy passes the next commands to this server, which knows nothing of the keys that were tracked. */
    void moveTo(Server upstream) {
        if (upstream != server) {
            server.sockets.remove(this);
            upstream.sockets.add(this);
            server = upstream;
            tracked.clear();
        }
    }

    private boolean isServed() {
        return proxy != null || server.runs();
    }

    boolean isOf(Client other) {
        return client == other;
    }

    @Override
    public void execute(Runnable task) {
        lastTaskAt = Math.max(lastTaskAt, world.nowNanos() + world.upTo(60 * World.MICROS));
        client.pendingTasks++;
        world.schedule(lastTaskAt - world.nowNanos(), () -> {
            client.pendingTasks--;
            task.run();
        });
    }

    @Override
    public boolean isEventLoop(Thread thread) {
        return false;
    }

    @Override
    public void onRead(Runnable hook) {
        onRead = hook;
    }

    @Override
    public void onLoss(Runnable hook) {
        onLoss = hook;
        if (lost) {
            hook.run();
        }
    }

    @Override
    public void onInvalidation(Consumer<List<ByteBuffer>> hook) {
        onInvalidation = hook;
    }

    @Override
    public void write(RedisCommand<?, ?, ?> command) {
        if (lost) {
            command.completeExceptionally(new RedisException("Connection is closed"));
        } else {
            writeTogether(List.of(command), 0);
            flush();
        }
    }

    @Override
    public void writeTogether(List<? extends RedisCommand<?, ?, ?>> commands, int length) {
        for (RedisCommand<?, ?, ?> command : commands) {
            Request request = new Request(command, Resp.words(command), client.operationOf(command));
            if (request.operation != null) {
                request.operation.unanswered.add(request);
            }
            unanswered.add(command);
            if (!dropped && !closedAtServer) {
                toServer.add(request);
            }
        }
    }

    @Override
    public void flush() {
        serveSoon(0);
    }

    @Override
    public void drop() {
        // Another thread closes an exclusive connection, so a busy event loop may read a reply first.
        if (world.focuses("late-close") && awaitsExclusiveReply()) {
            world.schedule(world.upTo(300 * World.MILLIS), this::dropNow);
        } else {
            dropNow();
        }
    }

    private boolean awaitsExclusiveReply() {
        return unanswered.stream()
                .map(client::operationOf)
                .anyMatch(operation -> operation != null && operation.kind == Operation.Kind.EXCLUSIVE_GETSET);
    }

    private void dropNow() {
        if (!dropped) {
            dropped = true;
            execute(this::lose);
        }
    }

    private void lose() {
        if (!lost) {
            world.say(() -> client + " has lost " + this);
            lost = true;
            dropped = true;
            onLoss.run();
            while (!unanswered.isEmpty()) {
                unanswered.poll().completeExceptionally(new RedisException("Connection disconnected"));
            }
            serveSoon(0);
        }
    }

    /** Delays everything in each direction until these times. */
    void stall(long requestsUntil, long repliesUntil) {
        requestsStallUntil = Math.max(requestsStallUntil, requestsUntil);
        repliesStallUntil = Math.max(repliesStallUntil, repliesUntil);
    }

    boolean isStalled() {
        return dropped || world.nowNanos() < Math.max(requestsStallUntil, repliesStallUntil);
    }

    /** The server drops what it has not read. Replies that it has not yet written may get lost too. */
    void closeAtServer() {
        closedAtServer = true;
        server.sockets.remove(this);
        toServer.clear();
        for (int i = world.below(toClient.size() + 1); i > 0; i--) {
            toClient.pollLast();
        }
        send(END);
    }

    void track(String key) {
        if (tracks) {
            tracked.add(key);
        }
    }

    /** @param key null for all keys */
    void invalidate(String key) {
        if (tracks && (key == null || tracked.remove(key))) {
            send(new Invalidation(key));
        }
    }

    void serveSoon(long after) {
        if (!serving && !closedAtServer && (dropped || !toServer.isEmpty())) {
            serving = true;
            world.schedule(after + latency(), serve);
        }
    }

    private long latency() {
        return 20 * World.MICROS + world.upTo(world.oneIn(50) ? 3 * World.MILLIS : 200 * World.MICROS);
    }

    private void serve() {
        serving = false;
        if (world.nowNanos() < requestsStallUntil) {
            serveSoon(requestsStallUntil - world.nowNanos());
            return;
        }
        while (isServed() && !toServer.isEmpty()) {
            Request request = toServer.peek();
            if (request.blocked && dropped) {
                closeAtServer();
                return;
            }
            request.reply = proxy == null ? Commands.execute(server, this, request) : proxy.pass(this, request);
            if (request.reply == Commands.NOT_YET) {
                serveSoon(2 * World.MILLIS);
                return;
            }
            if (request.operation != null && request.reply instanceof Commands.Error error) {
                request.operation.metOutage |= server.clusterDown || proxy != null;
                request.operation.movedBy |= error.text().matches("(MOVED|ASK) .*") ? 1 << server.number : 0;
                if (error.text().startsWith("READONLY")) {
                    request.operation.readOnlyOn.add(this);
                }
            }
            request.ranOn = server;
            request.runId = server.runId;
            request.replicationId = server.replicationId;
            request.parentReplicationId = server.parentReplicationId;
            request.newest = server.newest;
            request.epoch = server.isPrimary() ? server.epoch : -1;
            if (!server.servers.showHistory() && Commands.hasKeys(request.words)) {
                client.servedBy(server, request);
            }
            if (request.words.get(0).equals("UNLINK") && request.reply instanceof Long) {
                request.words.forEach(key -> client.repairedAt.put(key, world.nowNanos()));
            }
            if (world.tellsStory()) {
                say(request);
            }
            toServer.poll();
            send(request);
            if (!toServer.isEmpty() && world.oneIn(10)) { // a pipeline may arrive in several packets
                serveSoon(0);
                return;
            }
        }
        if (isServed() && dropped && !closedAtServer) {
            closeAtServer();
        }
    }

    private void say(Request request) {
        String reply = request.words.equals(List.of("INFO", "replication"))
                ? server.info().role() + " of history " + Long.parseLong(server.replicationId) + " at offset "
                        + server.offset
                : String.valueOf(request.reply);
        world.say(() -> server + " runs " + String.join(" ", request.words) + " of " + this + ": " + reply);
    }

    private void send(Object message) {
        toClient.add(message);
        deliverSoon(0);
    }

    private void deliverSoon(long after) {
        if (!delivering && !lost) {
            delivering = true;
            world.schedule(after + latency(), deliver);
        }
    }

    private void deliver() {
        delivering = false;
        if (world.nowNanos() < repliesStallUntil) {
            deliverSoon(repliesStallUntil - world.nowNanos());
            return;
        }
        while (!lost && !toClient.isEmpty()) {
            Object message = toClient.poll();
            if (message instanceof Request request) {
                onRead.run();
                unanswered.poll();
                client.answered(this, request);
                if (request.operation != null) {
                    request.operation.unanswered.remove(request);
                    request.operation.answered(request);
                }
                Resp.complete(request.command, request.reply);
            } else if (message instanceof Invalidation changed) {
                onRead.run();
                onInvalidation.accept(changed.key == null ? null : List.of(Resp.bytes(changed.key)));
            } else {
                lose();
            }
            if (!toClient.isEmpty() && world.oneIn(10)) {
                deliverSoon(0);
                return;
            }
        }
    }

    @Override
    public String toString() {
        return "connection " + id + " to " + server;
    }
}
