package com.example;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.data.redis.core.StringRedisTemplate;

/** One of several classes. */
// [readme]
class CartTest extends ShopTest {

    @Autowired
    StringRedisTemplate template;

    @Test
    void aNewCartIsEmpty() {
        assertThat(template.hasKey("cart:alice")).isFalse();
        template.opsForValue().set("cart:alice", "3 apples");
    }
}
// [/readme]
