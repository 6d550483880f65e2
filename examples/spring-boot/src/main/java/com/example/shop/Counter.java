package com.example.shop;

import jakarta.servlet.http.HttpSession;
import java.math.BigDecimal;
import java.util.List;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpStatus;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.web.bind.annotation.DeleteMapping;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.PutMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.bind.annotation.SessionAttribute;
import org.springframework.web.server.ResponseStatusException;

/** What the shop does for its customers. */
@RestController
class Counter {

    /** A product, and what it costs now. */
    record Offer(String product, Price price) {}

    private static final String CART = "cart";

    private final JdbcClient database;
    private final Prices prices;

    Counter(JdbcClient database, Prices prices) {
        this.database = database;
        this.prices = prices;
    }

    @GetMapping("/products")
    List<Offer> products() {
        return database.sql("select id from product order by id").query(String.class).list().stream()
                .map(product -> new Offer(product, price(product)))
                .toList();
    }

    @GetMapping("/products/{product}")
    Offer product(@PathVariable String product) {
        return new Offer(product, price(product));
    }

    @PutMapping("/products/{product}")
    Offer change(@PathVariable String product, @RequestParam BigDecimal amount) {
        if (amount.signum() <= 0 || amount.scale() > 2 || amount.precision() > 6) {
            throw new ResponseStatusException(
                    HttpStatus.BAD_REQUEST, "The price must be between 0.01 and 9999.99, but was " + amount);
        }
        prices.change(product, amount);
        return new Offer(product, price(product));
    }

    @GetMapping("/cart")
    Cart cart(@SessionAttribute(name = CART, required = false) @Nullable Cart cart) {
        return cart == null ? Cart.EMPTY : cart;
    }

    @PostMapping("/cart/{product}")
    Cart add(@PathVariable String product, HttpSession session) {
        price(product); // there is one
        return change(session, cart -> cart.with(product));
    }

    @PutMapping("/cart/note")
    Cart say(@RequestParam String text, HttpSession session) {
        return change(session, cart -> cart.saying(text));
    }

    @DeleteMapping("/cart")
    Cart empty(HttpSession session) {
        return change(session, cart -> Cart.EMPTY);
    }

    private Cart change(HttpSession session, UnaryOperator<Cart> change) {
        Cart changed = change.apply(cart((Cart) session.getAttribute(CART)));
        session.setAttribute(CART, changed);
        return changed;
    }

    private Price price(String product) {
        @Nullable Price price = prices.of(product);
        if (price == null) {
            throw new ResponseStatusException(HttpStatus.NOT_FOUND, "There is no product '" + product + "'");
        }
        return price;
    }
}
