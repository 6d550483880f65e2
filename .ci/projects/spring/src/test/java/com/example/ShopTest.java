package com.example;

import dev.lockstep.local.LocalRedisExtension;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.test.context.DynamicPropertyRegistry;
import org.springframework.test.context.DynamicPropertySource;

/** What all tests of the application share: its context, and the server to which that is connected. */
// [readme]
@SpringBootTest
abstract class ShopTest {

    @RegisterExtension
    static final LocalRedisExtension redis =
            LocalRedisExtension.standalone().forTheWholeRun().flushedForEachTest();

    @DynamicPropertySource
    static void connect(DynamicPropertyRegistry properties) {
        properties.add("spring.data.redis.url", redis::uri);
    }
}
// [/readme]
