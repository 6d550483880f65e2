package dev.lockstep.sync.internal.trouble;

/** The commands of a stream or a file cannot be read or applied beyond an offset. */
public final class StreamStopsException extends OperatorNeededException {

    private final long offset;
    private final String reason;

    /** @param reason the part of the message that also holds for a file */
    public StreamStopsException(String message, long offset, String reason) {
        super(message);
        this.offset = offset;
        this.reason = reason;
    }

    public long offset() {
        return offset;
    }

    public String reason() {
        return reason;
    }
}
