import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.common.message.MessageAccessor;

/** Relay copies the messages of the topic inbound to the topic outbound, with their tags in their bodies. */
public class Relay extends Clients {
    public static void main(String[] args) throws Exception {
        var producer = producer("relay");
        var consumer = consumer("relay");
        consumer.setPersistConsumerOffsetInterval(500);
        consumer.subscribe("inbound", "*");
        consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
            var copy = message("outbound", body(messages.get(0)) + ":" + messages.get(0).getTags());
            copy.setTags("relayed");
            MessageAccessor.putProperty(copy, "__SHARDINGKEY", "out/1"); // the record's key, and so the topic for MQTT
            try {
                producer.send(copy);
            } catch (Exception e) {
                e.printStackTrace();
                Runtime.getRuntime().halt(1);
            }
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        consumer.start();
    }
}
