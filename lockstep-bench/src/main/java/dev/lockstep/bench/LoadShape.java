package dev.lockstep.bench;

import java.util.ArrayList;
import java.util.List;

/**
 * How an application loads its client.
 *
 * @param name its name in the tables
 * @param threads how many threads call
 * @param window how many calls each thread has in flight; 1 means that it blocks for every reply
 * @param keys of each call: 1 for GET and SET, more for MGET
 * @param writeEvery one in this many calls is a SET
 */
record LoadShape(String name, int threads, int window, int keys, int writeEvery) {

    static final LoadShape BUSIEST = new LoadShape("4 threads, 256 in flight", 4, 256, 1);

    /** The loads for any deployment. */
    static final List<LoadShape> ALL = List.of(
            new LoadShape("1 thread, blocking", 1, 1, 1),
            new LoadShape("64 threads, blocking", 64, 1, 1),
            new LoadShape("1 thread, 256 in flight", 1, 256, 1),
            BUSIEST);

    private static final List<LoadShape> MULTI_SLOT = List.of(
            new LoadShape("1 thread, MGET of 100 keys", 1, 1, 100),
            new LoadShape("8 threads, MGET of 100 keys", 8, 1, 100));

    /** GET and SET in turn, or MGET. */
    LoadShape(String name, int threads, int window, int keys) {
        this(name, threads, window, keys, 2);
    }

    /** The same with another share of writes. */
    LoadShape writingEvery(int calls) {
        return new LoadShape(name, threads, window, keys, calls);
    }

    /**
     * The loads for these servers. A cluster also gets calls that span all its shards.
     *
     * @param only the number of a single load, from 1; 0 for all
     */
    static List<LoadShape> forServers(Servers servers, int only) {
        List<LoadShape> shapes = new ArrayList<>(ALL);
        if (servers.isCluster()) {
            shapes.addAll(MULTI_SLOT);
        }
        return only == 0 ? shapes : List.of(shapes.get(Math.min(only, shapes.size()) - 1));
    }
}
