package com.example.outage;

import com.example.shop.Cart;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import org.springframework.jdbc.core.simple.JdbcClient;

/** Puts something into the cart, looks whether it is there, looks at the prices, and begins again. */
final class Customer implements Visitor {

    private static final int FULL = 12;

    private final Browser browser;
    private final JdbcClient database;
    private final Map<String, Integer> revisions = new HashMap<>();
    private int steps;
    private int items;

    /** @param database the shop's own, for the truth */
    Customer(Browser browser, JdbcClient database) {
        this.browser = browser;
        this.database = database;
    }

    @Override
    public void prepare() {
        steps++;
        if (steps % 3 == 0) {
            database.sql("select id, revision from product").query((java.sql.ResultSet row) -> {
                revisions.put(row.getString("id"), row.getInt("revision"));
            });
        }
        if (items >= FULL) {
            items = 0;
            browser.forget();
        }
    }

    @Override
    public Outcome ask() throws IOException, InterruptedException {
        return switch (steps % 3) {
            case 1 -> judge(browser.ask("POST", "/cart/pear", Cart.class), items + 1);
            case 2 -> judge(browser.ask("GET", "/cart", Cart.class), items);
            default -> judge(browser.ask("GET", "/products", Offer[].class));
        };
    }

    /** There may be more than expected: a request that failed may have been executed. */
    private Outcome judge(Cart cart, int expected) {
        items = cart.items().values().stream().mapToInt(Integer::intValue).sum();
        return items < expected ? Outcome.LOST_ITEM : Outcome.ANSWERED;
    }

    private Outcome judge(Offer... offers) {
        for (Offer offer : offers) {
            if (offer.price().revision() < revisions.getOrDefault(offer.product(), 0)) {
                return Outcome.OLD_PRICE;
            }
        }
        return Outcome.ANSWERED;
    }
}
