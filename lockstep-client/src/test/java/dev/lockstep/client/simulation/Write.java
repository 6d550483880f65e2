package dev.lockstep.client.simulation;

/** One change that a primary made. It is an entry of the replication stream, and a version of its key. */
final class Write {

    /** The entry before it in the stream; null for the first. */
    final Write previous;

    /** The version of the key that it replaced; null for the first. */
    final Write replaced;

    final String key;

    /** Null for a deletion. */
    final String value;

    /** Null if the client wrote for itself, or if a slot moved. */
    final Operation operation;

    final Server server;
    final int epoch;
    final String term;
    final long offset;
    final long at;

    /** The connection that brought it; null if a slot moved. */
    Socket socket;

    /** Whether {@code MIGRATE} made it, which changes no value. */
    boolean ofMove;

    /** Whether the shard's true primary has lacked it at any time. */
    boolean lost;

    /** A bit for each server that has ever had it. */
    int holders;

    Write(Server server, Write replaced, String key, String value, Operation operation, long at) {
        this.previous = server.newest;
        this.replaced = replaced;
        this.key = key;
        this.value = value;
        this.operation = operation;
        this.server = server;
        this.epoch = server.epoch;
        this.term = server.term();
        this.offset = server.offset;
        this.at = at;
    }

    /** Whether this version of the key is that one, or a later one. */
    boolean follows(Write version) {
        for (Write at = this; at != null; at = at.replaced) {
            if (at == version) {
                return true;
            }
        }
        return false;
    }

    /** Whether a stream that ends with this entry has this write. */
    boolean isIn(Write newest) {
        for (Write at = newest; at != null; at = at.previous) {
            if (at == this) {
                return true;
            }
        }
        return false;
    }

    @Override
    public String toString() {
        return key + "=" + value + " (written on " + server + " at offset " + offset + ")";
    }
}
