import java.io.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

/**
 * The clients of `npm run bench -- share`, with default settings. Arguments: bootstrap server, topic (also the
 * group), consumer count and record size. Reads commands from standard input, and prints a record count when
 * each is done: `produce N` appends N records, and `consume N` processes and acknowledges at least N.
 */
public class ShareLoad {
    public static void main(String[] args) throws Exception {
        String topic = args[1];
        var consumers = new ArrayList<ShareConsumer<byte[], byte[]>>();
        for (int i = 0; i < Integer.parseInt(args[2]); i++) {
            Map<String, Object> config = Map.of("bootstrap.servers", args[0], "group.id", topic);
            consumers.add(new KafkaShareConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer()));
            consumers.get(i).subscribe(List.of(topic));
        }
        var producer = new KafkaProducer<>(
            Map.<String, Object>of("bootstrap.servers", args[0]), new ByteArraySerializer(), new ByteArraySerializer());
        int partitions = producer.partitionsFor(topic).size();
        byte[] value = new byte[Integer.parseInt(args[3])];
        var threads = Executors.newFixedThreadPool(consumers.size());
        var input = new BufferedReader(new InputStreamReader(System.in));
        try {
            for (String line; (line = input.readLine()) != null; ) {
                int target = Integer.parseInt(line.split(" ")[1]);
                var count = new AtomicLong();
                if (line.startsWith("produce")) {
                    for (int i = 0; i < target; i++)
                        producer.send(new ProducerRecord<>(topic, i % partitions, null, value), (metadata, error) -> {
                            if (error == null) count.incrementAndGet();
                        });
                    producer.flush();
                } else {
                    var tasks = new ArrayList<Future<?>>();
                    for (var consumer : consumers) tasks.add(threads.submit(() -> consume(consumer, count, target)));
                    for (var task : tasks) task.get();
                }
                System.out.println(count);
            }
        } catch (Exception error) {
            error.printStackTrace();
        }
        System.exit(0);
    }

    static void consume(ShareConsumer<byte[], byte[]> consumer, AtomicLong count, int target) {
        while (count.get() < target) count.addAndGet(consumer.poll(Duration.ofMillis(100)).count());
        consumer.commitSync();
    }
}
