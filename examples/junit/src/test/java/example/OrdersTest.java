package example;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class OrdersTest {
    static OdradekBroker broker;

    @BeforeAll
    static void startBroker(@TempDir Path dataDirectory) throws Exception {
        broker = OdradekBroker.start(dataDirectory);
    }

    @AfterAll
    static void stopBroker() throws Exception {
        if (broker != null) broker.stop();
    }

    @Test
    void anOrderReachesItsConsumer() throws Exception {
        Map<String, Object> config = Map.of(
            "bootstrap.servers", broker.bootstrapServers(), "group.id", "billing", "auto.offset.reset", "earliest");
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
             var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            producer.send(new ProducerRecord<>("orders", "a-1", "3 spools")).get();
            consumer.subscribe(List.of("orders"));
            assertEquals("3 spools", consumer.poll(Duration.ofSeconds(30)).iterator().next().value());
        }
    }
}
