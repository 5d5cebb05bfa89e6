import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import org.apache.rocketmq.client.apis.*;
import org.apache.rocketmq.client.apis.consumer.*;
import org.apache.rocketmq.client.apis.message.*;
import org.apache.rocketmq.client.apis.producer.*;

/** Uses each kind of message and of consumer with RocketMQ's client for Java. ../README.md says how it is run. */
public class Client {
  static final String LANGUAGE = "java";
  static final ClientServiceProvider provider = ClientServiceProvider.loadService();
  static ClientConfiguration config;

  public static void main(String[] args) throws Exception {
    var builder = ClientConfiguration.newBuilder().setEndpoints(args[0]);
    if (System.getenv("ACCESS_KEY") != null) {
      builder.setCredentialProvider(new StaticSessionCredentialsProvider(System.getenv("ACCESS_KEY"), System.getenv("SECRET")));
    }
    if (System.getenv("OTHER_TRANSPORT") != null) {
      builder.enableSsl(false);
    }
    config = builder.build();

    SimpleConsumer simple = provider.newSimpleConsumerBuilder()
        .setClientConfiguration(config)
        .setConsumerGroup(LANGUAGE + "-simple")
        .setAwaitDuration(Duration.ofSeconds(5))
        .setSubscriptionExpressions(Map.of("orders", new FilterExpression("paid || sent")))
        .build();
    new Thread(() -> receive(simple)).start();
    PushConsumer push = startPushConsumer("push", "orders", new FilterExpression("amount > 10", FilterExpressionType.SQL92));
    PushConsumer fifo = startPushConsumer("fifo", "steps", FilterExpression.SUB_ALL);
    Producer producer = provider.newProducerBuilder()
        .setClientConfiguration(config)
        .setTopics("orders", "steps")
        .setTransactionChecker(m -> TransactionResolution.UNKNOWN)
        .build();

    System.out.println("ready");
    System.in.read();
    sendAll(producer);

    System.in.transferTo(OutputStream.nullOutputStream());
    for (AutoCloseable client : List.of(producer, push, fifo, simple)) {
      client.close();
    }
    System.exit(0);
  }

  static void receive(SimpleConsumer consumer) {
    while (true) {
      try {
        for (MessageView m : consumer.receive(16, Duration.ofMinutes(1))) {
          consumer.ack(m);
          show("simple", m);
        }
      } catch (IllegalStateException closed) {
        return;
      } catch (ClientException | RuntimeException e) {
        System.err.println("receiving has failed: " + e);
        LockSupport.parkNanos(1_000_000_000);
      }
    }
  }

  static PushConsumer startPushConsumer(String role, String topic, FilterExpression filter) throws ClientException {
    return provider.newPushConsumerBuilder()
        .setClientConfiguration(config)
        .setConsumerGroup(LANGUAGE + "-" + role)
        .setSubscriptionExpressions(Map.of(topic, filter))
        .setMessageListener(m -> {
          if (body(m).endsWith("-retried") && m.getDeliveryAttempt() == 1) {
            return ConsumeResult.FAILURE;
          }
          show(role, m);
          return ConsumeResult.SUCCESS;
        })
        .build();
  }

  static String body(MessageView m) {
    return StandardCharsets.UTF_8.decode(m.getBody()).toString();
  }

  static void show(String role, MessageView m) {
    System.out.println(String.join(" ", role, m.getMessageId().toString(), body(m), m.getTag().get(),
        String.join(",", m.getKeys()), m.getProperties().get("amount")));
  }

  static void sent(Message m, SendReceipt receipt) {
    System.out.println(String.join(" ", "sent", receipt.getMessageId().toString(), StandardCharsets.UTF_8.decode(m.getBody()),
        m.getTag().get(), String.join(",", m.getKeys()), m.getProperties().get("amount")));
  }

  static void send(Producer producer, MessageBuilder builder) throws ClientException {
    Message m = builder.build();
    sent(m, producer.send(m));
  }

  static void sendAll(Producer producer) throws ClientException {
    send(producer, newMessage("orders", "other-tag", "open", "20"));
    send(producer, newMessage("orders", "small", "sent", "5"));
    send(producer, newMessage("orders", "retried", "paid", "20"));
    send(producer, newMessage("orders", "delayed", "paid", "20").setDeliveryTimestamp(System.currentTimeMillis() + 2000));
    for (String name : List.of("step1", "step2-retried", "step3")) {
      send(producer, newMessage("steps", name, "paid", "20").setMessageGroup(LANGUAGE));
    }

    Transaction transaction = producer.beginTransaction();
    producer.send(newMessage("orders", "rolled-back", "paid", "20").build(), transaction);
    transaction.rollback();

    transaction = producer.beginTransaction();
    Message committed = newMessage("orders", "committed", "paid", "20").build();
    sent(committed, producer.send(committed, transaction));
    transaction.commit();
  }

  static MessageBuilder newMessage(String topic, String name, String tag, String amount) {
    return provider.newMessageBuilder()
        .setTopic(topic)
        .setBody((LANGUAGE + "-" + name).getBytes(StandardCharsets.UTF_8))
        .setTag(tag)
        .setKeys("key-" + name)
        .addProperty("amount", amount);
  }
}
