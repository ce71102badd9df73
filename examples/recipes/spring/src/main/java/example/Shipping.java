package example;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.messaging.handler.annotation.SendTo;

/** Copies orders to shipments exactly once. */
@SpringBootApplication
public class Shipping {
  public static void main(String[] args) {
    SpringApplication.run(Shipping.class, args);
  }

  @KafkaListener(topics = "orders", groupId = "shipping-spring")
  @SendTo("shipments")
  String ship(String order) {
    return order;
  }
}
