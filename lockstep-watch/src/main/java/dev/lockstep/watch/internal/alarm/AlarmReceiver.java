package dev.lockstep.watch.internal.alarm;

import dev.lockstep.watch.internal.io.Json;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** A command or an address of the user's that takes alarms. */
public interface AlarmReceiver {

    Duration TIMEOUT = Duration.ofSeconds(30);

    /** For people, without a secret. */
    String name();

    AlarmForm form();

    /**
     * Hands over one message.
     *
     * @param alarms as many as {@link AlarmForm#fit} allows
     * @throws IOException says why the receiver did not take it, without a secret
     */
    void deliver(List<Alarm> alarms, long now) throws IOException, InterruptedException;

    /** Whether a second attempt could do harm. */
    default boolean triesOnce() {
        return false;
    }

    /** A line for {@code sh}. The facts are on its standard input and in variables, and never become part of the line. */
    record Command(String line) implements AlarmReceiver {

        /** Linux refuses to start a program with a much longer variable. */
        private static final int LONGEST_VARIABLE = 10_000;

        @Override
        public String name() {
            return "command";
        }

        @Override
        public AlarmForm form() {
            return AlarmForm.JSON;
        }

        @Override
        public boolean triesOnce() {
            return true;
        }

        @Override
        public void deliver(List<Alarm> alarms, long now) throws IOException, InterruptedException {
            Alarm alarm = alarms.get(0);
            ProcessBuilder builder = new ProcessBuilder("sh", "-c", line)
                    .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                    .redirectError(ProcessBuilder.Redirect.INHERIT);
            Map.of(
                            "STATUS", alarm.status(),
                            "NAME", alarm.name(),
                            "CODE", alarm.finding().code(),
                            "SEVERITY", alarm.finding().severity(),
                            "SUMMARY", alarm.summary())
                    .forEach((name, value) -> builder.environment()
                            .put(
                                    "LOCKSTEP_ALARM_" + name,
                                    value.substring(0, Math.min(value.length(), LONGEST_VARIABLE))));
            Process process = builder.start();
            try {
                // On another thread, because a command that reads nothing would block a long text beyond the timeout.
                Thread input = new Thread(() -> feed(process, alarm), "lockstep-alarm-input");
                input.setDaemon(true);
                input.start();
                if (!process.waitFor(TIMEOUT.toSeconds(), TimeUnit.SECONDS)) {
                    throw new IOException("the command did not end within " + TIMEOUT.toSeconds() + " s");
                }
                if (process.exitValue() != 0) {
                    throw new IOException("the command ended with exit code " + process.exitValue());
                }
            } finally {
                var children = process.descendants().toList();
                // By its handle, because the process would wait to close its input while a child blocks the feed.
                process.toHandle().destroyForcibly();
                children.forEach(ProcessHandle::destroyForcibly);
            }
        }

        private static void feed(Process process, Alarm alarm) {
            try (OutputStream input = process.getOutputStream()) {
                input.write(Json.MAPPER.writeValueAsBytes(alarm));
                input.write('\n');
            } catch (IOException unread) {
                // The command may use the variables alone.
            }
        }
    }
}
