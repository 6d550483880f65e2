package dev.lockstep.doctor;

import dev.lockstep.topology.Deployment;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A finding that the user knows of, and lives with. It stays visible, but raises no alarm and fails no check.
 *
 * @param name of the deployment, the copy or the backup; null for all
 * @param place a server, the finding's {@code where}, or the moment of lost data; null for every place
 * @param until null for good
 */
public record Acceptance(
        @Nullable String name,
        String code,
        @Nullable String place,
        @Nullable Instant until) {

    /** The name of a deployment to which the user has given none: that of its Sentinel group, or else its first address. */
    public static String nameOf(Deployment deployment) {
        return Objects.requireNonNullElseGet(
                deployment.primaryName(), () -> deployment.seeds().get(0).toString());
    }

    /** Throws an {@link IllegalArgumentException} if it is for none of these names. */
    public void requireAmong(List<String> names) {
        if (name != null && !names.contains(name)) { // not quoted, since a slip may have put a URI there
            throw new IllegalArgumentException("--accept " + code
                    + " has an unknown name before its '='. Expected one of: " + String.join(", ", names));
        }
    }

    /** One that accepts this finding now, and does so longest. */
    public static Optional<Acceptance> of(List<Acceptance> all, String name, Finding finding, Instant now) {
        return all.stream()
                .filter(each -> each.covers(name, finding, now))
                .max(Comparator.comparing(Acceptance::until, Comparator.nullsLast(Comparator.naturalOrder())));
    }

    private boolean covers(String of, Finding finding, Instant now) {
        return code.equals(finding.code())
                && (name == null || name.equals(of))
                && (until == null || now.isBefore(until))
                && (place == null
                        || place.equals(finding.server())
                        || place.equals(finding.where())
                        || finding.where().endsWith(", " + place));
    }
}
