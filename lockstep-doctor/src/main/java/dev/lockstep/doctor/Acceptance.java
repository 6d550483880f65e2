package dev.lockstep.doctor;

import dev.lockstep.topology.Deployment;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The user's suppression of a known {@link Finding}, as given with {@code --accept}. The finding stays visible, but raises
 * no alarm and fails no check.
 *
 * @param name the monitored deployment, copy or backup; null for all
 * @param code the code of the findings to accept
 * @param place a server address, the finding's {@code where}, or the time of a data loss; null for all
 * @param until when it expires; null for never
 */
public record Acceptance(
        @Nullable String name,
        String code,
        @Nullable String place,
        @Nullable Instant until) {

    /** The name of a deployment to which the user has given none: that of its Sentinel group, or else its first address. */
    public static String nameOf(Deployment deployment) {
        return Objects.requireNonNullElseGet(
                deployment.primaryName(), () -> deployment.seeds().getFirst().toString());
    }

    /** Throws an {@link IllegalArgumentException} if {@link #name} is set, but is not among these names. */
    public void requireAmong(List<String> names) {
        // the name is not echoed: by mistake it may be a URI with a password
        if (name != null && !names.contains(name)) {
            throw new IllegalArgumentException("Invalid value for --accept: unknown name before '=" + code
                    + "'. Expected one of: " + String.join(", ", names));
        }
    }

    /** Of the acceptances that match this finding now, the one that expires last. */
    public static Optional<Acceptance> of(List<Acceptance> all, String name, Finding finding, Instant now) {
        return all.stream()
                .filter(each -> each.covers(name, finding, now))
                .max(Comparator.comparing(Acceptance::until, Comparator.nullsLast(Comparator.naturalOrder())));
    }

    private boolean covers(String targetName, Finding finding, Instant now) {
        return code.equals(finding.code())
                && (name == null || name.equals(targetName))
                && (until == null || now.isBefore(until))
                // The location of a data loss has the form "shard, time", so its time matches as a suffix.
                && (place == null
                        || place.equals(finding.server())
                        || place.equals(finding.where())
                        || finding.where().endsWith(", " + place));
    }
}
