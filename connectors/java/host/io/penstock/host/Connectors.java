package io.penstock.host;

import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigValue;
import org.apache.kafka.connect.connector.Connector;
import org.apache.kafka.connect.source.ConnectorTransactionBoundaries;
import org.apache.kafka.connect.source.ExactlyOnceSupport;
import org.apache.kafka.connect.source.SourceConnector;

/** Connectors answers the calls for which a connector need not be started. */
final class Connectors {
    private Connectors() {}

    static Reply answer(PluginLoader loader, Request request) throws ReflectiveOperationException {
        Connector connector = loader.newInstance(request.text("class"), Connector.class);
        return switch (request.call()) {
            case "describe" -> describe(connector);
            case "validate" -> validate(connector, request.config());
            case "alter" -> alterOffsets((SourceConnector) connector, request);
            default -> throw request.unknownCall();
        };
    }

    private static Reply describe(Connector connector) throws NoSuchMethodException {
        List<Object> keys = new ArrayList<>();
        ConfigDef definition = Objects.requireNonNull(connector.config(), "the connector's config() returns null");
        for (ConfigDef.ConfigKey key : definition.configKeys().values()) {
            keys.add(describe(key));
        }

        boolean hasBoundaries = false;
        if (connector instanceof SourceConnector) {
            Method method = connector.getClass().getMethod("canDefineTransactionBoundaries", Map.class);
            hasBoundaries = method.getDeclaringClass() != SourceConnector.class;
        }
        String version = Objects.toString(connector.version(), "undefined");
        return Reply.of(Map.of("version", version, "keys", keys, "transactionBoundaries", hasBoundaries));
    }

    private static Map<String, Object> describe(ConfigDef.ConfigKey key) {
        Map<String, Object> json = new HashMap<>();
        json.put("name", key.name);
        json.put("type", key.type.name());
        json.put("required", !key.hasDefault());
        if (key.hasDefault() && key.type != ConfigDef.Type.PASSWORD) {
            json.put("default", ConfigDef.convertToString(key.defaultValue, key.type));
        }
        json.put("importance", Objects.requireNonNullElse(key.importance, ConfigDef.Importance.LOW).ordinal());
        json.put("doc", key.documentation);
        json.put("group", key.group);
        json.put("order", key.orderInGroup);
        json.put("width", Objects.requireNonNullElse(key.width, ConfigDef.Width.NONE).ordinal());
        json.put("display", key.displayName);
        json.put("dependents", key.dependents);
        return json;
    }

    private static Reply validate(Connector connector, Map<String, String> config) {
        List<Object> findings = new ArrayList<>();
        boolean hasErrors = false;
        for (ConfigValue value : connector.validate(config).configValues()) {
            if (value != null) { // Debezium has some
                findings.add(finding(value));
                hasErrors |= !value.errorMessages().isEmpty();
            }
        }

        // As in Kafka Connect, these methods are called only for a configuration that asks for what they promise.
        boolean isExactlyOnce = false;
        if (connector instanceof SourceConnector source && !hasErrors) {
            if (is(config, "exactly.once.support", "required")) {
                isExactlyOnce = source.exactlyOnceSupport(config) == ExactlyOnceSupport.SUPPORTED;
            }
            if (is(config, "transaction.boundary", "connector")
                && source.canDefineTransactionBoundaries(config) != ConnectorTransactionBoundaries.SUPPORTED) {
                String error = "the connector can't mark transactions with this configuration: use poll or interval";
                findings.add(Map.of("key", "transaction.boundary", "errors", List.of(error)));
            }
        }
        return Reply.of(Map.of("findings", findings, "exactlyOnce", isExactlyOnce));
    }

    private static Map<String, Object> finding(ConfigValue value) {
        List<String> recommended = new ArrayList<>();
        for (Object choice : Objects.requireNonNullElse(value.recommendedValues(), List.of())) {
            recommended.add(choice instanceof Class<?> type ? type.getName() : String.valueOf(choice));
        }
        List<String> errors = value.errorMessages().stream().map(String::valueOf).toList();
        return Map.of("key", value.name(), "errors", errors, "recommended", recommended, "hidden", !value.visible());
    }

    static boolean is(Map<String, String> config, String key, String value) {
        return config.getOrDefault(key, "").trim().equalsIgnoreCase(value);
    }

    private static Reply alterOffsets(SourceConnector connector, Request request) {
        Map<Map<String, ?>, Map<String, ?>> offsets = new HashMap<>();
        for (Map<String, Object> position : request.objects("positions")) {
            Object offset = position.get("offset");
            offsets.put(Json.asMap(position.get("partition")), offset == null ? null : Json.asMap(offset));
        }
        return Reply.of("isComplete", connector.alterOffsets(request.config(), offsets));
    }
}
