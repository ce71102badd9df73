package odradek.junit;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.ConnectException;
import java.net.Socket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.RepetitionInfo;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

class OdradekTest {
    @RegisterExtension
    static final Odradek kafka = new Odradek().withTopic("orders", 2, Map.of("retention.ms", "-1"));

    @TempDir
    Path directory;

    @Test
    void recordsRoundTrip() {
        byte[] binary = {-1, 0};
        var timestamp = Instant.ofEpochMilli(7);
        var message = new Message().key("é").header("h", binary).partition(1).timestamp(timestamp);
        assertEquals(new ProducedRecord(1, 0), kafka.produce("orders", message));
        TopicRecord record = kafka.records("orders").get(0);
        assertEquals("é", record.keyAsString());
        var headers = List.of(new TopicRecord.Header("h", binary));
        assertEquals(new TopicRecord("orders", 1, 0, timestamp, record.key().clone(), null, headers), record);
    }

    @Test
    void concurrentCallsGetTheirOwnResponses() {
        kafka.createTopic("large", 1, Map.of());
        var values = IntStream.range(0, 20).mapToObj(i -> i + "x".repeat(100_000)).toList();
        var offsets =
                values.parallelStream().map(value -> (int) kafka.produce("large", value).offset()).toList();
        List<TopicRecord> records = kafka.records("large");
        assertEquals(values, offsets.stream().map(records::get).map(TopicRecord::valueAsString).toList());
    }

    @Test
    void clusterWithFaults() throws Exception {
        try (var cluster = new Odradek().withNodes(3).withTopics("orders").withSchemaRegistry().start()) {
            try (var body = URI.create(cluster.schemaRegistryUrl() + "/subjects").toURL().openStream()) {
                assertEquals("[]", new String(body.readAllBytes()));
            }
            cluster.failNext("Produce", Fault.error("INVALID_RECORD"));
            cluster.clearFaults();
            cluster.failNext("Produce", Fault.error("INVALID_RECORD")).clear();
            var fault = cluster.failNext("Produce", Fault.disconnectAfter().times(2).topic("orders"));
            cluster.stopNodes(1);
            assertThrows(ConnectException.class, () -> connectToFirstNode(cluster));
            Map<String, Object> config = Map.of("bootstrap.servers", cluster.bootstrapServers());
            try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
                producer.send(new ProducerRecord<>("orders", "once")).get();
            }
            assertEquals(2, fault.struck());
            assertEquals(1, cluster.records("orders").size());
            cluster.startNodes(1);
            connectToFirstNode(cluster);
            cluster.killNodes(1);
            assertThrows(ConnectException.class, () -> connectToFirstNode(cluster));
        }
    }

    @Test
    void errorsHaveCodes() {
        assertFails("TOPIC_ALREADY_EXISTS", "orders", () -> kafka.createTopic("orders"));
        assertFails("NOT_ENABLED", "withConsole()", kafka::consoleUrl);
        assertFails("CLOSED", "@RegisterExtension", new Odradek()::bootstrapServers);
        assertFails("CONFIG_INVALID", "did you mean", new Odradek().withSetting("num.partition", 3)::start);
        assertThrows(IllegalStateException.class, kafka::withConsole);
    }

    @Test
    void closeReportsACrashAndDeletesTheData() {
        ProcessHandle runner = ProcessHandle.current();
        List<ProcessHandle> others = runner.children().toList();
        var crashed = new Odradek().start();
        Path data = crashed.dataDirectory();
        runner.children().filter(child -> !others.contains(child)).forEach(ProcessHandle::destroyForcibly);
        assertFails("CLOSED", "status 137", crashed::close);
        assertFalse(Files.exists(data));
    }

    @Test
    void unsupportedPlatformNamesTheAlternative() {
        var error = assertThrows(IOException.class, () -> Executable.bundled("mac os x-aarch64"));
        assertTrue(error.getMessage().contains("set ODRADEK"));
    }

    @Test
    void brokenExecutableIsReported() throws IOException {
        assertScriptFails("echo broken >&2; exit 3", Duration.ofMinutes(1), "CLOSED", "status 3\nbroken");
        assertScriptFails("echo hello", Duration.ofMinutes(1), "CLOSED", "invalid response");
        assertScriptFails("while read -r line; do :; done", Duration.ofMillis(50), "TIMEOUT", "start");
    }

    @Nested
    class Lifecycle {
        static Path lastDataDirectory;

        @RegisterExtension
        final Odradek perTest = new Odradek();

        @RepeatedTest(2)
        void onlyAStaticFieldSharesItsBroker(RepetitionInfo repetition) {
            assertEquals(0, perTest.produce("runs", "x").offset());
            assertEquals(repetition.getCurrentRepetition() - 1, kafka.produce("runs", "x").offset());
            lastDataDirectory = perTest.dataDirectory();
        }

        @AfterAll
        static void dataIsDeleted() {
            assertFalse(Files.exists(lastDataDirectory));
        }
    }

    private void assertScriptFails(String script, Duration timeout, String code, String message)
            throws IOException {
        Path path = Files.writeString(directory.resolve("broken"), "#!/bin/sh\n" + script);
        assertTrue(path.toFile().setExecutable(true));
        try (var process = FixtureProcess.launch(path.toString(), timeout)) {
            assertFails(code, message, () -> process.call("start", Map.of()));
        }
    }

    private static void assertFails(String code, String message, Runnable call) {
        var error = assertThrows(OdradekException.class, call::run);
        assertEquals(code, error.code());
        assertTrue(error.getMessage().contains(message), error.getMessage());
    }

    private static void connectToFirstNode(Odradek cluster) throws IOException {
        String[] address = cluster.bootstrapServers().split("[:,]");
        new Socket(address[0], Integer.parseInt(address[1])).close();
    }
}
