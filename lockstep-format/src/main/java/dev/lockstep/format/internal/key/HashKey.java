package dev.lockstep.format.internal.key;

/** The secret 128-bit key of a {@link SipHash}. Hashes are comparable only if they use the same key. */
public record HashKey(long first, long second) {

    public SipHash newHasher() {
        return new SipHash(first, second);
    }
}
