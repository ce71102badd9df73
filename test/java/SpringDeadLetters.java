import java.util.Map;
import java.util.concurrent.CountDownLatch;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.IntegerDeserializer;
import org.apache.kafka.common.serialization.IntegerSerializer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.kafka.annotation.BackOff;
import org.springframework.kafka.annotation.EnableKafka;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.annotation.RetryableTopic;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.DeadLetterPublishingRecoverer;
import org.springframework.kafka.listener.DefaultErrorHandler;
import org.springframework.kafka.support.serializer.DelegatingByTypeSerializer;
import org.springframework.kafka.support.serializer.ErrorHandlingDeserializer;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;
import org.springframework.util.backoff.FixedBackOff;

/**
 * A Spring application that fails on every negative value. It handles the failures of "payments" with a
 * dead-letter recoverer, and those of "shipments" with retry topics. Its argument is the bootstrap address.
 */
public class SpringDeadLetters {
  public static void main(String[] args) throws InterruptedException {
    try (var context = new AnnotationConfigApplicationContext()) {
      context.registerBean(Application.class, args[0]);
      context.registerBean(Listeners.class);
      context.refresh();
      new CountDownLatch(1).await();
    }
  }

  @EnableKafka
  public static class Application {
    private final String bootstrap;

    public Application(String bootstrap) {
      this.bootstrap = bootstrap;
    }

    /** Creates the template, which also has to write the bytes of a value that could not be deserialized. */
    @Bean
    public KafkaTemplate<String, Object> kafkaTemplate() {
      var values =
          new DelegatingByTypeSerializer(
              Map.of(
                  byte[].class, new ByteArraySerializer(), Integer.class, new IntegerSerializer()));
      return new KafkaTemplate<>(
          new DefaultKafkaProducerFactory<>(
              Map.of("bootstrap.servers", bootstrap), new StringSerializer(), values));
    }

    @Bean
    public ConcurrentKafkaListenerContainerFactory<String, Integer> kafkaListenerContainerFactory(
        KafkaTemplate<String, Object> template) {
      var factory = new ConcurrentKafkaListenerContainerFactory<String, Integer>();
      factory.setConsumerFactory(
          new DefaultKafkaConsumerFactory<>(
              Map.of("bootstrap.servers", bootstrap, "auto.offset.reset", "earliest"),
              new StringDeserializer(),
              new ErrorHandlingDeserializer<>(new IntegerDeserializer())));
      factory.setCommonErrorHandler(
          new DefaultErrorHandler(
              new DeadLetterPublishingRecoverer(template), new FixedBackOff(0, 0)));
      return factory;
    }

    @Bean
    public ThreadPoolTaskScheduler taskScheduler() {
      return new ThreadPoolTaskScheduler();
    }
  }

  public static class Listeners {
    @KafkaListener(topics = "payments", groupId = "payments")
    public void pay(int amount) {
      requirePositive(amount);
    }

    @RetryableTopic(attempts = "2", backOff = @BackOff(delay = 100), autoCreateTopics = "false")
    @KafkaListener(topics = "shipments", groupId = "shipments")
    public void ship(int count) {
      requirePositive(count);
    }

    private static void requirePositive(int value) {
      if (value < 0) {
        throw new IllegalArgumentException("negative value");
      }
    }
  }
}
