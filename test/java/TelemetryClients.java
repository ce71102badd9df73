import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Arguments: BOOTSTRAP TOPIC COUNT. Produces and consumes COUNT records slowly enough to span several
 * telemetry pushes, and keeps both clients running until standard input has data.
 */
public class TelemetryClients {
  public static void main(String[] args) throws Exception {
    Map<String, Object> producerConfig = Map.of("bootstrap.servers", args[0], "client.id", "java-producer");
    Map<String, Object> consumerConfig = Map.of(
        "bootstrap.servers", args[0], "client.id", "java-consumer", "group.id", "java",
        "auto.offset.reset", "earliest", "fetch.max.wait.ms", "50");
    try (var producer = new KafkaProducer<>(producerConfig, new StringSerializer(), new StringSerializer());
        var consumer = new KafkaConsumer<>(consumerConfig, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(args[1]));
      for (int sent = 0; System.in.available() == 0; sent++) {
        if (sent < Integer.parseInt(args[2])) producer.send(new ProducerRecord<>(args[1], "value")).get();
        consumer.poll(Duration.ZERO);
        Thread.sleep(20);
      }
    }
  }
}
