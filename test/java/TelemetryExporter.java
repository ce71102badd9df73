import java.util.List;
import java.util.Map;
import org.apache.kafka.common.metrics.KafkaMetric;
import org.apache.kafka.common.metrics.MetricsReporter;
import org.apache.kafka.server.telemetry.ClientTelemetryExporter;
import org.apache.kafka.server.telemetry.ClientTelemetryExporterProvider;
import org.apache.kafka.shaded.com.google.protobuf.InvalidProtocolBufferException;
import org.apache.kafka.shaded.io.opentelemetry.proto.metrics.v1.MetricsData;

/**
 * Runs an Apache Kafka broker that can load this class through metric.reporters. Kafka advertises the
 * telemetry APIs only with an exporter. This one decodes each payload and discards it.
 */
public class TelemetryExporter implements MetricsReporter, ClientTelemetryExporterProvider {
  public static void main(String[] args) {
    Thread.currentThread().setContextClassLoader(TelemetryExporter.class.getClassLoader());
    kafka.Kafka.main(args);
  }

  @Override
  public ClientTelemetryExporter clientTelemetryExporter() {
    return (context, payload) -> {
      try {
        MetricsData.parseFrom(payload.data());
      } catch (InvalidProtocolBufferException e) {
        throw new IllegalArgumentException(e);
      }
    };
  }

  @Override public void configure(Map<String, ?> configs) {}
  @Override public void init(List<KafkaMetric> metrics) {}
  @Override public void metricChange(KafkaMetric metric) {}
  @Override public void metricRemoval(KafkaMetric metric) {}
  @Override public void close() {}
}
