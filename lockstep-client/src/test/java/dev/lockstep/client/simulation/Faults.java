package dev.lockstep.client.simulation;

import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** What goes wrong in a simulation. Every fault ends by itself. */
final class Faults {

    private static final long MILLIS = World.MILLIS;
    private static final int MOST_FAULTS = 6;

    private static final Predicate<Servers> ANYWHERE = servers -> true;
    private static final Predicate<Servers> IN_CLUSTER = servers -> servers.cluster;
    private static final Predicate<Servers> AT_ENDPOINT = servers -> servers.endpoint != null;
    private static final Predicate<Servers> AT_PROXY =
            AT_ENDPOINT.and(servers -> servers.endpoint.kind == Endpoint.Kind.PROXY);

    /**
     * What a seed draws from; a kind that is here several times comes more often. Add new kinds at the end: a kept seed names how many
     * there were, and draws only from those.
     */
    static final List<Kind> KINDS = List.of(
            new Kind("kill", ANYWHERE, Faults::kill),
            new Kind("kill", ANYWHERE, Faults::kill),
            new Kind("freeze", ANYWHERE, Faults::freeze),
            new Kind("partition", ANYWHERE, Faults::partition),
            new Kind(
                    "lag",
                    ANYWHERE,
                    (faults, server, lasts) -> faults.lag(faults.world.oneOf(faults.servers.all), lasts)),
            new Kind(
                    "cut-off",
                    ANYWHERE,
                    (faults, server, lasts) -> faults.cutOff(faults.world.oneOf(faults.clients), server, lasts)),
            new Kind("swallow", ANYWHERE, Faults::swallow),
            new Kind("reset", ANYWHERE, Faults::reset),
            new Kind(
                    "switchover",
                    ANYWHERE,
                    (faults, server, lasts) -> faults.switchOver(faults.servers.primaries[server.shard])),
            new Kind("cluster-down", IN_CLUSTER, (faults, server, lasts) -> faults.clusterDown(lasts / 4)),
            new Kind("move-slot", IN_CLUSTER, (faults, server, lasts) -> faults.moveSlot()),
            new Kind("move-slot", IN_CLUSTER, (faults, server, lasts) -> faults.moveSlot()),
            new Kind("move-slot", IN_CLUSTER, (faults, server, lasts) -> faults.moveSlot()),
            new Kind("refuse", AT_ENDPOINT, (faults, server, lasts) -> faults.refuse(lasts)),
            new Kind("flap", AT_ENDPOINT, (faults, server, lasts) -> faults.flap(lasts)),
            new Kind("upstream", AT_PROXY, (faults, server, lasts) -> faults.failAtProxy(lasts)),
            new Kind("outage", AT_ENDPOINT.negate(), Faults::outage),
            new Kind(
                    "start",
                    AT_ENDPOINT.negate(),
                    (faults, server, lasts) -> faults.cutOff(faults.simulation.startClient(), server, lasts)),
            new Kind("atomic-move", IN_CLUSTER, (faults, server, lasts) -> faults.moveAtomically(lasts)),
            new Kind("atomic-move", IN_CLUSTER, (faults, server, lasts) -> faults.moveAtomically(lasts)));

    interface Cause {
        /** Returns false if this fault is not possible now. */
        boolean begin(Faults faults, Server server, long lasts);
    }

    record Kind(String name, Predicate<Servers> fits, Cause cause) {}

    private final List<Kind> kinds;
    private final Simulation simulation;
    private final World world;
    private final Servers servers;
    private final List<Client> clients;

    /** How many faults have begun. */
    int struck;

    /** How many steps of faults are still to come. */
    int pending;

    Faults(Simulation simulation, List<Client> clients, Draw draw) {
        this.simulation = simulation;
        this.world = simulation.world;
        this.servers = simulation.servers;
        List<Kind> fitting = KINDS.subList(0, draw.faultKinds()).stream()
                .filter(kind -> kind.fits.test(servers))
                .toList();
        List<Kind> named = fitting.stream()
                .filter(kind -> draw.focus().contains(kind.name))
                .toList();
        this.kinds = named.isEmpty() ? fitting : named;

        this.clients = clients;
        servers.trimGradually =
                kinds.stream().anyMatch(kind -> kind.name.equals("atomic-move")) && world.oneIn(2, "gradual-trim");
    }

    private void after(long nanos, Runnable step) {
        pending++;
        world.schedule(nanos, () -> {
            pending--;
            step.run();
        });
    }

    void strikeSoon() {
        after(world.upTo(2 * MILLIS), this::strike);
    }

    private void strike() {
        strike(world.oneIn(3) ? world.oneOf(servers.all) : servers.primaries[world.below(servers.primaries.length)]);
    }

    private void strike(Server server) {
        long lasts = world.upTo(world.oneIn(3) ? 40 * MILLIS : 300 * MILLIS);
        if (server.runs() && world.oneOf(kinds).cause().begin(this, server, lasts)) {
            struck++;
        } else {
            after(world.upTo(10 * MILLIS), this::strike);
        }
    }

    /** As with Redis' default timeouts, the failover comes after most calls have timed out. Readers and processes start meanwhile. */
    private boolean outage(Server server, long lasts) {
        long detectionNanos = 400 * MILLIS;
        after(world.upTo(50 * MILLIS), () -> simulation.startCaller(world.oneOf(clients)).onlyReads = true);
        if (world.oneIn(2, "late-client")) {
            after(world.upTo(detectionNanos), simulation::startClient);
        }
        return world.oneIn(2, "frozen") ? freeze(server, detectionNanos, lasts) : kill(server, detectionNanos, lasts);
    }

    private boolean kill(Server server, long lasts) {
        return kill(server, 0, lasts);
    }

    private boolean kill(Server server, long detectionNanos, long lasts) {
        world.say(() -> "FAULT: " + server + " dies");
        server.kill();
        after(detectionNanos, () -> failOverSoon(server));
        after(detectionNanos + lasts, () -> servers.restartEmpty(server));
        return true;
    }

    private boolean freeze(Server server, long lasts) {
        return freeze(server, 0, lasts);
    }

    private boolean freeze(Server server, long detectionNanos, long lasts) {
        world.say(() -> "FAULT: " + server + " freezes");
        server.frozen = true;
        after(detectionNanos, () -> failOverSoon(server));
        after(detectionNanos + lasts, () -> {
            world.say(() -> server + " thaws");
            server.frozen = false;
            servers.recover();
        });
        return true;
    }

    /** The clients still reach both sides. */
    private boolean partition(Server server, long lasts) {
        List<Server> minority =
                world.oneIn(2) ? List.of(server) : List.of(server, world.oneOf(servers.ofShard(server.shard)));
        world.say(() -> "FAULT: " + minority + " lose the other servers");
        minority.forEach(each -> each.side = 1);
        failOverSoon(servers.primaries[server.shard]);
        after(lasts, () -> {
            world.say(() -> minority + " reach the other servers again");
            minority.forEach(each -> each.side = 0);
            servers.recover();
        });
        return true;
    }

    /** Any replica may win, also one that lags or is empty. */
    private void failOverSoon(Server server) {
        after(20 * MILLIS + world.upTo(100 * MILLIS), () -> {
            List<Server> candidates = servers.candidates(server.shard);
            if (server == servers.primaries[server.shard]
                    && (!server.runs() || server.side != 0)
                    && !candidates.isEmpty()) {
                promote(world.oneOf(candidates));
            }
        });
    }

    /** Now and then the next fault hits the new primary before the clients have found it. */
    private void promote(Server replica) {
        servers.promote(replica);
        if (struck < MOST_FAULTS && world.oneIn(10, "second-fault")) {
            after(world.upTo(2 * MILLIS), () -> strike(replica));
        }
    }

    private boolean lag(Server replica, long lasts) {
        if (replica.isPrimary()) {
            return false;
        }
        world.say(() -> "FAULT: " + replica + " replicates late");
        long usual = replica.lag;
        replica.lag = lasts;
        after(lasts, () -> replica.lag = Math.min(usual, replica.lag));
        return true;
    }

    private boolean cutOff(Client client, Server server, long lasts) {
        world.say(() -> "FAULT: " + client + " cannot reach " + server + " for " + lasts / MILLIS + " ms");
        client.cutOff(server, world.nowNanos() + lasts);
        after(lasts, () -> {});
        return true;
    }

    /** A firewall forgets a connection, or holds one direction back. New connections work. */
    private boolean swallow(Server server, long lasts) {
        if (server.sockets.isEmpty()) {
            return false;
        }
        Socket socket = world.oneOf(server.sockets);
        long nanos = world.oneIn(8) ? 2000 * MILLIS + lasts : lasts;
        boolean requests = world.oneIn(2);
        world.say(() -> "FAULT: " + socket + " swallows " + (requests ? "requests" : "replies") + " for "
                + nanos / MILLIS + " ms");
        socket.stall(requests ? world.nowNanos() + nanos : 0, requests ? 0 : world.nowNanos() + nanos);
        after(nanos, () -> {});
        return true;
    }

    /** A proxy resets the clients' connections, and delivers their last requests late. */
    private boolean reset(Server server, long lasts) {
        world.say(() -> "FAULT: the connections to " + server + " stall, and are then reset");
        List<Socket> sockets = List.copyOf(server.sockets);
        long end = world.nowNanos() + lasts;
        sockets.forEach(socket -> socket.stall(world.oneIn(3) ? 0 : end, end));
        after(world.upTo(lasts / 2), () -> sockets.forEach(Socket::drop));
        after(lasts, () -> {});
        return true;
    }

    private boolean switchOver(Server primary) {
        if (servers.candidates(primary.shard).isEmpty() || !primary.runs()) {
            return false;
        }
        world.say(() -> "FAULT: " + primary + " pauses writes for a switchover");
        primary.writesPaused = true;
        after(5 * MILLIS + world.upTo(60 * MILLIS), () -> {
            List<Server> candidates = servers.candidates(primary.shard);
            if (primary == servers.primaries[primary.shard] && !candidates.isEmpty()) {
                promote(world.oneOf(candidates));
            }
            after(world.upTo(10 * MILLIS), () -> {
                servers.reconfigure(primary);
                primary.writesPaused = false;
            });
        });
        return true;
    }

    private boolean refuse(long lasts) {
        world.say(() -> "FAULT: the endpoint refuses new connections for " + lasts / MILLIS + " ms");
        servers.endpoint.refusesUntil = world.nowNanos() + lasts;
        after(lasts, () -> {});
        return true;
    }

    /** A failover leaves the old primary alive, and the address leads back to it for a while, as with a stale DNS cache. */
    private boolean flap(long lasts) {
        Server old = servers.primaries[0];
        if (!old.runs()) {
            return false;
        }
        long back = 100 * MILLIS + world.upTo(200 * MILLIS);
        after(back, () -> {
            world.say(() -> "FAULT: the endpoint leads to " + old + " for " + lasts / MILLIS + " ms");
            servers.endpoint.stray(old, world.nowNanos() + lasts);
            if (world.oneIn(2)) {
                servers.primaries[0].closeConnections();
            }
        });
        return partition(old, back + lasts);
    }

    private boolean failAtProxy(long lasts) {
        world.say(() -> "FAULT: the proxy fails commands for " + lasts / MILLIS + " ms");
        servers.endpoint.failsUntil = world.nowNanos() + lasts;
        after(lasts, () -> {});
        return true;
    }

    private boolean clusterDown(long lasts) {
        world.say(() -> "FAULT: the cluster is down");
        servers.wasDown = true;
        for (Server server : servers.all) {
            server.clusterDown = true;
            after(lasts + world.upTo(5 * MILLIS), () -> server.clusterDown = false);
        }
        return true;
    }

    private boolean moveSlot() {
        int slot = world.below(Servers.SLOTS);
        if (servers.moving >= 0) {
            return false;
        }
        world.say(() -> "FAULT: slot " + slot + " begins to move");
        servers.moving = slot;
        moveOn(slot, world.oneIn(2) ? MILLIS : 30 * MILLIS);
        return true;
    }

    private boolean moveAtomically(long lasts) {
        int slot = world.below(Servers.SLOTS);
        if (servers.moving >= 0) {
            return false;
        }
        world.say(() -> "FAULT: slot " + slot + " begins to move atomically");
        advance(new AtomicMove(servers, slot, lasts));
        return true;
    }

    private void advance(AtomicMove move) {
        if (move.step()) {
            after(MILLIS / 2 + world.upTo(10 * MILLIS), () -> advance(move));
        }
    }

    /** Moves one key, or ends the move. After a failover it marks the slot again, as {@code redis-cli --cluster fix} would. */
    private void moveOn(int slot, long pace) {
        Server from = servers.primaries[servers.owners[slot]];
        Server to = servers.primaries[1 - from.shard];
        if (Stream.of(from, to).allMatch(server -> server.runs() && server.side == 0 && !server.writesPaused)) {
            List<String> left = Stream.concat(Servers.KEYS.stream(), Stream.of(Servers.LIST))
                    .filter(key -> Servers.slotOf(key) == slot && from.value(key) != null)
                    .toList();
            if (from.migrating != slot || to.importing != slot) {
                servers.beginMove(slot, from, to);
            } else if (left.isEmpty()) {
                servers.endMove(slot, to);
                return;
            } else {
                servers.migrate(world.oneOf(left), from, to);
            }
        }
        after(MILLIS / 2 + world.upTo(pace), () -> moveOn(slot, pace));
    }
}
