package dev.lockstep.sync.internal.key;

/** The secret key of all hashes that one run compares. */
public record HashKey(long first, long second) {

    public SipHash hash() {
        return new SipHash(first, second);
    }
}
