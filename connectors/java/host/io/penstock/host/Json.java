package io.penstock.host;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.StreamReadConstraints;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Date;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.connect.data.Field;
import org.apache.kafka.connect.data.Struct;
import org.apache.kafka.connect.errors.DataException;

/**
 * Json converts between JSON and the Java values that Kafka Connect's JsonConverter uses without a schema. It uses only the
 * core of Jackson, since an ObjectMapper would double the time of a start.
 */
final class Json {
    private static final JsonFactory FACTORY = JsonFactory.builder()
        .streamReadConstraints(StreamReadConstraints.builder().maxStringLength(Integer.MAX_VALUE).build())
        .build();

    private Json() {}

    static Object parse(byte[] text, int start, int length) {
        try (JsonParser parser = FACTORY.createParser(text, start, length)) {
            parser.nextToken();
            return read(parser);
        } catch (IOException e) {
            throw new DataException("reading JSON", e);
        }
    }

    private static Object read(JsonParser parser) throws IOException {
        switch (parser.currentToken()) {
            case START_OBJECT:
                Map<String, Object> members = new HashMap<>();
                for (String name = parser.nextFieldName(); name != null; name = parser.nextFieldName()) {
                    parser.nextToken();
                    members.put(name, read(parser));
                }
                return members;
            case START_ARRAY:
                List<Object> elements = new ArrayList<>();
                while (parser.nextToken() != JsonToken.END_ARRAY) {
                    elements.add(read(parser));
                }
                return elements;
            case VALUE_NUMBER_INT:
                boolean isHuge = parser.getNumberType() == JsonParser.NumberType.BIG_INTEGER;
                return isHuge ? parser.getDecimalValue() : (Object) parser.getLongValue();
            case VALUE_NUMBER_FLOAT:
                return parser.getDoubleValue();
            case VALUE_TRUE, VALUE_FALSE:
                return parser.getBooleanValue();
            case VALUE_STRING:
                return parser.getText();
            default:
                return null;
        }
    }

    static byte[] toBytes(Object value) {
        ByteArrayOutputStream text = new ByteArrayOutputStream(128);
        try (JsonGenerator generator = FACTORY.createGenerator(text)) {
            write(generator, value);
        } catch (IOException e) {
            throw new DataException("writing a value without a schema as JSON", e);
        }
        return text.toByteArray();
    }

    private static void write(JsonGenerator out, Object value) throws IOException {
        if (value instanceof Map<?, ?> map) {
            writeMap(out, map);
        } else if (value instanceof Collection<?> elements) {
            out.writeStartArray();
            for (Object element : elements) {
                write(out, element);
            }
            out.writeEndArray();
        } else if (value instanceof Struct struct) {
            out.writeStartObject();
            for (Field field : struct.schema().fields()) {
                out.writeFieldName(field.name());
                write(out, struct.get(field));
            }
            out.writeEndObject();
        } else if (value instanceof ByteBuffer bytes) {
            out.writeBinary(Utils.toArray(bytes));
        } else if (value instanceof Date date) {
            out.writeNumber(date.getTime());
        } else if (isPlain(value)) {
            out.writeObject(value);
        } else {
            throw new DataException("a value of " + value.getClass() + " has no type in Kafka Connect");
        }
    }

    private static boolean isPlain(Object value) {
        return value == null || value instanceof String || value instanceof Boolean || value instanceof byte[]
            || value instanceof Long || value instanceof Integer || value instanceof Short || value instanceof Byte
            || value instanceof Double || value instanceof Float || value instanceof BigDecimal
            || value instanceof BigInteger;
    }

    /** Writes an object, or an array of pairs if a key is no string. */
    private static void writeMap(JsonGenerator out, Map<?, ?> map) throws IOException {
        boolean isObject = true;
        for (Object key : map.keySet()) {
            isObject &= key instanceof String;
        }

        if (!isObject) {
            write(out, map.entrySet().stream().map(e -> Arrays.asList(e.getKey(), e.getValue())).toList());
            return;
        }
        out.writeStartObject();
        for (Map.Entry<?, ?> entry : map.entrySet()) {
            out.writeFieldName((String) entry.getKey());
            write(out, entry.getValue());
        }
        out.writeEndObject();
    }

    /** Returns a value as it would be after it was stored as JSON and read again. */
    static Object normalized(Object value) {
        byte[] text = toBytes(value);
        return parse(text, 0, text.length);
    }

    /** Returns a parsed object. Null is an empty one. */
    @SuppressWarnings("unchecked")
    static Map<String, Object> asMap(Object value) {
        return value == null ? Map.of() : (Map<String, Object>) value;
    }

    /** Returns a parsed array of objects. Null is an empty one. */
    @SuppressWarnings("unchecked")
    static List<Map<String, Object>> asMaps(Object value) {
        return value == null ? List.of() : (List<Map<String, Object>>) value;
    }

    static int asInt(Object value) {
        return ((Long) value).intValue();
    }
}
