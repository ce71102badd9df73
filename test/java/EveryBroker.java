import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * For each argument NAME@BOOTSTRAP, creates the topic NAME with three partitions, aborts one transaction and
 * commits another, prints what a read_committed group member consumes, and deletes the topic.
 */
public class EveryBroker {
  private static final int PARTITIONS = 3;

  public static void main(String[] args) throws Exception {
    for (String argument : args) {
      String name = argument.split("@")[0];
      String bootstrap = argument.split("@")[1];
      try (Admin admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
        admin.createTopics(List.of(new NewTopic(name, PARTITIONS, (short) 3))).all().get();
        write(bootstrap, name);
        System.out.println(String.join(",", read(bootstrap, name)));
        admin.deleteTopics(List.of(name)).all().get();
      }
    }
  }

  private static void write(String bootstrap, String name) {
    Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "transactional.id", name);
    try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
      producer.initTransactions();
      for (String outcome : List.of("aborted", "committed")) {
        producer.beginTransaction();
        for (int partition = 0; partition < PARTITIONS; partition++)
          producer.send(new ProducerRecord<>(name, partition, null, outcome + " " + partition));
        producer.flush();
        if (outcome.equals("aborted")) producer.abortTransaction();
        else producer.commitTransaction();
      }
    }
  }

  private static List<String> read(String bootstrap, String name) {
    Map<String, Object> config = Map.of(
        "bootstrap.servers", bootstrap,
        "group.id", name,
        "auto.offset.reset", "earliest",
        "fetch.max.wait.ms", 50,
        "isolation.level", "read_committed");
    var values = new ArrayList<String>();
    try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(name));
      while (values.size() < PARTITIONS)
        consumer.poll(Duration.ofMillis(100)).forEach(record -> values.add(record.value()));
      consumer.commitSync();
    }
    values.sort(null);
    return values;
  }
}
