import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.message.Message;

/**
 * Load is the client of the benchmark. Each line of its input is "send" or "consume", a name server, a topic and a
 * number of messages. For each it prints "rate" and the messages a second. So one warm JVM serves all arms.
 */
public class Load extends Clients {
    static final int SENDERS = 64;
    static final byte[] BODY = new byte[1024];

    public static void main(String[] args) throws Exception {
        new Random(1).nextBytes(BODY);
        var input = new BufferedReader(new InputStreamReader(System.in));
        try {
            for (String line; (line = input.readLine()) != null; ) {
                String[] words = line.split(" ");
                int count = Integer.parseInt(words[3]);
                double rate = words[0].equals("send")
                    ? send(words[1], words[2], count) : consume(words[1], words[2], count);
                System.out.println("rate " + rate);
            }
        } catch (Throwable e) {
            e.printStackTrace();
        }
        Runtime.getRuntime().halt(0);
    }

    /** Sends synchronously from many threads, as RocketMQ's own benchmark does. */
    static double send(String nameServer, String topic, int count) throws Exception {
        var producer = configure(new DefaultMQProducer("load"));
        producer.setNamesrvAddr(nameServer);
        producer.setSendMsgTimeout(20_000);
        producer.start();
        producer.send(new Message(topic, BODY));
        await(() -> producer.fetchPublishMessageQueues(topic).size(), 4);

        var left = new AtomicInteger(count - 1);
        var senders = new ArrayList<Thread>();
        for (int i = 0; i < SENDERS; i++) {
            senders.add(new Thread(() -> {
                while (left.getAndDecrement() > 0) {
                    sendOne(producer, topic);
                }
            }));
        }

        long start = System.nanoTime();
        senders.forEach(Thread::start);
        for (Thread sender : senders) {
            sender.join();
        }
        double rate = (count - 1) * 1e9 / (System.nanoTime() - start);
        producer.shutdown();
        return rate;
    }

    /** Repeats a send that the server is too busy for. */
    static void sendOne(DefaultMQProducer producer, String topic) {
        for (int attempt = 0; attempt < 100; attempt++) {
            try {
                if (producer.send(new Message(topic, BODY)).getSendStatus() == SendStatus.SEND_OK) {
                    return;
                }
            } catch (Exception e) {
                System.out.println("a send is repeated: " + e.getMessage());
            }
        }
        Runtime.getRuntime().halt(1);
    }

    /** Reads a topic with a push consumer of a new group. The time begins with the first message. */
    static double consume(String nameServer, String topic, int count) throws Exception {
        var consumer = consumer(topic + System.nanoTime());
        consumer.setNamesrvAddr(nameServer);
        consumer.subscribe(topic, "*");
        var start = new AtomicLong();
        var left = new CountDownLatch(count);
        consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
            start.compareAndSet(0, System.nanoTime());
            messages.forEach(m -> left.countDown());
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });

        consumer.start();
        expect(left.await(2, TimeUnit.MINUTES), true);
        double rate = count * 1e9 / (System.nanoTime() - start.get());
        consumer.shutdown();
        return rate;
    }
}
