import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.rocketmq.client.consumer.DefaultLitePullConsumer;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.MessageSelector;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.LocalTransactionState;
import org.apache.rocketmq.client.producer.SendCallback;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.client.producer.TransactionListener;
import org.apache.rocketmq.client.producer.TransactionMQProducer;
import org.apache.rocketmq.common.UtilAll;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.common.message.MessageQueue;

/**
 * Scenarios runs all public methods of this class at the same time, each with topics and groups of its own. It prints
 * "ok" or "FAILED" for each, and "fact" for what may differ between servers.
 */
public class Scenarios extends Clients {
    static final PrintStream report = System.out;
    static DefaultMQProducer producer;

    public static void main(String[] args) throws Exception {
        producer = producer("scenarios");

        var hasFailed = new AtomicBoolean();
        var threads = new ArrayList<Thread>();
        for (Method scenario : Scenarios.class.getMethods()) {
            if (scenario.getDeclaringClass() == Scenarios.class && scenario.getParameterCount() == 0) {
                threads.add(new Thread(() -> run(scenario, hasFailed)));
            }
        }
        threads.forEach(Thread::start);
        for (Thread thread : threads) {
            thread.join();
        }
        Runtime.getRuntime().halt(hasFailed.get() ? 1 : 0);
    }

    static void run(Method scenario, AtomicBoolean hasFailed) {
        try {
            scenario.invoke(null);
            report.println("ok " + scenario.getName());
        } catch (InvocationTargetException | IllegalAccessException e) {
            hasFailed.set(true);
            report.println("FAILED " + scenario.getName());
            e.getCause().printStackTrace(report);
        }
    }

    static void fact(String what, Callable<Object> value) {
        Object result;
        try {
            result = value.call();
        } catch (Exception e) {
            result = "an error";
        }
        report.println("fact " + what + ": " + result);
    }

    public static void sendsOfEachKindArrive() throws Exception {
        var full = message("kinds", "sync");
        full.setTags("paid");
        full.setKeys(List.of("order-1", "customer-2"));
        full.setFlag(7);
        full.putUserProperty("note", "订单\n\"one\"");
        SendResult sent = producer.send(full);

        var async = new CompletableFuture<SendResult>();
        producer.send(message("kinds", "async"), new SendCallback() {
            public void onSuccess(SendResult result) { async.complete(result); }

            public void onException(Throwable e) { async.completeExceptionally(e); }
        });
        async.get();
        producer.sendOneway(message("kinds", "oneway"));
        SendResult batch = producer.send(List.of(message("kinds", "batch1"), message("kinds", "batch2")));
        expect(batch.getOffsetMsgId().split(",").length, 2);

        var received = collect("kinds", "kinds");
        await(() -> bodies(received), "async batch1 batch2 oneway sync");
        MessageExt got = received.stream().filter(m -> body(m).equals("sync")).findFirst().get();
        expect(List.of(got.getMsgId(), got.getTopic(), got.getTags(), got.getKeys(), got.getFlag(),
            got.getUserProperty("note")),
            List.of(sent.getMsgId(), "kinds", "paid", "order-1 customer-2", 7, "订单\n\"one\""));
        expect(List.of(got.getQueueId(), got.getQueueOffset(), got.getBornHostString(), got.getReconsumeTimes()),
            List.of(sent.getMessageQueue().getQueueId(), sent.getQueueOffset(), "127.0.0.1", 0));
        expect(Math.abs(got.getStoreTimestamp() - got.getBornTimestamp()) < 60_000, true);
        fact("queues of a topic that a send has created", () -> producer.fetchPublishMessageQueues("kinds").size());
        fact("property `CLUSTER` of a received message", () -> got.getProperty("CLUSTER"));
    }

    public static void compressedBodiesArrivePlain() throws Exception {
        String text = "a body of many words ".repeat(50_000);
        for (String algorithm : List.of("LZ4", "ZSTD", "ZLIB")) {
            System.setProperty("rocketmq.message.compressType", algorithm); // a producer reads it when it is made
            producer("compressing").send(message("compressed", text + algorithm));
        }

        var received = collect("compressed", "compressed");
        await(() -> bodies(received).replace(text, ""), "LZ4 ZLIB ZSTD");
    }

    public static void delayedMessagesComeAtTheirTime() throws Exception {
        producer.send(message("delayed", "now"));
        var received = collect("delayed", "delayed");
        await(() -> bodies(received), "now");

        long start = System.currentTimeMillis();
        var byLevel = message("delayed", "level");
        byLevel.setDelayTimeLevel(2);
        SendResult sent = producer.send(byLevel);
        for (var timer : Map.of("TIMER_DELAY_SEC", 5, "TIMER_DELAY_MS", 5000, "TIMER_DELIVER_MS", start + 5000).entrySet()) {
            var timed = message("delayed", timer.getKey());
            timed.getProperties().put(timer.getKey(), timer.getValue().toString());
            producer.send(timed);
        }

        await(() -> bodies(received), "TIMER_DELAY_MS TIMER_DELAY_SEC TIMER_DELIVER_MS level now");
        for (MessageExt m : received.subList(1, received.size())) {
            expect(m.getStoreTimestamp() - start >= 3900, true); // RocketMQ's timers are up to a second early
        }
        fact("queue offset in the result of a delayed send",
            () -> sent.getQueueOffset() < 0 ? "-1" : "that of a system topic");
        fact("send with a delay of ten days", () -> {
            var distant = message("delayed", "distant");
            distant.getProperties().put("TIMER_DELAY_SEC", "864000");
            return producer.send(distant).getSendStatus();
        });
    }

    public static void transactionsAreDecidedOrChecked() throws Exception {
        Set<String> checked = ConcurrentHashMap.newKeySet();
        var transactional = new TransactionMQProducer("transactional", CREDENTIALS);
        transactional.setTransactionListener(new TransactionListener() {
            public LocalTransactionState executeLocalTransaction(Message m, Object state) {
                return (LocalTransactionState) state;
            }

            public LocalTransactionState checkLocalTransaction(MessageExt m) {
                if (Integer.parseInt(m.getProperty("TRANSACTION_CHECK_TIMES")) > 0) {
                    checked.add(body(m));
                }
                return body(m).endsWith("commit")
                    ? LocalTransactionState.COMMIT_MESSAGE : LocalTransactionState.ROLLBACK_MESSAGE;
            }
        });
        transactional.setHeartbeatBrokerInterval(2000);
        start(transactional);
        producer.send(message("transactions", "plain"));

        transactional.sendMessageInTransaction(message("transactions", "rollback"),
            LocalTransactionState.ROLLBACK_MESSAGE);
        transactional.sendMessageInTransaction(message("transactions", "checked-rollback"),
            LocalTransactionState.UNKNOW);
        transactional.sendMessageInTransaction(message("transactions", "checked-commit"), LocalTransactionState.UNKNOW);
        var sent = transactional.sendMessageInTransaction(message("transactions", "commit"),
            LocalTransactionState.COMMIT_MESSAGE);

        var received = collect("transactions", "transactions");
        await(() -> checked.containsAll(List.of("checked-commit", "checked-rollback")), true);
        await(() -> bodies(received), "checked-commit commit plain");
        MessageExt committed = received.stream().filter(m -> body(m).equals("commit")).findFirst().get();
        expect(committed.getTransactionId(), sent.getMsgId());
        fact("transaction id in the result of a send",
            () -> sent.getMsgId().equals(sent.getTransactionId()) ? "the message id" : "another id");
    }

    public static void filtersSelectMessages() throws Exception {
        for (String tag : List.of("a", "b", "c", "d")) {
            var m = message("filtered", tag);
            m.setTags(tag);
            m.putUserProperty("amount", String.valueOf(10 * (tag.charAt(0) - 'a')));
            producer.send(m, BY_NUMBER, 0);
        }

        var byTags = consumer("by-tags");
        byTags.subscribe("filtered", "a || d");
        var bySQL = consumer("by-sql");
        bySQL.subscribe("filtered", MessageSelector.bySql("amount BETWEEN 5 AND 35 AND TAGS <> 'c'"));
        List<MessageExt> withTags = collect(byTags), withSQL = collect(bySQL);
        await(() -> bodies(withTags), "a d");
        await(() -> bodies(withSQL), "b d");

        var broken = consumer("broken-sql");
        broken.subscribe("filtered", MessageSelector.bySql("amount >"));
        try {
            collect(broken);
            throw new AssertionError("a consumer with a broken filter has started");
        } catch (org.apache.rocketmq.client.exception.MQClientException e) {
            expect(e.getResponseCode(), 23);
        }
    }

    public static void failedMessagesAreRetriedAndThenDeadLetters() throws Exception {
        SendResult sent = producer.send(message("failing", "poison"));
        List<String> attempts = new CopyOnWriteArrayList<>();
        var consumer = consumer("failing");
        consumer.setMaxReconsumeTimes(2);
        consumer.subscribe("failing", "*");
        consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
            MessageExt m = messages.get(0);
            attempts.add(m.getTopic() + " " + m.getReconsumeTimes() + " " + m.getMsgId().equals(sent.getMsgId()));
            context.setDelayLevelWhenNextConsume(1);
            return ConsumeConcurrentlyStatus.RECONSUME_LATER;
        });
        consumer.start();

        await(() -> attempts, List.of("failing 0 true", "failing 1 true", "failing 2 true"));
        MessageExt dead = awaitDeadLetter("failing");
        expect(List.of(body(dead), dead.getMsgId(), dead.getProperty("RETRY_TOPIC"), dead.getReconsumeTimes()),
            List.of("poison", sent.getMsgId(), "failing", 3));
    }

    static MessageExt awaitDeadLetter(String group) throws Exception {
        await(() -> producer.fetchPublishMessageQueues("%DLQ%" + group).size(), 1);
        var dead = collect(group + "-dead", "%DLQ%" + group);
        await(dead::size, 1);
        return dead.get(0);
    }

    public static void orderlyConsumersKeepTheOrderOfEachQueue() throws Exception {
        for (int step = 0; step < 40; step++) {
            producer.send(message("ordered", String.valueOf(step / 4)), BY_NUMBER, step % 4);
        }

        Map<Integer, String> steps = new ConcurrentHashMap<>();
        var consumer = consumer("ordered");
        consumer.setMaxReconsumeTimes(2);
        consumer.setSuspendCurrentQueueTimeMillis(10);
        consumer.subscribe("ordered", "*");
        consumer.registerMessageListener((MessageListenerOrderly) (messages, context) -> {
            MessageExt m = messages.get(0);
            if (m.getQueueId() == 3 && body(m).equals("5")) {
                return ConsumeOrderlyStatus.SUSPEND_CURRENT_QUEUE_A_MOMENT;
            }
            steps.merge(m.getQueueId(), body(m), String::concat);
            return ConsumeOrderlyStatus.SUCCESS;
        });
        consumer.start();

        await(() -> steps, "{0=0123456789, 1=0123456789, 2=0123456789, 3=012346789}");
        expect(body(awaitDeadLetter("ordered")), "5");
    }

    public static void membersShareTheQueuesAndHandThemOver() throws Exception {
        producer.send(message("shared", "first"));
        DefaultMQPushConsumer one = consumer("shared"), other = consumer("shared");
        one.subscribe("shared", "*");
        other.subscribe("shared", "*");
        List<MessageExt> ofOne = collect(one), ofOther = collect(other);
        await(() -> List.of(queuesOf(one), queuesOf(other)), List.of(2, 2));

        for (int queue = 0; queue < 4; queue++) {
            producer.send(message("shared", "both" + queue), BY_NUMBER, queue);
        }
        for (var received : List.of(ofOne, ofOther)) {
            await(() -> received.stream().filter(m -> body(m).startsWith("both")).count(), 2);
        }

        other.shutdown();
        await(() -> queuesOf(one), 4);
        for (int queue = 0; queue < 4; queue++) {
            producer.send(message("shared", "alone" + queue), BY_NUMBER, queue);
        }
        await(() -> ofOne.stream().filter(m -> body(m).startsWith("alone")).count(), 4);
    }

    static long queuesOf(DefaultMQPushConsumer consumer) {
        var queues = consumer.getDefaultMQPushConsumerImpl().getRebalanceImpl().getProcessQueueTable().keySet();
        return queues.stream().filter(queue -> !queue.getTopic().startsWith("%RETRY%")).count();
    }

    public static void broadcastingConsumersGetEverything() throws Exception {
        for (int queue = 0; queue < 4; queue++) {
            producer.send(message("broadcast", "m" + queue), BY_NUMBER, queue);
        }

        for (int i = 0; i < 2; i++) {
            var consumer = consumer("broadcast");
            Object model = consumer.getMessageModel(); // the class has moved in version 5
            Object broadcasting = model.getClass().getField("BROADCASTING").get(null);
            consumer.getClass().getMethod("setMessageModel", model.getClass()).invoke(consumer, broadcasting);
            consumer.subscribe("broadcast", "*");
            var received = collect(consumer);
            await(() -> bodies(received), "m0 m1 m2 m3");
        }
    }

    public static void litePullConsumersCommitAndSeek() throws Exception {
        for (String body : List.of("a", "b", "c")) {
            producer.send(message("pulled", body), BY_NUMBER, 0);
        }
        var consumer = configure(new DefaultLitePullConsumer("pulled", CREDENTIALS));
        consumer.setAutoCommit(false);
        consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        consumer.subscribe("pulled", "*");
        consumer.start();

        List<MessageExt> received = new ArrayList<>();
        Callable<Object> poll = () -> {
            received.addAll(consumer.poll(100));
            return bodies(received);
        };
        await(poll, "a b c");
        var queue = new MessageQueue("pulled", received.get(0).getBrokerName(), 0);
        received.clear();
        consumer.seek(queue, 1);
        await(poll, "b c");

        consumer.commitSync();
        consumer.shutdown();
        producer.send(message("pulled", "d"), BY_NUMBER, 0);
        var successor = collect("pulled", "pulled");
        await(() -> bodies(successor), "d");
    }

    public static void offsetsAreFoundByTime() throws Exception {
        MessageQueue queue = producer.send(message("timed", "old"), BY_NUMBER, 0).getMessageQueue();
        long between = (System.currentTimeMillis() / 1000 + 1) * 1000; // a consumer names its start in whole seconds
        await(() -> System.currentTimeMillis() > between, true);
        producer.send(message("timed", "new"), BY_NUMBER, 0);

        await(() -> List.of(producer.minOffset(queue), producer.searchOffset(queue, between),
            producer.maxOffset(queue)),
            List.of(0, 1, 2));
        expect(producer.earliestMsgStoreTime(queue) < between, true);

        var fromTime = consumer("from-time");
        fromTime.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_TIMESTAMP);
        fromTime.setConsumeTimestamp(UtilAll.timeMillisToHumanString3(between));
        var fromLast = consumer("from-last");
        fromLast.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_LAST_OFFSET);
        for (var consumer : List.of(fromTime, fromLast)) {
            consumer.subscribe("timed", "*");
            consumer.setConsumeThreadMin(1);
            var received = collect(consumer);
            await(() -> bodies(received).contains("new"), true);
            fact("first message of a new group with `" + consumer.getConsumeFromWhere() + "` in a new topic",
                () -> "the " + body(received.get(0)) + " one");
        }
    }

    public static void messagesAreFoundByKeyAndId() throws Exception {
        var m = message("queried", "wanted");
        m.setKeys("order-7 customer-1");
        SendResult sent = producer.send(m);
        producer.send(message("queried", "other"));

        await(() -> bodies(producer.queryMessage("queried", "customer-1", 10, 0, Long.MAX_VALUE).getMessageList()),
            "wanted");
        expect(body(producer.viewMessage("queried", sent.getOffsetMsgId())), "wanted");
    }

    public static void clientsSendTheirTraces() throws Exception {
        var traced = start(new DefaultMQProducer("traced", CREDENTIALS, true, null));
        SendResult sent = traced.send(message("traced", "m"));

        Callable<String> traces = () -> bodies(
            producer.queryMessage("RMQ_SYS_TRACE_TOPIC", sent.getMsgId(), 10, 0, Long.MAX_VALUE).getMessageList());
        await(() -> traces.call().startsWith("Pub"), true);

        var consumer = configure(
            new DefaultMQPushConsumer("traced", CREDENTIALS, new AllocateMessageQueueAveragely(), true, null));
        consumer.subscribe("traced", "*");
        collect(consumer);
        await(() -> traces.call().contains("SubAfter"), true);
    }

    public static void namespacesKeepTopicsApart() throws Exception {
        start(new DefaultMQProducer("shop", "spaced", CREDENTIALS)).send(message("spaced", "inside"));
        producer.send(message("spaced", "outside"));

        List<String> attempts = new CopyOnWriteArrayList<>();
        var consumer = consumer("spaced");
        consumer.setNamespace("shop");
        consumer.subscribe("spaced", "*");
        consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
            attempts.add(messages.get(0).getTopic() + " " + body(messages.get(0)));
            context.setDelayLevelWhenNextConsume(1);
            return attempts.size() == 1
                ? ConsumeConcurrentlyStatus.RECONSUME_LATER : ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        consumer.start();
        await(() -> attempts, List.of("spaced inside", "spaced inside"));
    }

    public static void mqadminManagesTopicsAndGroups() throws Exception {
        Admin.check(producer);
    }
}
