package com.example;

import dev.lockstep.client.Lockstep;
import java.time.Duration;
import java.time.Instant;

/** Writes on the primary, and reads the same from a replica. */
public final class Consumer {

    private Consumer() {}

    public static void main(String[] arguments) throws InterruptedException {
        String written = "written at " + Instant.now();
        try (Lockstep cache = Lockstep.connect(arguments[0])) {
            cache.primary().sync().set("consumer", written);
            Instant end = Instant.now().plus(Duration.ofSeconds(30));
            // The primary answers as long as no replica is connected.
            while (cache.stats().replicaReads() == 0) {
                String read = cache.replica().sync().get("consumer");
                if (!written.equals(read)) {
                    throw new IllegalStateException("Read " + read + ", though it was " + written);
                }
                if (Instant.now().isAfter(end)) {
                    throw new IllegalStateException("No replica answered");
                }
                Thread.sleep(10);
            }
            System.out.println("A replica says: " + written);
        }
    }
}
