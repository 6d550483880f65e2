package com.example.outage;

import com.example.shop.Shop;
import java.io.IOException;
import java.math.BigDecimal;
import java.net.URI;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;

/** One shop that is open, with customers. */
final class Branch implements AutoCloseable {

    private final String name;
    private final Diary diary;
    private final ConfigurableApplicationContext application;
    private final List<Thread> people = new ArrayList<>();
    private volatile boolean open = true;

    /**
     * Opens it.
     *
     * @param name also the first part of its paths
     * @param properties of the application, beside those of its file
     */
    Branch(String name, Map<String, Object> properties, LongSupplier millis) {
        this.name = name;
        this.diary = new Diary(millis);
        this.application = new SpringApplicationBuilder(Shop.class)
                .registerShutdownHook(false) // it closes before its servers
                .properties(properties)
                .run("--server.port=0", "--server.address=127.0.0.1", "--server.servlet.context-path=/" + name);
    }

    String name() {
        return name;
    }

    Diary diary() {
        return diary;
    }

    /** Where it is, without a slash at the end. */
    URI address() {
        return URI.create(
                "http://127.0.0.1:" + application.getEnvironment().getProperty("local.server.port") + "/" + name);
    }

    /**
     * Lets customers in, and somebody who changes a price now and then.
     *
     * @param pause how long each waits between two requests, in milliseconds
     */
    void invite(int customers, long pause) {
        admit(0, new Trader(new Browser(address())), 10 * pause);
        for (int number = 1; number <= customers; number++) {
            JdbcClient truth = JdbcClient.create(new SingleConnectionDataSource(database(), true));
            admit(number, new Customer(new Browser(address()), truth), pause);
        }
    }

    private String database() {
        return application.getEnvironment().getRequiredProperty("spring.datasource.url");
    }

    /** Raises the price of lemons as a batch job would, without a word to the shop. Returns the new price. */
    BigDecimal raisePastTheShop() {
        return JdbcClient.create(new DriverManagerDataSource(database()))
                .sql("update product set amount = least(amount + 0.10, 9999.99) where id = 'lemon' returning amount")
                .query(BigDecimal.class)
                .single();
    }

    private void admit(int number, Visitor visitor, long pause) {
        people.add(Thread.ofPlatform().daemon().name(name + "-" + number).start(() -> visit(number, visitor, pause)));
    }

    private void visit(int number, Visitor visitor, long pause) {
        try {
            while (open) {
                visitor.prepare();
                diary.begin(number);
                try {
                    diary.end(number, visitor.ask());
                } catch (IOException _) {
                    diary.end(number, Outcome.FAILED);
                }
                Thread.sleep(pause);
            }
        } catch (InterruptedException _) {
            // the shop closes
        }
    }

    @Override
    public void close() {
        open = false;
        people.forEach(Thread::interrupt);
        application.close();
    }
}
