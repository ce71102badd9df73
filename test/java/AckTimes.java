import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Writes to every partition of a topic with acks=all until it is killed, and prints the partition and the
 * wall-clock time of each acknowledgement. Arguments: bootstrap servers, topic, request timeout in ms.
 */
public class AckTimes {
  private static final int INTERVAL_MS = 20;
  private static final int VALUE_BYTES = 1_000;
  private static final int MAX_PENDING = 20_000;

  public static void main(String[] args) throws InterruptedException {
    Map<String, Object> config = Map.of(
        "bootstrap.servers", args[0],
        "acks", "all",
        "request.timeout.ms", args[2],
        "socket.connection.setup.timeout.ms", args[2],
        "socket.connection.setup.timeout.max.ms", args[2]);
    var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer());
    int partitionCount = producer.partitionsFor(args[1]).size();
    var pending = new AtomicInteger();
    for (;; Thread.sleep(INTERVAL_MS)) {
      for (int partition = 0; partition < partitionCount && pending.get() < MAX_PENDING; partition++) {
        pending.incrementAndGet();
        producer.send(new ProducerRecord<>(args[1], partition, null, new byte[VALUE_BYTES]), (written, error) -> {
          pending.decrementAndGet();
          if (error == null) System.out.println(written.partition() + " " + System.currentTimeMillis());
          else System.out.println("failed: " + error);
        });
      }
    }
  }
}
