package dev.lockstep.watch;

import java.io.IOException;
import java.io.OutputStream;
import java.net.URI;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** A command or an address of the user's that takes alarms. */
sealed interface AlarmReceiver {

    Duration TIMEOUT = Duration.ofSeconds(30);

    /** Throws an {@link IOException} that says why the receiver did not take the alarm, without a secret. */
    void deliver(Alarm alarm) throws IOException, InterruptedException;

    /** A line for {@code sh}. The facts are on its standard input and in variables, and never become part of the line. */
    record Command(String line) implements AlarmReceiver {

        /** Linux refuses to start a program with a much longer variable. */
        private static final int LONGEST_VARIABLE = 10_000;

        @Override
        public void deliver(Alarm alarm) throws IOException, InterruptedException {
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
                CompletableFuture<Void> unused = CompletableFuture.runAsync(() -> feed(process, alarm));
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

    /** An address that gets the facts as JSON, by POST. */
    record Address(URI uri) implements AlarmReceiver {

        private static final int ATTEMPTS = 5;

        @Override
        public void deliver(Alarm alarm) throws IOException, InterruptedException {
            for (int attempt = 1; ; attempt++) {
                String failure;
                boolean mayPass = true;
                try {
                    int status = Http.post(uri, Json.MAPPER.writeValueAsBytes(alarm), TIMEOUT);
                    if (status / 100 == 2) {
                        return;
                    }
                    failure = "status " + status;
                    mayPass = status / 100 == 5 || status == 429;
                } catch (IOException e) {
                    failure = e.getClass().getSimpleName(); // its message may have the address
                }
                if (!mayPass || attempt == ATTEMPTS) {
                    throw new IOException("the call to " + uri.getRawAuthority() + " ended with " + failure);
                }
                TimeUnit.SECONDS.sleep(1L << (attempt - 1));
            }
        }
    }
}
