package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.internal.faults.Daemons;
import dev.lockstep.sync.CutOverListener;
import dev.lockstep.sync.Existing;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.Sync;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.SyncListener;
import dev.lockstep.sync.SyncSettings;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.TopologyException;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Objects;
import java.util.function.UnaryOperator;

/**
 * The main class of a drill's copier process, which runs {@code sync} until it is killed or a requested cut-over completes. Stdin has one
 * line each for the source URI, the target URI, the folder of the spool (the on-disk buffer), its position among the copy's processes,
 * whether it accepts data loss at the source, and whether it may replace the target's keys.
 * It prints its progress, and exits when stdin closes.
 */
final class CopierMain {

    static final int EXIT_FAILED = 1;
    static final int EXIT_CANNOT_START = 4;
    static final int EXIT_SOURCE_LOST_DATA = 5;
    static final int EXIT_CUT_OVER = 6;

    /** The prefix of an output line that explains why and how the copier copies key by key instead of by PSYNC. */
    static final String KEY_BY_KEY_PREFIX = "key by key\t";

    private static final Duration REPORT_INTERVAL = Duration.ofMillis(10);

    private CopierMain() {}

    public static void main(String... args) throws IOException, InterruptedException {
        copy(settings -> settings);
    }

    /** @param customizer adds settings other than source, target and spool */
    static void copy(UnaryOperator<SyncSettings> customizer) throws IOException, InterruptedException {
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        Deployment source = Deployment.parse(Objects.requireNonNull(input.readLine()));
        Deployment target = Deployment.parse(Objects.requireNonNull(input.readLine()));
        Path spool = Path.of(Objects.requireNonNull(input.readLine()));
        Member member = Member.parse(Objects.requireNonNull(input.readLine()));
        boolean acceptsLoss = Boolean.parseBoolean(input.readLine());
        Existing existing = Boolean.parseBoolean(input.readLine()) ? Existing.REPLACE : Existing.FAIL;
        Daemons.start("drill-parent", () -> exitOnEndOfInput(input));
        SyncListener listener = new SyncListener() {
            @Override
            public void keyByKey(String description) {
                System.out.println(KEY_BY_KEY_PREFIX + description.replaceAll("\\s+", " "));
            }
        };
        boolean started = false;
        try (Sync sync = customizer
                .apply(Sync.from(source)
                        .to(target)
                        .spool(spool)
                        .member(member)
                        .existing(existing)
                        .acceptLoss(acceptsLoss ? Instant.now() : Instant.EPOCH)
                        .listener(listener))
                .start()) {
            started = true;
            // Accept cut-over requests ("orders") from the drill, and print the progress until a requested cut-over
            // has completed.
            sync.acceptOrders(Verify.between(source, target), CutOverListener.NONE);
            do {
                System.out.println(CopierState.of(sync.progress()).toLine());
            } while (sync.awaitOrderedCutOver(REPORT_INTERVAL.multipliedBy(member.count()))
                    .isEmpty());
        } catch (TopologyException | SyncException e) {
            System.out.println(String.valueOf(e.getMessage()).replaceAll("\\s+", " "));
            System.out.flush();
            if (e instanceof SyncException refusal && refusal.sourceLostData()) {
                Runtime.getRuntime().halt(EXIT_SOURCE_LOST_DATA);
            }
            Runtime.getRuntime().halt(started ? EXIT_FAILED : EXIT_CANNOT_START);
        }
        Runtime.getRuntime().halt(EXIT_CUT_OVER);
    }

    /** The input ends when the parent process does. */
    private static void exitOnEndOfInput(BufferedReader input) {
        try {
            while (input.readLine() != null) {
                // discard further input
            }
        } catch (IOException e) {
            // the input has ended
        }
        Runtime.getRuntime().halt(0);
    }
}
