package dev.lockstep.watch;

import dev.lockstep.doctor.Acceptance;
import dev.lockstep.doctor.BackupReport;
import dev.lockstep.doctor.Severity;
import dev.lockstep.topology.Deployment;
import dev.lockstep.watch.internal.alarm.AlarmAddress;
import dev.lockstep.watch.internal.alarm.AlarmReceiver;
import dev.lockstep.watch.internal.io.Http;
import dev.lockstep.watch.internal.monitor.FollowedBackup.Backup;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The deployments, copies and backups that a {@link Watch} follows, and where it sends alarms. A method throws an
 * {@link IllegalArgumentException} if the caller passes a wrong value.
 */
public final class WatchSettings {

    private static final int LONGEST_NAME = 200;

    final Access access;
    final Path history;
    final Map<String, Deployment> deployments = new LinkedHashMap<>();
    final Map<String, List<URI>> copies = new LinkedHashMap<>();
    final Map<String, Backup> backups = new LinkedHashMap<>();
    final List<AlarmReceiver> receivers = new ArrayList<>();
    final List<Acceptance> acceptances = new ArrayList<>();
    Duration replicaLag = Duration.ofSeconds(10);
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
        deployments.put(free(name == null ? Acceptance.nameOf(deployment) : name), deployment);
        return this;
    }

    /** Follows the copy whose {@link CopyServer} has this URL. Without a name it has its host and port. The members of a copy share a name. */
    public WatchSettings copy(@Nullable String name, String url) {
        URI uri = Http.address(url, "The address of a copy");
        List<URI> members = name == null ? null : copies.get(name);
        if (members == null) {
            copies.put(free(name == null ? uri.getRawAuthority() : name), new ArrayList<>(List.of(uri)));
        } else if (members.contains(uri)) {
            throw new IllegalArgumentException(
                    "The copy " + name + " has an address twice. Expected one for each member");
        } else {
            members.add(uri);
        }
        return this;
    }

    /**
     * Follows a backup. Without a name it has the path of its folder.
     *
     * @param reader looks at the folder, every few seconds and on another thread
     */
    public WatchSettings backup(@Nullable String name, Path folder, Supplier<BackupReport> reader) {
        backups.put(free(name == null ? folder.toString() : name), new Backup(folder, reader));
        return this;
    }

    List<String> names() {
        return Stream.of(deployments, copies, backups)
                .flatMap(each -> each.keySet().stream())
                .toList();
    }

    private String free(String name) {
        if (name.isBlank() || name.length() > LONGEST_NAME || name.chars().anyMatch(Character::isISOControl)) {
            throw new IllegalArgumentException("A name has " + name.length() + " characters. Expected 1 to "
                    + LONGEST_NAME + " on one line, such as shop=redis://host:6379");
        }
        if (names().contains(name)) {
            throw new IllegalArgumentException("Two deployments, copies or backups are named " + name
                    + ". Name each one, such as shop=redis://host:6379");
        }
        return name;
    }

    /** From which lag on a copy counts as behind. */
    public WatchSettings copyLag(Duration lag) {
        copyLag = lag;
        return this;
    }

    /** From which lag on a replica counts as lagging. */
    public WatchSettings replicaLag(Duration lag) {
        replicaLag = lag;
        return this;
    }

    /** Shows these findings as accepted, and raises no alarm for them. Name the deployment, the copy or the backup first. */
    public WatchSettings accept(Acceptance acceptance) {
        acceptance.requireAmong(names());
        acceptances.add(acceptance);
        return this;
    }

    /** Has {@code sh} run this line for each alarm. */
    public WatchSettings alarmCommand(String line) {
        receivers.add(new AlarmReceiver.Command(line));
        return this;
    }

    /** Posts each alarm to this URL. */
    public WatchSettings alarmUrl(String url) {
        receivers.add(AlarmAddress.plain(url));
        return this;
    }

    /**
     * Sends alarms to a service in its own form.
     *
     * @param receiver as after {@code --alarm}, such as {@code slack=file:/etc/lockstep/slack-url}
     * @param environment has the variables that it names, and those of a proxy
     */
    public WatchSettings alarm(String receiver, Map<String, String> environment) {
        receivers.add(AlarmAddress.parse(receiver, environment));
        return this;
    }

    /** The least severity of a finding that raises an alarm. */
    public WatchSettings alarmOn(Severity least) {
        alarmOn = least;
        return this;
    }
}
