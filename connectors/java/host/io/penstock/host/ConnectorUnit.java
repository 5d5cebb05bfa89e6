package io.penstock.host;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.apache.kafka.common.metrics.PluginMetrics;
import org.apache.kafka.connect.connector.Connector;
import org.apache.kafka.connect.errors.ConnectException;
import org.apache.kafka.connect.sink.SinkConnectorContext;
import org.apache.kafka.connect.source.SourceConnectorContext;
import org.apache.kafka.connect.storage.OffsetStorageReader;

/** ConnectorUnit is a started connector, and its context. */
final class ConnectorUnit extends Unit implements SourceConnectorContext, SinkConnectorContext {
    private Connector connector;

    ConnectorUnit(Setup setup) {
        super(setup, "connector-thread");
    }

    @Override
    Reply answer(Request request) throws ReflectiveOperationException {
        return switch (request.call()) {
            case "start" -> start(request.text("class"));
            case "tasks" -> Reply.of("tasks", taskConfigs(Json.asInt(request.members().get("max"))));
            default -> throw request.unknownCall();
        };
    }

    private Reply start(String className) throws ReflectiveOperationException {
        connector = loader.newInstance(className, Connector.class);
        connector.initialize(this);
        connector.start(config);
        return Reply.EMPTY;
    }

    private List<Map<String, String>> taskConfigs(int maxTasks) {
        List<Map<String, String>> configs = new ArrayList<>();
        for (Map<String, String> given : connector.taskConfigs(maxTasks)) {
            Map<String, String> taskConfig = new HashMap<>(given);
            taskConfig.values().removeIf(Objects::isNull);
            taskConfig.put("task.class", connector.taskClass().getName());
            configs.add(taskConfig);
        }
        return configs;
    }

    @Override
    void stop() throws Exception {
        await(thread.submit(() -> {
            if (connector != null) {
                connector.stop();
            }
        }));
    }

    @Override
    public void requestTaskReconfiguration() {
        sendEvent(Map.of("name", "changed"));
    }

    @Override
    public void raiseError(Exception e) {
        sendEvent(Map.of("name", "error", "failure", Failure.of(e).toJson()));
    }

    @Override
    public PluginMetrics pluginMetrics() {
        return metrics();
    }

    @Override
    public OffsetStorageReader offsetStorageReader() {
        // An empty reader would make the connector believe that it starts for the first time.
        throw new ConnectException("in Penstock only the tasks of a Java connector can read offsets, and not the connector "
            + "itself: leave this connector on Kafka Connect");
    }
}
