import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * A transactional producer that executes the lines of its input ("begin", "send PARTITION KEY VALUE",
 * "commit", "abort") and prints "done" after each transaction, and a read_committed group member that prints
 * "PARTITION OFFSET KEY" for each record. Any exception ends the process. Arguments: the topic, then client
 * properties as NAME=VALUE.
 */
public class ChaosTransactions {
  public static void main(String[] args) throws Exception {
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
    Map<String, Object> config = new HashMap<>();
    for (int i = 1; i < args.length; i++) config.put(args[i].split("=", 2)[0], args[i].split("=", 2)[1]);
    Thread reader = new Thread(() -> consume(args[0], config));
    reader.setDaemon(true);
    reader.start();
    // Java's source launcher fails to print an exception without a stack trace, such as an ApiException.
    try {
      produce(args[0], config);
    } catch (Exception error) {
      fail(error);
    }
  }

  private static void fail(Throwable error) {
    error.printStackTrace();
    // The harness reports only the end of the output.
    for (Throwable cause = error; cause != null; cause = cause.getCause()) System.err.println(cause);
    Runtime.getRuntime().halt(1);
  }

  private static void produce(String topic, Map<String, Object> config) throws Exception {
    var producer = new KafkaProducer<>(config, new StringSerializer(), new ByteArraySerializer());
    var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.ISO_8859_1));
    producer.initTransactions();
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      String[] words = line.split(" ", 4);
      switch (words[0]) {
        case "begin" -> producer.beginTransaction();
        case "send" -> producer.send(new ProducerRecord<>(
            topic, Integer.valueOf(words[1]), words[2], words[3].getBytes(StandardCharsets.ISO_8859_1)));
        case "commit" -> {
          producer.commitTransaction();
          System.out.println("done");
        }
        case "abort" -> {
          producer.flush();
          producer.abortTransaction();
          System.out.println("done");
        }
        default -> throw new IllegalArgumentException(words[0]);
      }
    }
  }

  private static void consume(String topic, Map<String, Object> config) {
    var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(topic));
    for (;;)
      for (var record : consumer.poll(Duration.ofSeconds(1)))
        System.out.println(record.partition() + " " + record.offset() + " " + record.key());
  }
}
