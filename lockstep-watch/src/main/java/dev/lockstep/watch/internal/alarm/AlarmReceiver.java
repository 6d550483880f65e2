package dev.lockstep.watch.internal.alarm;

import dev.lockstep.topology.Message;
import dev.lockstep.watch.internal.io.Json;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** A user-configured destination of alarms: a shell command or a webhook. */
public interface AlarmReceiver {

    Duration TIMEOUT = Duration.ofSeconds(30);

    /** A display name, without secrets. */
    String name();

    AlarmFormat format();

    /**
     * Delivers one message.
     *
     * @param alarms at most as many as {@link AlarmFormat#batchSize} allows
     * @throws IOException if the receiver did not accept it; the exception's message contains no secret
     */
    void deliver(List<Alarm> alarms, long nowMillis) throws IOException, InterruptedException;

    /** Whether a failed delivery must not be retried, because a second attempt could do harm. */
    default boolean isAtMostOnce() {
        return false;
    }

    /**
     * Runs a command line with {@code sh}. The alarm is passed on standard input and in environment variables, never in the line itself.
     */
    record Command(String line) implements AlarmReceiver {

        /** Linux refuses to start a program with a much longer variable. */
        private static final int MAX_VARIABLE_LENGTH = 10_000;

        @Override
        public String name() {
            return "command";
        }

        @Override
        public AlarmFormat format() {
            return AlarmFormat.JSON;
        }

        @Override
        public boolean isAtMostOnce() {
            return true;
        }

        @Override
        public void deliver(List<Alarm> alarms, long nowMillis) throws IOException, InterruptedException {
            Alarm alarm = alarms.getFirst();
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
                                    value.substring(0, Math.min(value.length(), MAX_VARIABLE_LENGTH))));
            Process process = builder.start();
            try {
                // On another thread, because a command that reads nothing would block a long text beyond the timeout.
                Thread.ofPlatform().name("lockstep-alarm-input").daemon().start(() -> writeToStdin(process, alarm));
                if (!process.waitFor(TIMEOUT.toSeconds(), TimeUnit.SECONDS)) {
                    throw DeliveryException.refused(Message.of("watch.delivery.command-timeout", TIMEOUT.toSeconds()));
                }
                if (process.exitValue() != 0) {
                    throw DeliveryException.refused(Message.of("watch.delivery.command-failed", process.exitValue()));
                }
            } finally {
                var children = process.descendants().toList();
                // Through the handle, because Process.destroyForcibly would block closing stdin while a child stalls
                // the writer.
                process.toHandle().destroyForcibly();
                children.forEach(ProcessHandle::destroyForcibly);
            }
        }

        private static void writeToStdin(Process process, Alarm alarm) {
            try (OutputStream input = process.getOutputStream()) {
                input.write(Json.MAPPER.writeValueAsBytes(Json.inEnglish(alarm)));
                input.write('\n');
            } catch (IOException unread) {
                // The command may use the variables alone.
            }
        }
    }
}
