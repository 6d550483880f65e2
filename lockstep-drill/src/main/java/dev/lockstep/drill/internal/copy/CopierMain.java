package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.internal.faults.Daemons;
import dev.lockstep.sync.CutOverListener;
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
import java.util.Objects;
import java.util.function.UnaryOperator;

/**
 * A program that copies until it is killed, or until an order cuts over. Its input has a line each for the source, the target, the
 * spool's folder, which member it is, and whether it accepts a loss. It prints its progress, and ends when its input does.
 */
final class CopierMain {

    static final int ENDED = 1;
    static final int CANNOT_BEGIN = 4;
    static final int REFUSES_LOSS = 5;
    static final int CUT_OVER = 6;
    static final int REFUSES_MARK = 7;

    /** Begins a line that says why and how the copier copies key by key. */
    static final String KEY_BY_KEY = "key by key\t";

    private static final Duration REPORTS_EVERY = Duration.ofMillis(10);

    private CopierMain() {}

    public static void main(String... none) throws IOException, InterruptedException {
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
        Daemons.start("drill-parent", () -> endWith(input));
        SyncListener listener = new SyncListener() {
            @Override
            public void keyByKey(String how) {
                System.out.println(KEY_BY_KEY + how.replaceAll("\\s+", " "));
            }
        };
        boolean begun = false;
        try (Sync sync = customizer
                .apply(Sync.from(source)
                        .to(target)
                        .spool(spool)
                        .member(member)
                        .acceptLoss(acceptsLoss)
                        .listener(listener))
                .start()) {
            begun = true;
            sync.acceptOrders(Verify.between(source, target), CutOverListener.NONE);
            do {
                System.out.println(CopierState.of(sync.progress()).line());
            } while (sync.awaitOrderedCutOver(REPORTS_EVERY.multipliedBy(member.count()))
                    .isEmpty());
        } catch (TopologyException | SyncException e) {
            System.out.println(String.valueOf(e.getMessage()).replaceAll("\\s+", " "));
            System.out.flush();
            if (e instanceof SyncException refusal && refusal.sourceLostData()) {
                Runtime.getRuntime().halt(REFUSES_LOSS);
            }
            if (String.valueOf(e.getMessage()).contains("--overwrite-cut-over")) {
                Runtime.getRuntime().halt(REFUSES_MARK);
            }
            Runtime.getRuntime().halt(begun ? ENDED : CANNOT_BEGIN);
        }
        Runtime.getRuntime().halt(CUT_OVER);
    }

    /** The input ends when the parent process does. */
    private static void endWith(BufferedReader input) {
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
