package com.example.outage;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;

/** The same shop with Lockstep and without, on the same servers, while their primary dies: prints a table in Markdown. */
public final class Comparison {

    private static final Map<String, String> NAMES =
            Map.of("lockstep", "Lockstep", "plain", "Spring Boot", "replicas", "Spring Boot, reading from replicas");
    private static final int KILLS = 3;
    private static final int CUSTOMERS = 5;
    private static final long PAUSE = 100;
    private static final Duration BOUND = Duration.ofSeconds(30);

    private Comparison() {}

    public static void main(String... arguments) throws InterruptedException, TimeoutException {
        try (Stage stage = new Stage()) {
            stage.open("lockstep", true, Stage.FROM_REPLICAS);
            stage.open("plain", false, Map.of());
            stage.open("replicas", false, Stage.FROM_REPLICAS);
            stage.shops().forEach(shop -> shop.invite(CUSTOMERS, PAUSE));
            Thread.sleep(8_000); // until everything is compiled
            stage.shops().forEach(shop -> shop.diary().beginAgain());
            List<String> outages = new ArrayList<>();
            for (int kill = 0; kill < KILLS; kill++) {
                Thread.sleep(2_000);
                long killed = stage.millis();
                stage.killPrimary();
                await(stage::hasPrimary);
                outages.add(seconds(stage.millis() - killed));
                await(stage::isWhole);
            }
            Thread.sleep(2_000);
            print(stage.shops());
            System.out.println("\nTime from each kill to a new primary: " + String.join(", ", outages) + ".");
        }
    }

    private static String seconds(long millis) {
        return String.format(Locale.ROOT, "%.1f s", millis / 1000.0);
    }

    private static void await(BooleanSupplier condition) throws InterruptedException, TimeoutException {
        long end = System.nanoTime() + BOUND.toNanos();
        while (!condition.getAsBoolean()) {
            if (System.nanoTime() > end) {
                throw new TimeoutException("The servers are not in sync " + BOUND + " after a failover");
            }
            Thread.sleep(20);
        }
    }

    private static void print(List<Branch> shops) {
        System.out.println(
                "| | Requests | Failed | Longest wait | Own writes not read | Prices older than the database |");
        System.out.println("|---|---|---|---|---|---|");
        for (Branch shop : shops) {
            Diary.Sums sums = shop.diary().sums();
            System.out.printf(
                    Locale.ROOT,
                    "| %s | %,d | %,d | %s | %,d | %,d |%n",
                    NAMES.get(shop.name()),
                    sums.outcomes().values().stream().mapToLong(Long::longValue).sum(),
                    sums.of(Outcome.FAILED),
                    seconds(sums.longest()),
                    sums.of(Outcome.LOST_ITEM),
                    sums.of(Outcome.OLD_PRICE));
        }
    }
}
