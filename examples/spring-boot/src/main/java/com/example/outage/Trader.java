package com.example.outage;

import java.io.IOException;
import java.math.BigDecimal;

/** Changes the price of cherries all the time, and looks whether it has changed. */
final class Trader implements Visitor {

    private final Browser browser;
    private BigDecimal amount = BigDecimal.ZERO;
    private int changes;

    Trader(Browser browser) {
        this.browser = browser;
    }

    @Override
    public void prepare() {
        changes++;
        amount = BigDecimal.valueOf(300 + changes * 37L % 300, 2);
    }

    @Override
    public Outcome ask() throws IOException, InterruptedException {
        Offer offer = browser.ask("PUT", "/products/cherry?amount=" + amount, Offer.class);
        return offer.price().amount().compareTo(amount) == 0 ? Outcome.ANSWERED : Outcome.OLD_PRICE;
    }
}
