import java.util.ArrayList;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.client.producer.DefaultMQProducer;

/**
 * Kills sends numbered messages to each queue of a topic while its broker is killed, until its input ends. A send is
 * repeated until it is acknowledged, so each queue must have all numbers in their order, some of them twice. One
 * consumer checks that during the kills, and another one reads everything again afterwards.
 */
public class Kills extends Clients {
    static final int QUEUES = 4;
    static final AtomicIntegerArray acknowledged = new AtomicIntegerArray(QUEUES);
    static final AtomicLong total = new AtomicLong();
    static volatile boolean isStopping;

    public static void main(String[] args) throws Exception {
        var producer = producer("kills");
        producer.setSendMsgTimeout(2000);
        AtomicIntegerArray during = consume("during", false);
        var senders = new ArrayList<Thread>();
        for (int i = 0; i < QUEUES; i++) {
            int queue = i;
            senders.add(new Thread(() -> send(producer, queue)));
        }
        senders.forEach(Thread::start);

        System.in.read();
        isStopping = true;
        for (Thread sender : senders) {
            sender.join();
        }

        AtomicIntegerArray afterwards = consume("afterwards", true);
        try {
            await(() -> afterwards, acknowledged);
            await(() -> during, acknowledged);
        } catch (AssertionError e) {
            fail(e.getMessage());
        }
        System.out.println("verified " + total);
        Runtime.getRuntime().halt(0);
    }

    static void send(DefaultMQProducer producer, int queue) {
        while (!isStopping) {
            int number = acknowledged.get(queue) + 1;
            while (!isSent(producer, queue, number)) {
                java.util.concurrent.locks.LockSupport.parkNanos(20_000_000);
            }
            acknowledged.set(queue, number);
            if (total.incrementAndGet() % 50 == 0) {
                System.out.println("progress " + total);
            }
        }
    }

    static boolean isSent(DefaultMQProducer producer, int queue, int number) {
        try {
            producer.send(message("kills", String.valueOf(number)), BY_NUMBER, queue);
            return true;
        } catch (Exception e) {
            return false;
        }
    }

    /** Starts a consumer, and returns its highest number in each queue. Unless it is strict, it may go back. */
    static AtomicIntegerArray consume(String group, boolean isStrict) throws Exception {
        var highest = new AtomicIntegerArray(QUEUES);
        var consumer = consumer(group);
        consumer.setHeartbeatBrokerInterval(1000);
        consumer.subscribe("kills", "*");
        consumer.registerMessageListener((MessageListenerOrderly) (messages, context) -> {
            int queue = messages.get(0).getQueueId(), number = Integer.parseInt(body(messages.get(0)));
            int last = highest.getAndAccumulate(queue, number, Math::max);
            if (number > last + 1 || isStrict && number < last) {
                fail(group + " has got " + number + " after " + last + " in queue " + queue);
            }
            return ConsumeOrderlyStatus.SUCCESS;
        });
        consumer.start();
        return highest;
    }

    static void fail(String why) {
        System.out.println("FAILED " + why);
        Runtime.getRuntime().halt(1);
    }
}
