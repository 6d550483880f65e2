package dev.lockstep.spring;

import static dev.lockstep.spring.Calls.b;

import io.lettuce.core.codec.ByteArrayCodec;
import io.lettuce.core.output.ArrayOutput;
import io.lettuce.core.output.IntegerOutput;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.function.ThrowingConsumer;
import org.springframework.data.redis.connection.lettuce.LettuceConnection;

/** Commands by name, also with answers that the output of Spring Data cannot take. */
final class NamedCalls {

    private NamedCalls() {}

    static void addTo(Map<String, ThrowingConsumer<Calls>> all) {
        for (String line : List.of(
                "GET a",
                "get none",
                "SET b 1",
                "INCR a",
                "INCRBYFLOAT a 1.5",
                "HGETALL h",
                "HKEYS none",
                "TYPE a",
                "LPOP a",
                "HSTRLEN h f",
                "MEMORY USAGE a",
                "OBJECT REFCOUNT h",
                "OBJECT ENCODING a",
                "XADD x 1-1 f v",
                "GETDEL a",
                "GETDEL",
                "NONSENSE a")) {
            String[] words = line.split(" ");
            byte[][] arguments = Stream.of(words).skip(1).map(Calls::b).toArray(byte[][]::new);
            all.put(
                    "by name: " + line,
                    calls -> calls.onConnection(c -> {
                        calls.template.opsForValue().set("a", "1");
                        calls.template.opsForHash().put("h", "f", "v");
                        calls.see(() -> c.execute(words[0], arguments));
                        calls.see(() -> c.stringCommands().get(b("a")));
                    }));
        }
        all.put(
                "by name, with an output",
                calls -> calls.onConnection(c -> {
                    LettuceConnection lettuce = (LettuceConnection) c;
                    c.execute("XADD", b("x"), b("1-1"), b("f"), b("v"));
                    calls.see(() -> lettuce.execute("XLEN", new IntegerOutput<>(ByteArrayCodec.INSTANCE), b("x")));
                    calls.see(() -> lettuce.execute(
                            "XRANGE", new ArrayOutput<>(ByteArrayCodec.INSTANCE), b("x"), b("-"), b("+")));
                }));
    }
}
