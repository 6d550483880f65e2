package dev.lockstep.readthrough.internal.cache.gate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class QueryBatcherTest {

    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final List<List<String>> asked = new CopyOnWriteArrayList<>();
    private final CountDownLatch first = new CountDownLatch(1);
    private final QueryBatcher<String, String> rounds = new QueryBatcher<>(questions -> {
        asked.add(questions);
        if (questions.contains("slow")) {
            first.await();
        }
        if (questions.contains("wrong")) {
            throw new IllegalArgumentException("nobody knows");
        }
        return "answer " + asked.size();
    });

    @AfterEach
    void end() {
        threads.shutdownNow();
    }

    private CompletableFuture<String> ask(String question) {
        CompletableFuture<String> answer = new CompletableFuture<>();
        threads.execute(() -> {
            try {
                answer.complete(rounds.execute(question));
            } catch (Exception e) {
                answer.completeExceptionally(e);
            }
        });
        return answer;
    }

    /** Those who come during a round. */
    private void meanwhile(int count) {
        await().until(() -> rounds.waitingCount() == count);
        first.countDown();
    }

    @Test
    void whoComesDuringARoundSharesTheNextOne() throws Exception {
        CompletableFuture<String> slow = ask("slow");
        await().until(() -> asked.size() == 1);
        CompletableFuture<String> one = ask("one");
        CompletableFuture<String> other = ask("other");
        meanwhile(2);
        assertThat(slow.get()).isEqualTo("answer 1");
        assertThat(one.get()).isEqualTo("answer 2");
        assertThat(other.get()).isEqualTo("answer 2");
        assertThat(asked.get(1)).containsExactlyInAnyOrder("one", "other");
    }

    @Test
    void aFailureIsThatOfAllWhoAskedTogether() {
        CompletableFuture<String> slow = ask("slow");
        await().until(() -> asked.size() == 1);
        CompletableFuture<String> one = ask("one");
        CompletableFuture<String> wrong = ask("wrong");
        meanwhile(2);
        assertThat(slow).succeedsWithin(java.time.Duration.ofSeconds(5));
        for (CompletableFuture<String> answer : List.of(one, wrong)) {
            assertThatThrownBy(answer::get)
                    .isInstanceOf(ExecutionException.class)
                    .hasMessageContaining("nobody knows");
        }
    }
}
