package dev.lockstep.drill.internal.client;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.drill.Anomaly;
import dev.lockstep.drill.ClientResult;
import dev.lockstep.drill.DrillPicture;
import dev.lockstep.drill.DrillResult;
import dev.lockstep.drill.FaultKind;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.internal.faults.FaultTable;
import dev.lockstep.drill.internal.report.FaultLabels;
import dev.lockstep.drill.internal.report.Formats;
import dev.lockstep.drill.internal.report.Headline;
import dev.lockstep.drill.internal.report.Markup;
import dev.lockstep.drill.internal.report.TimeAxis;
import java.io.StringReader;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import javax.xml.parsers.DocumentBuilderFactory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.w3c.dom.Document;
import org.w3c.dom.NodeList;
import org.xml.sax.InputSource;

@TestInstance(TestInstance.Lifecycle.PER_CLASS) // the result is slow to compute
class DrillPictureTest {
    private final DrillResult result = MadeUpDrill.story();

    private static Document parsed(String svg) throws Exception {
        return DocumentBuilderFactory.newInstance().newDocumentBuilder().parse(new InputSource(new StringReader(svg)));
    }

    private static List<String> texts(DrillResult result, String element) throws Exception {
        NodeList nodes = parsed(DrillPicture.svg(result)).getElementsByTagName(element);
        return IntStream.range(0, nodes.getLength())
                .mapToObj(i -> nodes.item(i).getTextContent())
                .toList();
    }

    private DrillResult with(List<FaultWindow> faults, List<ClientResult> clients) {
        return new DrillResult(
                result.settings(),
                result.lengthNanos(),
                result.servers(),
                faults,
                result.failovers(),
                result.nodes(),
                clients);
    }

    @Test
    void namesTheFaultsAndWhatEachClientMet() throws Exception {
        ClientResult control = result.clients().get(1);
        int stale = ClientTable.violationCount(control, Anomaly.OWN_WRITE_NOT_READ);

        assertThat(stale).isPositive();
        assertThat(texts(result, "text"))
                .contains(Headline.of(result), "replica killed", "replica added", "primary killed")
                .containsSubsequence("Lockstep", "0 stale reads", "1.6 s write outage", "0 failed calls")
                .containsSubsequence(
                        "Plain Lettuce",
                        Formats.number(stale) + " stale reads",
                        "6.8 s write outage",
                        "13 failed calls");
    }

    @Test
    void saysTheSameToWhoeverDoesNotSeeIt() throws Exception {
        assertThat(texts(result, "title")).containsExactly(Headline.of(result));
        assertThat(texts(result, "desc").get(0))
                .startsWith("Faults: replica killed at 3.0 s, replica added at 12.0 s, primary killed at 20.0 s. "
                        + "Lockstep: 0 stale reads, 1.6 s write outage, 0 failed calls. Plain Lettuce: ");
    }

    @Test
    void needsNothingButItself() {
        assertThat(DrillPicture.svg(result).replace("xmlns=\"http://www.w3.org/2000/svg\"", ""))
                .doesNotContain("http", "url(", "@import", "href", "<script")
                .contains("prefers-color-scheme: dark");
    }

    @Test
    void keepsTextText() throws Exception {
        ClientResult client = result.clients().get(0);
        ClientResult odd = new ClientResult(
                "</text><script>&",
                client.settings(),
                client.verdict(),
                client.findings(),
                client.figures(),
                client.throughput(),
                Map.of());

        assertThat(texts(with(result.faults(), List.of(odd)), "text")).contains("</text><script>&");
    }

    @Test
    void givesEveryNameOfAFaultRoomOfItsOwn() {
        List<FaultWindow> faults = IntStream.range(0, 40)
                .mapToObj(i -> new FaultWindow(
                        FaultKind.values()[i % FaultKind.values().length], "node-1", 0, i * 1_100_000_000L, 0, 0))
                .toList();
        TimeAxis axis = new TimeAxis(new Markup(), result.lengthNanos(), 0, 200, 780);
        List<FaultLabels.Label> labels =
                new FaultLabels(faults, fault -> FaultTable.of(fault.kind()).shortName(), axis, 780).all();

        assertThat(labels).hasSizeGreaterThan(8);
        for (FaultLabels.Label label : labels) {
            assertThat(label.end()).isLessThanOrEqualTo(780);
            assertThat(labels)
                    .filteredOn(other -> other != label && other.line() == label.line())
                    .noneMatch(other -> other.x() < label.end() && label.x() < other.end());
        }
    }
}
