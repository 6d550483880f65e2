package dev.lockstep.cli.operate;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class NamedArgumentTest {

    @Test
    void hostAndPortGetAScheme() {
        assertThat(NamedArgument.uri("db:6379")).isEqualTo(new NamedArgument(null, "redis://db:6379"));
        assertThat(NamedArgument.uri("shop=[::1]:6379")).isEqualTo(new NamedArgument("shop", "redis://[::1]:6379"));
        assertThat(NamedArgument.url("standby=db:9641")).isEqualTo(new NamedArgument("standby", "http://db:9641"));
    }

    @Test
    void anOptionOfAUriIsNoName() {
        String uri = "redis://db?readerEndpoint=reader:6379";
        assertThat(NamedArgument.uri(uri)).isEqualTo(new NamedArgument(null, uri));
        assertThat(NamedArgument.uri("shop=" + uri)).isEqualTo(new NamedArgument("shop", uri));
    }
}
