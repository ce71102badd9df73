package example;

import java.nio.file.Path;
import java.util.Map;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.StateRecoveryOptions;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/** Copies orders to shipments exactly once. The optional argument is a checkpoint to resume from. */
public class Shipping {
  public static void main(String[] args) throws Exception {
    KafkaSource<String> source = KafkaSource.<String>builder()
        .setBootstrapServers("localhost:9092")
        .setTopics("orders")
        .setGroupId("shipping-flink")
        .setProperty("isolation.level", "read_committed")
        .setValueOnlyDeserializer(new SimpleStringSchema())
        .build();
    KafkaRecordSerializationSchema<String> shipments = KafkaRecordSerializationSchema.builder()
        .setTopic("shipments")
        .setValueSerializationSchema(new SimpleStringSchema())
        .build();
    KafkaSink<String> sink = KafkaSink.<String>builder()
        .setBootstrapServers("localhost:9092")
        .setRecordSerializer(shipments)
        .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
        .setTransactionalIdPrefix("shipping-flink")
        .setProperty("transaction.timeout.ms", "900000")
        .build();

    Configuration config = Configuration.fromMap(Map.of(
        "parallelism.default", "2",
        "execution.checkpointing.interval", "2s",
        "execution.checkpointing.dir", Path.of("checkpoints").toUri().toString(),
        "execution.checkpointing.externalized-checkpoint-retention", "RETAIN_ON_CANCELLATION",
        "jobmanager.bind-host", "127.0.0.1",
        "taskmanager.bind-host", "127.0.0.1",
        "rest.bind-address", "127.0.0.1"));
    if (args.length > 0) {
      config.set(StateRecoveryOptions.SAVEPOINT_PATH, Path.of(args[0]).toUri().toString());
    }
    StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment(config);
    env.fromSource(source, WatermarkStrategy.noWatermarks(), "orders").sinkTo(sink);
    env.execute("shipping");
  }
}
