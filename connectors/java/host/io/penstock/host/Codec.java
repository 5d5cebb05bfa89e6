package io.penstock.host;

import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.connect.data.Date;
import org.apache.kafka.connect.data.Decimal;
import org.apache.kafka.connect.data.Field;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.data.Struct;
import org.apache.kafka.connect.data.Time;
import org.apache.kafka.connect.data.Timestamp;
import org.apache.kafka.connect.errors.DataException;

/** Codec writes and reads the values of one schema, as docs/internals/formats/plugin-protocol.md describes them. */
final class Codec {
    private enum Kind {
        INT8, INT16, INT32, INT64, FLOAT32, FLOAT64, BOOLEAN, STRING, BYTES, ARRAY, MAP, STRUCT,
        DECIMAL, DATE, TIME, TIMESTAMP
    }

    private static final int MAX_DEPTH = 100;

    final Schema schema;
    private final Kind kind;
    private final boolean isOptional;
    private final Object defaultValue;
    private final Field[] fields;
    private final Codec[] parts; // of the fields, of the elements, or of the keys and the values

    Codec(Schema schema) {
        this(schema, 0);
    }

    private Codec(Schema schema, int depth) {
        if (depth > MAX_DEPTH) {
            throw new DataException("the schema " + schema.name() + " contains itself, or is nested too deeply");
        }
        this.schema = schema;
        kind = kindOf(schema);
        isOptional = schema.isOptional();
        defaultValue = schema.defaultValue();
        fields = kind == Kind.STRUCT ? schema.fields().toArray(new Field[0]) : null;

        List<Schema> inner = switch (kind) {
            case STRUCT -> schema.fields().stream().map(Field::schema).toList();
            case ARRAY -> List.of(schema.valueSchema());
            case MAP -> List.of(schema.keySchema(), schema.valueSchema());
            default -> List.of();
        };
        parts = new Codec[inner.size()];
        for (int i = 0; i < parts.length; i++) {
            parts[i] = new Codec(inner.get(i), depth + 1);
        }
    }

    private static Kind kindOf(Schema schema) {
        Kind plain = Kind.valueOf(schema.type().name());
        return switch (String.valueOf(schema.name())) {
            case Decimal.LOGICAL_NAME -> plain == Kind.BYTES ? Kind.DECIMAL : plain;
            case Date.LOGICAL_NAME -> plain == Kind.INT32 ? Kind.DATE : plain;
            case Time.LOGICAL_NAME -> plain == Kind.INT32 ? Kind.TIME : plain;
            case Timestamp.LOGICAL_NAME -> plain == Kind.INT64 ? Kind.TIMESTAMP : plain;
            default -> plain;
        };
    }

    private boolean hasLength() {
        return kind == Kind.STRING || kind == Kind.BYTES || kind == Kind.DECIMAL;
    }

    /** Writes a whole value, which is not null. */
    void writeWhole(Output out, Object value) {
        try {
            if (hasLength()) {
                byte[] bytes = bytesOf(value);
                out.write(bytes, bytes.length);
            } else {
                writePresent(out, value);
            }
        } catch (ClassCastException e) {
            throw wrongClass(value);
        }
    }

    private void writePart(Output out, Object value) {
        if (isOptional) {
            out.writeSigned(value == null ? 0 : 1);
            if (value == null) {
                return;
            }
        } else if (value == null && defaultValue == null) {
            throw new DataException("it is null, but its schema is not optional and has no default");
        }

        try {
            writePresent(out, value == null ? defaultValue : value);
        } catch (ClassCastException e) {
            throw wrongClass(value);
        }
    }

    private DataException wrongClass(Object value) {
        return new DataException("a value of " + value.getClass() + " does not fit its schema of type " + kind);
    }

    private void writePresent(Output out, Object value) {
        switch (kind) {
            case INT8 -> out.writeSigned((Byte) value);
            case INT16 -> out.writeSigned((Short) value);
            case INT32 -> out.writeSigned((Integer) value);
            case INT64 -> out.writeSigned((Long) value);
            case FLOAT32 -> out.writeLittleEndian(Float.floatToRawIntBits((Float) value), 4);
            case FLOAT64 -> out.writeLittleEndian(Double.doubleToRawLongBits((Double) value), 8);
            case BOOLEAN -> out.writeLittleEndian((Boolean) value ? 1 : 0, 1);
            case DATE -> out.writeSigned(Date.fromLogical(schema, (java.util.Date) value));
            case TIME -> out.writeSigned(Time.fromLogical(schema, (java.util.Date) value));
            case TIMESTAMP -> out.writeSigned(((java.util.Date) value).getTime());
            case ARRAY -> writeArray(out, (Collection<?>) value);
            case MAP -> writeMap(out, (Map<?, ?>) value);
            case STRUCT -> writeStruct(out, (Struct) value);
            case STRING, BYTES, DECIMAL -> {
                byte[] bytes = bytesOf(value);
                out.writeSigned(bytes.length);
                out.write(bytes, bytes.length);
            }
        }
    }

    private byte[] bytesOf(Object value) {
        return switch (kind) {
            case STRING -> ((CharSequence) value).toString().getBytes(StandardCharsets.UTF_8);
            case DECIMAL -> Decimal.fromLogical(schema, (BigDecimal) value);
            default -> value instanceof ByteBuffer buffer ? Utils.toArray(buffer) : (byte[]) value;
        };
    }

    private void writeArray(Output out, Collection<?> elements) {
        if (!elements.isEmpty()) {
            out.writeSigned(elements.size());
        }
        for (Object element : elements) {
            parts[0].writePart(out, element);
        }
        out.writeSigned(0);
    }

    private void writeMap(Output out, Map<?, ?> map) {
        if (!map.isEmpty()) {
            out.writeSigned(map.size());
        }
        for (Map.Entry<?, ?> entry : map.entrySet()) {
            parts[0].writePart(out, entry.getKey());
            parts[1].writePart(out, entry.getValue());
        }
        out.writeSigned(0);
    }

    private void writeStruct(Output out, Struct struct) {
        boolean isOfSchema = struct.schema() == schema; // otherwise its fields may have another order
        if (!isOfSchema && struct.schema().fields().size() != fields.length) {
            throw new DataException("the struct has other fields than its schema " + schema.name());
        }

        for (int i = 0; i < fields.length; i++) {
            try {
                // Only the slower way, by name, tells null from the default.
                boolean canUseIndex = isOfSchema && parts[i].defaultValue == null;
                parts[i].writePart(out, canUseIndex ? struct.get(fields[i]) : struct.getWithoutDefault(fields[i].name()));
            } catch (DataException e) {
                throw new DataException("field " + fields[i].name() + ": " + e.getMessage());
            }
        }
    }

    /** Reads a whole value, which is all of the input. */
    Object readWhole(Input in) {
        return hasLength() ? readWithLength(in, in.remaining()) : readPresent(in);
    }

    private Object readPart(Input in) {
        return isOptional && in.readSigned() == 0 ? null : readPresent(in);
    }

    private Object readPresent(Input in) {
        return switch (kind) {
            case INT8 -> Byte.valueOf((byte) in.readSigned());
            case INT16 -> Short.valueOf((short) in.readSigned());
            case INT32 -> Integer.valueOf((int) in.readSigned());
            case INT64 -> Long.valueOf(in.readSigned());
            case FLOAT32 -> Float.intBitsToFloat((int) in.readLittleEndian(4));
            case FLOAT64 -> Double.longBitsToDouble(in.readLittleEndian(8));
            case BOOLEAN -> in.readLittleEndian(1) != 0;
            case DATE -> Date.toLogical(schema, (int) in.readSigned());
            case TIME -> Time.toLogical(schema, (int) in.readSigned());
            case TIMESTAMP -> new java.util.Date(in.readSigned());
            case STRING, BYTES, DECIMAL -> readWithLength(in, in.readSigned());
            case ARRAY -> readArray(in);
            case MAP -> readMap(in);
            case STRUCT -> readStruct(in);
        };
    }

    private Object readWithLength(Input in, long length) {
        return switch (kind) {
            case STRING -> in.readString(length);
            case DECIMAL -> Decimal.toLogical(schema, in.readBytes(length));
            default -> in.readBytes(length);
        };
    }

    private List<Object> readArray(Input in) {
        List<Object> elements = new ArrayList<>();
        for (long count = readBlockCount(in); count > 0; count = readBlockCount(in)) {
            while (count-- > 0) {
                elements.add(parts[0].readPart(in));
            }
        }
        return elements;
    }

    private Map<Object, Object> readMap(Input in) {
        Map<Object, Object> map = new HashMap<>();
        for (long count = readBlockCount(in); count > 0; count = readBlockCount(in)) {
            while (count-- > 0) {
                map.put(parts[0].readPart(in), parts[1].readPart(in));
            }
        }
        return map;
    }

    private static long readBlockCount(Input in) {
        long count = in.readSigned();
        if (count < 0) {
            in.readSigned(); // the size of the block
        }
        return Math.abs(count);
    }

    private Struct readStruct(Input in) {
        Struct struct = new Struct(schema);
        for (int i = 0; i < fields.length; i++) {
            struct.put(fields[i], parts[i].readPart(in));
        }
        return struct;
    }
}
