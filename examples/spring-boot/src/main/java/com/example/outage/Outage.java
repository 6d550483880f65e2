package com.example.outage;

import java.io.IOException;

/** Opens the shop twice, with Lockstep and without, and a page beside them on which one kills their Redis. */
public final class Outage {

    private static final int PORT = 8080;
    private static final int CUSTOMERS = 7;
    private static final long PAUSE = 150;
    private static final long WARM_UP = 5_000;

    private Outage() {}

    public static void main(String... arguments) throws InterruptedException {
        System.out.println("Starting Redis, PostgreSQL and two shops; this takes a few seconds ...");
        Stage stage = new Stage();
        Runtime.getRuntime().addShutdownHook(new Thread(stage::close));
        try {
            stage.open("lockstep", true, Stage.FROM_REPLICAS);
            stage.open("plain", false, Stage.FROM_REPLICAS);
            stage.shops().forEach(shop -> shop.invite(CUSTOMERS, PAUSE));
            Thread.sleep(WARM_UP);
            stage.shops().forEach(shop -> shop.diary().beginAgain());
            Page page = new Page(stage, PORT);
            System.out.println("Open " + page.address() + " in a browser. Ctrl-C stops the shops and all servers.");
        } catch (IOException | RuntimeException e) {
            System.err.println("Cannot start the shops: " + e);
            System.exit(1);
        }
    }
}
