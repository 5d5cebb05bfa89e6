import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.util.regex.Pattern;
import org.apache.commons.cli.Options;
import org.apache.commons.cli.PosixParser;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.common.message.MessageQueue;
import org.apache.rocketmq.srvutil.ServerUtil;
import org.apache.rocketmq.tools.command.SubCommand;
import org.apache.rocketmq.tools.command.cluster.ClusterListSubCommand;
import org.apache.rocketmq.tools.command.consumer.ConsumerProgressSubCommand;
import org.apache.rocketmq.tools.command.consumer.UpdateSubGroupSubCommand;
import org.apache.rocketmq.tools.command.message.QueryMsgByKeySubCommand;
import org.apache.rocketmq.tools.command.message.QueryMsgByUniqueKeySubCommand;
import org.apache.rocketmq.tools.command.offset.ResetOffsetByTimeCommand;
import org.apache.rocketmq.tools.command.topic.DeleteTopicSubCommand;
import org.apache.rocketmq.tools.command.topic.TopicListSubCommand;
import org.apache.rocketmq.tools.command.topic.TopicRouteSubCommand;
import org.apache.rocketmq.tools.command.topic.TopicStatusSubCommand;
import org.apache.rocketmq.tools.command.topic.UpdateTopicSubCommand;

/** Admin runs the commands of mqadmin as its main class does, but without a JVM for each. */
class Admin extends Clients {
    static void check(DefaultMQProducer producer) throws Exception {
        prints(new ClusterListSubCommand(), "", "DefaultCluster +\\S+ +0 +127.0.0.1:\\d+");
        prints(new UpdateTopicSubCommand(), "-c DefaultCluster -t managed -r 2 -w 2", "create topic to .* success");
        prints(new UpdateTopicSubCommand(), "-c DefaultCluster -t managed -r 3 -w 3", "create topic to .* success");
        prints(new TopicListSubCommand(), "", "(?m)^managed$");
        prints(new TopicRouteSubCommand(), "-t managed", "\"writeQueueNums\":\\s*3");
        prints(new UpdateSubGroupSubCommand(), "-c DefaultCluster -g managers",
            "create subscription group to .* success");

        var m = message("managed", "hello");
        m.setKeys("key-1");
        SendResult sent = producer.send(m, BY_NUMBER, 1);
        prints(new TopicStatusSubCommand(), "-t managed", "(?m)^\\S+ +1 +0 +1 +\\d{4}-");
        prints(new QueryMsgByKeySubCommand(), "-t managed -k key-1", sent.getMsgId() + " +1 +0");

        var consumer = consumer("managers");
        consumer.setPersistConsumerOffsetInterval(500);
        consumer.subscribe("managed", "*");
        var received = collect(consumer);
        prints(new ConsumerProgressSubCommand(), "-g managers", "(?m)^managed +\\S+ +1 +1 +1 +0 ");
        prints(new QueryMsgByUniqueKeySubCommand(), "-t managed -i " + sent.getMsgId(),
            "(?s)Keys: +\\[key-1].*managers, trackType=CONSUMED");

        prints(new ResetOffsetByTimeCommand(), "-g managers -t managed -s 1000", "(?m)^\\S+ +1 +0 *$");
        await(received::size, 2);
        consumer.shutdown();
        prints(new ResetOffsetByTimeCommand(), "-g managers -t managed -s 1000", "(?m)^\\S+ +1 +0 *$");
        prints(new ConsumerProgressSubCommand(), "-g managers", "(?m)^managed +\\S+ +1 +1 +0 +1 ");

        prints(new UpdateTopicSubCommand(), "-c DefaultCluster -t sorted -o true", "set cluster orderConf");
        prints(new UpdateTopicSubCommand(), "-c DefaultCluster -t managed -r 3 -w 2", "create topic to .* success");
        var closed = new MessageQueue("managed", sent.getMessageQueue().getBrokerName(), 2);
        Scenarios.fact("queue that gets a send to queue 2 after `updateTopic -r 3 -w 2`",
            () -> producer.send(message("managed", "late"), closed).getMessageQueue().getQueueId());

        noteFacts();
        prints(new DeleteTopicSubCommand(), "-c DefaultCluster -t managed", "from NameServer success");
        await(() -> run(new TopicListSubCommand(), "").contains("managed\n"), false);
    }

    static void noteFacts() {
        Scenarios.fact("`updateTopic` with more write queues than read queues",
            () -> outcome(new UpdateTopicSubCommand(), "-c DefaultCluster -t uneven -r 2 -w 4"));
        Scenarios.fact("`updateSubGroup -s false`, which disables a group",
            () -> outcome(new UpdateSubGroupSubCommand(), "-c DefaultCluster -g disabled -s false"));
        Scenarios.fact("`topicRoute` of the retry topic of an unknown group",
            () -> run(new TopicRouteSubCommand(), "-t %RETRY%nobody").contains("queueDatas") ? "a route" : "an error");
    }

    static String outcome(SubCommand command, String arguments) throws Exception {
        return run(command, arguments).contains("success") ? "success" : "an error";
    }

    /** Repeats a command until its output has a match of a regular expression. */
    static void prints(SubCommand command, String arguments, String pattern) throws Exception {
        await(() -> {
            String output = run(command.getClass().getConstructor().newInstance(), arguments);
            return Pattern.compile(pattern).matcher(output).find() ? pattern : command.commandName() + ":\n" + output;
        }, pattern);
    }

    static String run(SubCommand command, String arguments) throws Exception {
        Options options = command.buildCommandlineOptions(ServerUtil.buildCommandlineOptions(new Options()));
        var line = new PosixParser().parse(options, (arguments + " -n " + NAME_SERVER).trim().split(" "));

        var output = new ByteArrayOutputStream();
        System.setOut(new PrintStream(output, true));
        command.execute(line, options, CREDENTIALS);
        return output.toString();
    }
}
