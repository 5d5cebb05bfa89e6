package io.penstock.host;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.apache.kafka.connect.data.Field;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.data.SchemaBuilder;

/** Schemas converts between schemas and their form in JSON. */
final class Schemas {
    private Schemas() {}

    /** Returns the form of a schema in JSON. Equal schemas have equal forms. */
    static Map<String, Object> toJson(Schema schema) {
        Map<String, Object> json = new HashMap<>();
        json.put("type", schema.type().name().toLowerCase(Locale.ROOT));
        json.put("optional", schema.isOptional());
        json.put("name", schema.name());
        json.put("version", schema.version());
        json.put("doc", schema.doc());

        if (schema.parameters() != null) {
            List<Object> parameters = new ArrayList<>();
            schema.parameters().forEach((key, value) -> parameters.add(Map.of("key", key, "value", String.valueOf(value))));
            json.put("parameters", parameters);
        }
        if (schema.defaultValue() != null) {
            Output encoded = new Output(16);
            new Codec(schema).writeWhole(encoded, schema.defaultValue());
            json.put("default", Base64.getEncoder().encodeToString(Arrays.copyOf(encoded.array(), encoded.size())));
        }

        switch (schema.type()) {
            case ARRAY -> json.put("values", toJson(schema.valueSchema()));
            case MAP -> {
                json.put("keys", toJson(schema.keySchema()));
                json.put("values", toJson(schema.valueSchema()));
            }
            case STRUCT -> {
                List<Object> fields = new ArrayList<>();
                for (Field field : schema.fields()) {
                    fields.add(Map.of("name", field.name(), "schema", toJson(field.schema())));
                }
                json.put("fields", fields);
            }
            default -> {}
        }
        return json;
    }

    static Schema fromJson(Object form) {
        Map<String, Object> json = Json.asMap(form);
        Schema.Type type = Schema.Type.valueOf(((String) json.get("type")).toUpperCase(Locale.ROOT));
        SchemaBuilder builder = switch (type) {
            case ARRAY -> SchemaBuilder.array(fromJson(json.get("values")));
            case MAP -> SchemaBuilder.map(fromJson(json.get("keys")), fromJson(json.get("values")));
            default -> new SchemaBuilder(type);
        };

        builder.name((String) json.get("name")).doc((String) json.get("doc"));
        if (json.get("version") != null) {
            builder.version(Json.asInt(json.get("version")));
        }
        if (Boolean.TRUE.equals(json.get("optional"))) {
            builder.optional();
        }
        for (Map<String, Object> parameter : Json.asMaps(json.get("parameters"))) {
            builder.parameter((String) parameter.get("key"), (String) parameter.get("value"));
        }
        for (Map<String, Object> field : Json.asMaps(json.get("fields"))) {
            builder.field((String) field.get("name"), fromJson(field.get("schema")));
        }

        if (json.get("default") instanceof String encoded) {
            builder.defaultValue(new Codec(builder).readWhole(new Input(Base64.getDecoder().decode(encoded))));
        }
        return builder.build();
    }
}
