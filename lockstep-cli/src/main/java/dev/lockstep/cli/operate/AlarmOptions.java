package dev.lockstep.cli.operate;

import dev.lockstep.doctor.Severity;
import dev.lockstep.watch.WatchSettings;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options that say who gets the alarms of {@code watch}. */
final class AlarmOptions {

    @Option(
            names = "--alarm",
            paramLabel = "FORM=URL",
            description = "A service that gets alarms: slack, dingtalk, feishu, wecom, pagerduty, alertmanager or json."
                    + " In place of the URL, file:PATH or env:NAME keeps it secret. Add ,secret=file:PATH for a signing"
                    + " secret or an integration key, and ,header=file:PATH for a header. May be repeated.",
            order = 9)
    private List<String> services = new ArrayList<>();

    @Option(
            names = "--alarm-command",
            paramLabel = "LINE",
            description =
                    "A line for sh that runs when a finding appears, when it is gone, and after a failover. It gets"
                            + " the facts as JSON on stdin, and one line in LOCKSTEP_ALARM_SUMMARY.",
            order = 10)
    private @Nullable String command;

    @Option(
            names = "--alarm-url",
            paramLabel = "URL",
            description = "An address that gets the same JSON by POST.",
            order = 11)
    private @Nullable String url;

    @Option(
            names = "--alarm-on",
            paramLabel = "LEVEL",
            description = "The least severity that raises an alarm: note, warn or error. Default: warn.",
            order = 12)
    private Severity minSeverity = Severity.WARN;

    @Option(
            names = "--test-alarm",
            description = "Sends a test alarm to each receiver, says what happened, and ends. It watches nothing.",
            order = 13)
    private boolean test;

    boolean isTest() {
        return test;
    }

    WatchSettings addTo(WatchSettings settings) {
        if (test && services.isEmpty() && command == null && url == null) {
            throw new IllegalArgumentException(
                    "--test-alarm has no receiver. Name one, such as --alarm slack=file:PATH");
        }
        if (command != null) {
            settings.alarmCommand(command);
        }
        if (url != null) {
            settings.alarmUrl(url);
        }
        services.forEach(service -> settings.alarm(service, System.getenv()));
        return settings.alarmOn(minSeverity);
    }
}
