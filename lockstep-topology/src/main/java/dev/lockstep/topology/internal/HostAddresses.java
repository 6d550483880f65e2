package dev.lockstep.topology.internal;

import dev.lockstep.topology.Message;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The last known addresses of one host name, which of them do not answer, and whether its lookups fail. Thread-safe. */
final class HostAddresses {

    private static final Logger LOG = LoggerFactory.getLogger(NameResolver.class);

    private static final long MIN_LOOKUP_INTERVAL_NANOS = Duration.ofSeconds(1).toNanos();
    /** After this time an address that did not answer is the first choice again, if DNS lists it first. */
    private static final long AVOID_NANOS = Duration.ofMinutes(1).toNanos();

    private final String host;
    /** In the order of the last answer. */
    private List<InetAddress> addresses = List.of();

    private final Map<InetSocketAddress, Long> failedAtNanos = new HashMap<>();

    /** By port, the address that replaces the first one as the first choice. */
    private final Map<Integer, InetAddress> preferredByPort = new HashMap<>();

    private int caseMask;
    private long invalidatedAtNanos;
    private long lookupStartedAtNanos;
    /** Whether the last lookup has failed or is overdue, so that connections should not wait for the next one. */
    private boolean degraded;
    /** Whether connections must wait for a lookup, however slow it is. */
    private boolean lookupRequired;
    /** Why the last lookup has failed, unless the name does not exist. */
    private @Nullable Message lookupError;

    HostAddresses(String host) {
        this.host = host;
    }

    /** Switches to the next spelling, at most once a second. */
    synchronized void invalidate(long nowNanos) {
        if (caseMask == 0 || nowNanos - invalidatedAtNanos >= MIN_LOOKUP_INTERVAL_NANOS) {
            caseMask++;
            invalidatedAtNanos = nowNanos;
        }
    }

    /** The spelling for the next lookup. Caches are case-sensitive and DNS is not, so a new spelling bypasses the caches. */
    synchronized String spelling() {
        char[] letters = host.toCharArray();
        int bits = caseMask & 0xFFF; // limits the number of spellings, in case the DNS cache never expires
        for (int i = 0; i < letters.length && bits != 0; i++) {
            // Bit n flips the n-th letter. In ASCII the case bit is 0x20, the code of a space.
            char lower = (char) (letters[i] | ' ');
            if (lower >= 'a' && lower <= 'z') {
                letters[i] ^= (char) ((bits & 1) * ' ');
                bits >>>= 1;
            }
        }
        return new String(letters);
    }

    /** Whether connections should use the last known address without waiting for DNS. */
    synchronized boolean isServingStale() {
        return degraded && !lookupRequired && !addresses.isEmpty();
    }

    synchronized void requireLookup() {
        lookupRequired = true;
    }

    /** Whether to start a lookup. Those that no connection waits for are rate-limited. */
    synchronized boolean startLookup(long nowNanos) {
        if (isServingStale() && nowNanos - lookupStartedAtNanos < MIN_LOOKUP_INTERVAL_NANOS) {
            return false;
        }
        lookupStartedAtNanos = nowNanos;
        return true;
    }

    synchronized void onLookupOverdue() {
        degraded = true;
    }

    /** Records the first address of an answer, while the others may still be on their way. */
    synchronized void onFirstAddress(InetAddress first) {
        onResolved(addresses.contains(first) ? addresses : List.of(first));
    }

    synchronized void onResolved(List<InetAddress> answer) {
        if (lookupError != null && !addresses.isEmpty()) {
            LOG.info("DNS lookup of {} succeeded again", host);
        }
        addresses = List.copyOf(answer);
        failedAtNanos.keySet().removeIf(failed -> !addresses.contains(failed.getAddress()));
        preferredByPort.values().retainAll(addresses);
        degraded = false;
        lookupRequired = false;
        lookupError = null;
    }

    /** The name was removed, so its addresses may belong to another server soon. */
    synchronized void onNameAbsent() {
        lookupError = null;
        onResolved(List.of());
    }

    synchronized void onLookupFailed(Message error, long startedAtNanos) {
        if (!degraded && startedAtNanos != lookupStartedAtNanos && !addresses.isEmpty()) {
            return; // a later lookup has succeeded, or will report its own failure
        }
        if (lookupError == null && !addresses.isEmpty()) {
            LOG.warn(
                    "DNS lookup of {} failed ({}). Using the last known address, {}."
                            + " Address changes will not be detected until a lookup succeeds",
                    host,
                    error,
                    format(addresses));
        }
        degraded = true;
        lookupRequired = false;
        lookupError = error;
    }

    /** The first address that has not failed lately on this port, or else the one that failed longest ago; null if none is known. */
    synchronized @Nullable InetSocketAddress select(int port, long nowNanos) {
        failedAtNanos.values().removeIf(failedAt -> nowNanos - failedAt >= AVOID_NANOS);
        return addresses.stream()
                .sorted(Comparator.comparing(address -> !address.equals(preferredByPort.get(port))))
                .map(address -> new InetSocketAddress(address, port))
                .min(Comparator.comparingLong(
                        address -> failedAtNanos.getOrDefault(address, nowNanos - AVOID_NANOS) - nowNanos))
                .orElse(null);
    }

    /**
     * Makes the next address that has not failed lately the first choice. The order is independent of DNS, which may shuffle its answers.
     * It stays within the address family, since the other one probably leads to the same servers, or is not routed.
     */
    synchronized void preferNext(InetSocketAddress current) {
        int port = current.getPort();
        List<InetAddress> candidates = addresses.stream()
                .filter(address -> address.getClass().isInstance(current.getAddress()))
                .filter(address -> !failedAtNanos.containsKey(new InetSocketAddress(address, port)))
                .sorted(Comparator.comparing(InetAddress::getHostAddress))
                .toList();
        int index = candidates.indexOf(current.getAddress());
        if (index >= 0 && candidates.size() > 1) {
            preferredByPort.put(port, candidates.get((index + 1) % candidates.size()));
        }
    }

    synchronized void onConnectFailed(InetSocketAddress address, long nowNanos) {
        failedAtNanos.put(address, nowNanos);
    }

    synchronized void onAnswered(InetSocketAddress address) {
        failedAtNanos.remove(address);
    }

    synchronized int size() {
        return addresses.size();
    }

    /** Whether the name has several addresses, and one of them has not failed on this port since that time. */
    synchronized boolean hasUntriedAddress(int port, long sinceNanos) {
        return addresses.size() > 1
                && addresses.stream()
                        .map(address -> failedAtNanos.get(new InetSocketAddress(address, port)))
                        .anyMatch(failedAt -> failedAt == null || failedAt - sinceNanos < 0);
    }

    /** What a message about a failed connection should add, in parentheses after a space; empty if DNS played no part. */
    synchronized Message describe(int port) {
        if (!degraded) {
            List<InetAddress> failed = addresses.stream()
                    .filter(address -> failedAtNanos.containsKey(new InetSocketAddress(address, port)))
                    .toList();
            return addresses.size() > 1 && !failed.isEmpty()
                    ? Message.of("topology.dns.tried", format(failed))
                    : Message.EMPTY;
        }
        Message cause = lookupError == null
                ? Message.of("topology.dns.pending")
                : Message.of("topology.dns.failed", lookupError);
        return addresses.isEmpty()
                ? Message.of("topology.dns.details", cause)
                : Message.of("topology.dns.details-with-address", cause, format(addresses));
    }

    private static String format(List<InetAddress> addresses) {
        return addresses.stream().map(InetAddress::getHostAddress).sorted().collect(Collectors.joining(", "));
    }
}
