package shop;

import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.rocketmq.spring.annotation.ConsumeMode;
import org.apache.rocketmq.spring.annotation.RocketMQMessageListener;
import org.apache.rocketmq.spring.annotation.RocketMQTransactionListener;
import org.apache.rocketmq.spring.core.RocketMQListener;
import org.apache.rocketmq.spring.core.RocketMQLocalTransactionListener;
import org.apache.rocketmq.spring.core.RocketMQLocalTransactionState;
import org.apache.rocketmq.spring.core.RocketMQTemplate;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.messaging.Message;
import org.springframework.messaging.support.MessageBuilder;
import org.springframework.stereotype.Component;

/** Shop is an application with RocketMQ's starter for Spring Boot. It prints "received" and what its listeners have got. */
@SpringBootApplication
public class Shop {
    static final LinkedBlockingQueue<String> received = new LinkedBlockingQueue<>();

    public static class Order {
        public String name;

        static Order named(String name) {
            var order = new Order();
            order.name = name;
            return order;
        }
    }

    public static void main(String[] args) throws Exception {
        var template = SpringApplication.run(Shop.class, args).getBean(RocketMQTemplate.class);
        template.syncSend("orders:open", Order.named("filtered"));
        template.syncSend("orders:paid", Order.named("plain"));
        template.syncSend("orders:paid", MessageBuilder.withPayload(Order.named("delayed")).build(), 20_000, 1);
        template.sendMessageInTransaction("orders:paid", MessageBuilder.withPayload(Order.named("checked")).build(),
            null);
        template.syncSendOrderly("steps", "orderly", "order-1");

        Set<String> all = new TreeSet<>();
        for (String name; all.size() < 4 && (name = received.poll(90, TimeUnit.SECONDS)) != null; ) {
            all.add(name);
        }
        System.out.println("received " + String.join(" ", all));
        Runtime.getRuntime().halt(0);
    }

    @Component
    @RocketMQMessageListener(topic = "orders", selectorExpression = "paid", consumerGroup = "spring-billing")
    public static class Billing implements RocketMQListener<Order> {
        public void onMessage(Order order) {
            received.add(order.name);
        }
    }

    @Component
    @RocketMQMessageListener(topic = "steps", consumeMode = ConsumeMode.ORDERLY, consumerGroup = "spring-steps")
    public static class Steps implements RocketMQListener<String> {
        public void onMessage(String step) {
            received.add(step);
        }
    }

    @RocketMQTransactionListener
    public static class Transactions implements RocketMQLocalTransactionListener {
        public RocketMQLocalTransactionState executeLocalTransaction(Message message, Object argument) {
            return RocketMQLocalTransactionState.UNKNOWN;
        }

        public RocketMQLocalTransactionState checkLocalTransaction(Message message) {
            return RocketMQLocalTransactionState.COMMIT;
        }
    }
}
