package dev.lockstep.watch;

import dev.lockstep.doctor.Acceptance;
import dev.lockstep.doctor.BackupReport;
import dev.lockstep.doctor.Severity;
import dev.lockstep.topology.Deployment;
import dev.lockstep.watch.internal.alarm.AlarmReceiver;
import dev.lockstep.watch.internal.alarm.WebhookReceiver;
import dev.lockstep.watch.internal.io.Http;
import dev.lockstep.watch.internal.monitor.BackupMonitor.Backup;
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
 * The Redis deployments, copies and backups that a {@link Watch} monitors, and where it sends alarms. Methods throw
 * {@link IllegalArgumentException} for an invalid value.
 */
public final class WatchSettings {

    private static final int MAX_NAME_LENGTH = 200;

    final Access access;
    final Path historyFolder;
    final Map<String, Deployment> deployments = new LinkedHashMap<>();
    final Map<String, List<URI>> copies = new LinkedHashMap<>();
    final Map<String, Backup> backups = new LinkedHashMap<>();
    final List<AlarmReceiver> receivers = new ArrayList<>();
    final List<Acceptance> acceptances = new ArrayList<>();
    Duration replicaLag = Duration.ofSeconds(10);
    Severity alarmOn = Severity.WARN;
    Duration copyLag = Duration.ofSeconds(10);

    /**
     * Creates settings that monitor nothing yet.
     *
     * @param access the listen address and token; the token is also sent to the copies
     * @param historyFolder where the monitoring history is stored
     */
    public WatchSettings(Access access, Path historyFolder) {
        this.access = access;
        this.historyFolder = historyFolder;
    }

    /** Monitors a deployment. The name defaults to its Sentinel master name, or else its first address. */
    public WatchSettings deployment(@Nullable String name, Deployment deployment) {
        deployments.put(validateNewName(name == null ? Acceptance.nameOf(deployment) : name), deployment);
        return this;
    }

    /**
     * Monitors the copy whose {@link StatusServer} has this URL. The name defaults to its host and port. Add all processes of one copy under
     * the same name.
     */
    public WatchSettings copy(@Nullable String name, String url) {
        URI uri = Http.parseUrl(url, "The --copy URL");
        List<URI> members = name == null ? null : copies.get(name);
        if (members == null) {
            copies.put(validateNewName(name == null ? uri.getRawAuthority() : name), new ArrayList<>(List.of(uri)));
        } else if (members.contains(uri)) {
            throw new IllegalArgumentException(
                    "Duplicate URL for --copy " + name + ": give each sync process's URL only once");
        } else {
            members.add(uri);
        }
        return this;
    }

    /**
     * Monitors a backup. The name defaults to the folder's path.
     *
     * @param reader inspects the folder; called every few seconds, on another thread
     */
    public WatchSettings backup(@Nullable String name, Path folder, Supplier<BackupReport> reader) {
        backups.put(validateNewName(name == null ? folder.toString() : name), new Backup(folder, reader));
        return this;
    }

    List<String> names() {
        return Stream.of(deployments, copies, backups)
                .flatMap(each -> each.keySet().stream())
                .toList();
    }

    private String validateNewName(String name) {
        if (name.isBlank() || name.length() > MAX_NAME_LENGTH || name.chars().anyMatch(Character::isISOControl)) {
            throw new IllegalArgumentException("Invalid deployment, sync job or backup name"
                    + " (length " + name.length() + "): expected 1 to "
                    + MAX_NAME_LENGTH + " characters on one line, as in shop=redis://host:6379");
        }
        if (names().contains(name)) {
            throw new IllegalArgumentException("Duplicate name '" + name
                    + "': give each deployment, sync job and backup a unique name, as in shop=redis://host:6379");
        }
        return name;
    }

    /** The lag above which a copy is reported as behind. */
    public WatchSettings copyLag(Duration lag) {
        copyLag = lag;
        return this;
    }

    /** The lag at which a replica is reported as lagging. */
    public WatchSettings replicaLag(Duration lag) {
        replicaLag = lag;
        return this;
    }

    /** Shows the matching findings as accepted, and raises no alarm for them. Add the deployment, copy or backup first. */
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

    public WatchSettings alarmUrl(String url) {
        receivers.add(WebhookReceiver.plain(url));
        return this;
    }

    /**
     * Sends alarms to a service such as Slack or PagerDuty, in that service's format.
     *
     * @param receiver the value of {@code --alarm}, such as {@code slack=file:/etc/lockstep/slack-url}
     * @param environment the environment variables, for {@code env:} references and proxy settings
     */
    public WatchSettings alarm(String receiver, Map<String, String> environment) {
        receivers.add(WebhookReceiver.parse(receiver, environment));
        return this;
    }

    /** The least severity of a finding that raises an alarm. */
    public WatchSettings alarmOn(Severity minSeverity) {
        alarmOn = minSeverity;
        return this;
    }
}
