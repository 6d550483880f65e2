package dev.lockstep.watch;

import dev.lockstep.doctor.Severity;
import dev.lockstep.topology.Deployment;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The deployments and copies that a {@link Watch} follows, and where it sends alarms. A method throws an
 * {@link IllegalArgumentException} if the caller passes a wrong value.
 */
public final class WatchSettings {

    private static final int LONGEST_NAME = 200;

    final Access access;
    final Path history;
    final Map<String, Deployment> deployments = new LinkedHashMap<>();
    final Map<String, URI> copies = new LinkedHashMap<>();
    final List<AlarmReceiver> receivers = new ArrayList<>();
    Severity alarmOn = Severity.WARN;
    Duration copyLag = Duration.ofSeconds(10);

    /**
     * Settings that follow nothing yet.
     *
     * @param access its token also goes to the copies
     * @param history the folder for the history
     */
    public WatchSettings(Access access, Path history) {
        this.access = access;
        this.history = history;
    }

    /** Follows a deployment. Without a name it has that of its Sentinel group, or else its first address. */
    public WatchSettings deployment(@Nullable String name, Deployment deployment) {
        String usual = deployment.primaryName() != null
                ? deployment.primaryName()
                : deployment.seeds().get(0).toString();
        deployments.put(free(name == null ? usual : name), deployment);
        return this;
    }

    /** Follows the copy whose {@link CopyServer} has this URL. Without a name it has its host and port. */
    public WatchSettings copy(@Nullable String name, String url) {
        URI uri = Http.address(url, "The address of a copy");
        copies.put(free(name == null ? uri.getRawAuthority() : name), uri);
        return this;
    }

    private String free(String name) {
        if (name.isBlank() || name.length() > LONGEST_NAME || name.chars().anyMatch(Character::isISOControl)) {
            throw new IllegalArgumentException("A name has " + name.length() + " characters. Expected 1 to "
                    + LONGEST_NAME + " on one line, such as shop=redis://host:6379");
        }
        if (deployments.containsKey(name) || copies.containsKey(name)) {
            throw new IllegalArgumentException(
                    "Two deployments or copies are named " + name + ". Name each one, such as shop=redis://host:6379");
        }
        return name;
    }

    /** From which lag on a copy counts as behind. */
    public WatchSettings copyLag(Duration lag) {
        copyLag = lag;
        return this;
    }

    /** Has {@code sh} run this line for each alarm. */
    public WatchSettings alarmCommand(String line) {
        receivers.add(new AlarmReceiver.Command(line));
        return this;
    }

    /** Posts each alarm to this URL. */
    public WatchSettings alarmUrl(String url) {
        receivers.add(new AlarmReceiver.Address(Http.address(url, "The address for alarms")));
        return this;
    }

    /** The least severity of a finding that raises an alarm. */
    public WatchSettings alarmOn(Severity least) {
        alarmOn = least;
        return this;
    }
}
