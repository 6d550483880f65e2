package dev.lockstep.spring.internal.database;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class FailureMessagesTest {

    @Test
    void keepsTheSqlOfEachDatabaseApartAndOneIdentityForEachTable() {
        String first = """
            a fails.
            - No publication.
            Run this in shop:
                create publication lockstep;
                create unique index concurrently by_p on public.t (id, p);
                alter table public.t replica identity using index by_p;
                alter publication lockstep add table only public.t;
            """;
        String second =
                first.replace("a fails", "b fails").replace("by_p", "by_q").replace("p);", "p, q);");
        String elsewhere = "c fails.\nRun this in stock:\n    create publication lockstep;\n Or use Flyway.";

        assertThat(FailureMessages.merge(List.of(first, elsewhere, second))).isEqualTo("""
            a fails.
            - No publication.
            c fails.
            Or use Flyway.
            b fails.
            Run this in shop:
                create publication lockstep;
                create unique index concurrently by_q on public.t (id, p, q);
                alter table public.t replica identity using index by_q;
                alter publication lockstep add table only public.t;
            Run this in stock:
                create publication lockstep;
            """);
    }
}
