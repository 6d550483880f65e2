package dev.lockstep.format.internal.failure;

/** The commands of a stream or a file cannot be read or applied beyond an offset. */
public final class StreamStopsException extends OperatorNeededException {

    private final long offset;

    public StreamStopsException(String message, long offset, String reason) {
        super(message, reason, null);
        this.offset = offset;
    }

    public long offset() {
        return offset;
    }
}
