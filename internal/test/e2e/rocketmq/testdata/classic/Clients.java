import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.rocketmq.acl.common.AclClientRPCHook;
import org.apache.rocketmq.acl.common.SessionCredentials;
import org.apache.rocketmq.client.ClientConfig;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.MessageQueueSelector;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.remoting.RPCHook;

/** Clients makes the clients of all programs here. It compiles with RocketMQ 4.9 and 5, as they do. */
class Clients {
    static final String NAME_SERVER = System.getProperty("rocketmq.namesrv.addr");
    static final RPCHook CREDENTIALS = System.getenv("ACCESS_KEY") == null ? null
        : new AclClientRPCHook(new SessionCredentials(System.getenv("ACCESS_KEY"), System.getenv("SECRET")));

    /** Chooses the queue whose number is the argument of the send. */
    static final MessageQueueSelector BY_NUMBER = (queues, message, number) -> queues.get((Integer) number);

    private static final AtomicInteger instances = new AtomicInteger();

    /** Gives a client a connection of its own, and lets it find new topics soon. */
    static <C extends ClientConfig> C configure(C client) {
        client.setNamesrvAddr(NAME_SERVER);
        client.setInstanceName("client-" + instances.incrementAndGet());
        client.setPollNameServerInterval(2000);
        client.setMqClientApiTimeout(20_000);
        return client;
    }

    static <P extends DefaultMQProducer> P start(P producer) throws Exception {
        configure(producer).setSendMsgTimeout(20_000);
        producer.start();
        return producer;
    }

    static DefaultMQProducer producer(String group) throws Exception {
        return start(new DefaultMQProducer(group, CREDENTIALS));
    }

    /** Returns a consumer that is not started yet, and that reads its topics from their beginning. */
    static DefaultMQPushConsumer consumer(String group) {
        var consumer = configure(new DefaultMQPushConsumer(group, CREDENTIALS, new AllocateMessageQueueAveragely()));
        consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        return consumer;
    }

    /** Starts a consumer, and returns the list to which it adds its messages. */
    static List<MessageExt> collect(DefaultMQPushConsumer consumer) throws Exception {
        List<MessageExt> received = new CopyOnWriteArrayList<>();
        consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
            received.addAll(messages);
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        consumer.start();
        return received;
    }

    static List<MessageExt> collect(String group, String topic) throws Exception {
        var consumer = consumer(group);
        consumer.subscribe(topic, "*");
        return collect(consumer);
    }

    static Message message(String topic, String body) {
        return new Message(topic, body.getBytes(StandardCharsets.UTF_8));
    }

    static String body(Message message) {
        return new String(message.getBody(), StandardCharsets.UTF_8);
    }

    /** Returns the distinct bodies of messages, sorted and with spaces between them. */
    static String bodies(List<MessageExt> messages) {
        return String.join(" ", messages.stream().map(Clients::body).distinct().sorted().toList());
    }

    static void expect(Object got, Object want) {
        if (!String.valueOf(got).equals(String.valueOf(want))) {
            throw new AssertionError("got " + got + ", want " + want);
        }
    }

    /** Waits until a value is as wanted. An exception counts as another value. */
    static void await(Callable<Object> value, Object want) throws Exception {
        long deadline = System.nanoTime() + Long.getLong("patience.seconds", 90) * 1_000_000_000L;
        Object got;
        do {
            try {
                got = value.call();
            } catch (Exception e) {
                got = e;
            }
            if (String.valueOf(got).equals(String.valueOf(want))) {
                return;
            }
            Thread.sleep(100);
        } while (System.nanoTime() < deadline);
        expect(got, want);
    }
}
