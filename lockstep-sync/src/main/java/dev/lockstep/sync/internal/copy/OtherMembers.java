package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.CutOver;
import dev.lockstep.sync.CutOverListener;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.copy.SourcePause.PausedAt;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.verify.VerifyResult;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Takes the other members through the cut-over that member 0 leads. A single process has none. Confined to one thread. */
final class OtherMembers implements AutoCloseable {
    /* Member 0 gives each of them an order, as the operator has given one to it. So each side notices if the other dies. */

    static final Duration KEEP_UP_EVERY = Duration.ofMillis(100);
    private static final Duration END_WITHIN = Duration.ofSeconds(10);

    private final CopyContext context;
    private final Consumer<String> steps;
    private final List<Other> others = new ArrayList<>();
    private Call call = Call.FIRST;
    private boolean pauses;

    /** @param steps receives the lines of all members, on several threads */
    OtherMembers(CopyContext context, Consumer<String> steps) {
        this.context = context;
        this.steps = steps;
    }

    /** @param terms say that the source may be paused only if it will be */
    void giveOrders(Order.Terms terms) {
        pauses = terms.mayPause();
        int count = context.options().member.count();
        for (int index = 1; index < count; index++) {
            Other other = new Other(new Member(index, count), terms);
            others.add(other);
            other.thread.start();
        }
    }

    void ask(Call.Kind kind, List<PausedAt> positions) {
        send(new Call(call.number() + 1, kind, positions, null));
    }

    void done(CutOver end) {
        send(new Call(call.number() + 1, Call.Kind.DONE, List.of(), end));
    }

    private void send(Call next) {
        call = next;
        others.forEach(other -> other.sender.ask(next));
    }

    /** @throws SyncException if a member is missing, or has failed */
    void throwFailure() {
        for (Other other : others) {
            String why = other.failure;
            if (why != null) {
                throw calledOff(other, why);
            }
        }
    }

    /** @throws SyncException also if one has fallen silent */
    void requireAtWork() {
        throwFailure();
        others.forEach(Other::requireAtWork);
    }

    private static SyncException calledOff(Other other, String why) {
        return new SyncException("The cut-over is called off by member " + other.member + ". " + why);
    }

    /** Waits until all have compared what they can while writes go on. Returns false if a share is known not to be equal. */
    boolean awaitReady(StopWait.Chore keepUp) throws InterruptedException {
        await(0, KEEP_UP_EVERY, () -> {
            keepUp.run();
            return others.stream().noneMatch(Other::differsEarly);
        });
        return others.stream().noneMatch(Other::differsEarly);
    }

    /** Waits until all have done what was asked last. Returns whether each has found its share equal; false if the chore ends the wait. */
    boolean awaitAnswers(StopWait.Chore chore) throws InterruptedException {
        return await(call.number(), Duration.ZERO, chore) && others.stream().allMatch(Other::mayBeEqual);
    }

    private boolean await(long number, Duration every, StopWait.Chore chore) throws InterruptedException {
        long choreAt = context.now();
        long toldAt = choreAt;
        while (true) {
            throwFailure();
            List<Other> awaited =
                    others.stream().filter(other -> !other.hasAnswered(number)).toList();
            if (awaited.isEmpty()) {
                return true;
            }
            if (pauses && number > 0) { // the source's clients are waiting
                awaited.forEach(Other::requireAtWork);
            }
            if (context.now() - toldAt > RunningCopy.REPORT_EVERY.toNanos()) {
                toldAt = context.now();
                steps.accept("Waiting for member "
                        + awaited.stream().map(other -> other.member.toString()).collect(Collectors.joining(", "))
                        + " ...");
            }
            if (context.now() - choreAt >= 0) {
                if (!chore.run()) {
                    return false;
                }
                choreAt = context.now() + every.toNanos();
            }
            Thread.sleep(1);
        }
    }

    /** What they have found, as far as they have a verdict. */
    List<VerifyResult> results() {
        return others.stream()
                .map(other -> other.sender.answer())
                .filter(Objects::nonNull)
                .map(Call.Answer::found)
                .filter(Objects::nonNull)
                .toList();
    }

    /** Withdraws the orders unless the cut-over is done, and waits for each member's last word. */
    @Override
    public void close() {
        boolean interrupted = Thread.interrupted();
        if (call.kind() != Call.Kind.DONE) {
            others.forEach(other -> other.thread.interrupt());
        }
        long until = context.now() + END_WITHIN.toNanos();
        for (Other other : others) {
            try {
                other.thread.join(Math.max(1, (until - context.now()) / 1_000_000));
            } catch (InterruptedException e) {
                interrupted = true;
            }
            other.thread.interrupt();
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    /** One member, and the thread that keeps its order alive. */
    private final class Other implements CutOverListener {

        private final Member member;
        private final OrderSender sender;
        private final Thread thread;
        private volatile @Nullable String failure;

        Other(Member member, Order.Terms terms) {
            this.member = member;
            this.sender = new OrderSender(context.target(), context.own(), member, this, context::now);
            this.thread = new Thread(() -> order(terms), "lockstep-member-" + member.index());
            thread.setDaemon(true);
        }

        private void order(Order.Terms terms) {
            try (sender) {
                sender.send(Long.toHexString(context.newCopyId()), terms);
            } catch (InterruptedException e) {
                failure = "Its order was withdrawn";
            } catch (RuntimeException e) {
                failure = String.valueOf(e.getMessage());
            }
        }

        @Override
        public void step(String line) {
            if (!sender.isWithdrawn()) {
                steps.accept("Member " + member + ": " + line);
            }
        }

        boolean hasAnswered(long number) {
            Call.Answer answer = sender.answer();
            return answer != null && answer.number() >= number;
        }

        boolean mayBeEqual() {
            Call.Answer answer = sender.answer();
            return answer != null && answer.mayBeEqual();
        }

        boolean differsEarly() {
            Call.Answer answer = sender.answer();
            return answer != null && answer.number() == 0 && !answer.mayBeEqual();
        }

        void requireAtWork() {
            if (sender.isSilent()) {
                throw calledOff(
                        this,
                        "It has died, hangs, or cannot reach the target. The source takes writes again; give the order"
                                + " again when all members run");
            }
            if (sender.answer() == null) {
                throw calledOff(
                        this, "It has begun its comparison again. The source takes writes again; give the order again");
            }
        }
    }
}
