import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Runs two share consumers until standard input ends. test/share/share-workers.ts describes the output.
 * Arguments: bootstrap servers, topic, group, and `implicit` or `explicit`.
 */
public class ShareWorkers {
    static volatile boolean running = true;

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            System.out.println("fatal " + error);
            error.printStackTrace();
        });
        for (int i = 0; i < 2; i++) new Thread(() -> work(args[0], args[1], args[2], args[3])).start();
        System.in.readAllBytes();
        running = false;
    }

    static void work(String bootstrap, String topic, String group, String mode) {
        Map<String, Object> config = Map.of(
            "bootstrap.servers", bootstrap,
            "group.id", group,
            "share.acknowledgement.mode", mode,
            "request.timeout.ms", 4000,
            "socket.connection.setup.timeout.ms", 2000);
        try (var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (running) {
                var accepted = new ArrayList<ConsumerRecord<String, String>>();
                for (var record : consumer.poll(Duration.ofMillis(200))) {
                    System.out.println("fetched " + record.partition() + " " + record.offset() + " " + record.value());
                    boolean releases = mode.equals("explicit")
                        && record.offset() % 10 == 0 && record.deliveryCount().orElseThrow() == 1;
                    if (mode.equals("explicit"))
                        consumer.acknowledge(record, releases ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT);
                    if (!releases) accepted.add(record);
                }
                consumer.commitSync(Duration.ofSeconds(5)).forEach((partition, error) -> {
                    if (error.isPresent()) System.out.println("unconfirmed " + error.get().getClass().getSimpleName());
                    else for (var record : accepted)
                        if (record.partition() == partition.partition())
                            System.out.println("confirmed " + record.partition() + " " + record.offset());
                });
            }
        }
    }
}
