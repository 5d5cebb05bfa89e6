import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

/**
 * Acknowledges a message in each of the four ways, and prints each delivery.
 *
 * Arguments: the brokers, a share group that begins at the earliest offset, and an empty topic with one partition.
 */
public class Share {
  public static void main(String[] args) throws Exception {
    try (var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", args[0]), new StringSerializer(), new StringSerializer())) {
      for (String value : List.of("ACCEPT", "RELEASE", "REJECT", "RENEW")) {
        producer.send(new ProducerRecord<>(args[2], value));
      }
    }

    Map<String, Object> config = Map.of("bootstrap.servers", args[0], "group.id", args[1], "share.acknowledgement.mode", "explicit");
    try (var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(args[2]));
      Set<String> seen = new HashSet<>();
      List<String> deliveries = new ArrayList<>();
      while (deliveries.size() < 6) {
        for (var record : consumer.poll(Duration.ofMillis(100))) {
          deliveries.add(record.value() + "#" + record.deliveryCount().get());
          consumer.acknowledge(record, seen.add(record.value()) ? AcknowledgeType.valueOf(record.value()) : AcknowledgeType.ACCEPT);
        }
        for (var failure : consumer.commitSync().values()) {
          if (failure.isPresent()) {
            throw failure.get();
          }
        }
      }
      Collections.sort(deliveries);
      System.out.println(String.join(" ", deliveries));
    }
  }
}
