package dev.lockstep.proxy;

/** The proxy cannot start, and will not until somebody changes its settings or the servers. */
public final class ProxyException extends RuntimeException {
    ProxyException(String message) {
        super(message);
    }
}
