package dev.lockstep.client.simulation;

import dev.lockstep.topology.NodeAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** One address in front of the servers of a single shard, as a managed service, a load balancer or a proxy has it. */
final class Endpoint {

    static final NodeAddress ADDRESS = new NodeAddress("endpoint", 6000);

    /** Leads each connection to some replica, or to the primary. */
    static final NodeAddress FOR_READS = new NodeAddress("reader", 6001);

    private static final int MOST_MISSES = 6;

    enum Kind {
        /** New connections go to the primary, a while after a failover. Open ones stay where they are. */
        MOVES,
        /** Each new connection goes to any server. */
        SPREADS,
        /** Keeps its connections, and passes each command to the primary that it knows of. */
        PROXY
    }

    /** How much INFO tells. Each includes the later ones. */
    enum Shows {
        HISTORY,
        RUN_ID,
        ROLE,
        /** It knows neither INFO nor CLIENT. */
        NOTHING
    }

    final Kind kind;
    final Shows shows;

    /** Whether the servers' own addresses lead nowhere. */
    final boolean hides;

    final boolean hasReader;

    /** The run ID of a proxy. */
    final String runId;

    /** Until when it refuses new connections, and until when a proxy fails commands at random. */
    long refusesUntil;

    long failsUntil;

    private final World world;
    private final Servers servers;
    private final Map<Client, Integer> misses = new HashMap<>();
    private Server target;
    private Server stray;
    private long straysUntil;

    Endpoint(Servers servers, Kind kind, Shows shows, boolean hides, boolean hasReader) {
        this.world = servers.world;
        this.servers = servers;
        this.kind = kind;
        this.shows = shows;
        this.hides = hides;
        this.hasReader = hasReader;
        this.runId = servers.newId();
        this.target = servers.primaries[0];
    }

    /** One that the dice choose. Nobody could find the primary behind an address that spreads and names no role. */
    static Endpoint any(Servers servers) {
        World world = servers.world;
        boolean history = world.oneIn(2, "history");
        Kind kind = !history && world.oneIn(2, "proxy")
                ? Kind.PROXY
                : world.oneIn(3, "spreads") ? Kind.SPREADS : Kind.MOVES;
        Shows shows = history
                ? Shows.HISTORY
                : world.oneOf(
                        switch (kind) {
                            case MOVES -> List.of(Shows.RUN_ID, Shows.ROLE, Shows.NOTHING);
                            case SPREADS -> List.of(Shows.RUN_ID, Shows.ROLE);
                            case PROXY -> List.of(Shows.RUN_ID, Shows.NOTHING);
                        });
        boolean reader = kind == Kind.MOVES && shows != Shows.NOTHING && world.oneIn(2, "reader");
        return new Endpoint(servers, kind, shows, !world.oneIn(4, "reachable"), reader);
    }

    /** The addresses that a client is given. */
    List<NodeAddress> seeds() {
        return hasReader ? List.of(ADDRESS, FOR_READS) : List.of(ADDRESS);
    }

    /** The server that a new connection finds; null if nothing answers there. */
    Server behind(NodeAddress address, Client client) {
        if (address.equals(FOR_READS)) {
            List<Server> replicas = servers.all.stream()
                    .filter(server -> server != target() && server.alive)
                    .toList();
            return replicas.isEmpty() || world.oneIn(3) ? target() : world.oneOf(replicas);
        }
        if (address.equals(ADDRESS)) {
            return kind == Kind.SPREADS ? spread(client) : target();
        }
        return hides ? null : servers.at(address);
    }

    /** Pure chance would now and then keep a client from the primary for longer than any bound. */
    private Server spread(Client client) {
        Server found =
                misses.merge(client, 1, Integer::sum) > MOST_MISSES ? servers.primaries[0] : world.oneOf(servers.all);
        if (found == servers.primaries[0]) {
            misses.remove(client);
        }
        return found;
    }

    Server target() {
        if (world.nowNanos() >= servers.announcedAt[0]) {
            target = servers.primaries[0];
        }
        return world.nowNanos() < straysUntil ? stray : target;
    }

    void stray(Server to, long until) {
        stray = to;
        straysUntil = until;
    }

    /** What a proxy answers. */
    Object pass(Socket socket, Socket.Request request) {
        Server upstream = target();
        socket.moveTo(upstream);
        if (!Commands.hasKeys(request.words)) {
            return Commands.execute(upstream, socket, request);
        }
        int trouble = world.nowNanos() < failsUntil ? world.below(4) : -1;
        if (!request.blocked && (!upstream.alive || trouble == 0)) {
            return new Commands.Error("no upstream host");
        }
        Object reply = upstream.runs() && trouble != 1 ? Commands.execute(upstream, socket, request) : null;
        return !upstream.runs() || trouble == 1 || trouble == 2 ? new Commands.Error("upstream failure") : reply;
    }

    @Override
    public String toString() {
        return "an endpoint: " + kind + ", shows " + shows + (hides ? ", hides the servers" : "")
                + (hasReader ? ", has an address for reads" : "");
    }
}
