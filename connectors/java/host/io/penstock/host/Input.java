package io.penstock.host;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import org.apache.kafka.connect.errors.DataException;

/** Input reads a part of an array in the encoding of rows. */
final class Input {
    private final byte[] bytes;
    private final int end;
    private int position;

    Input(byte[] bytes) {
        this(bytes, 0, bytes.length);
    }

    private Input(byte[] bytes, int start, int end) {
        this.bytes = bytes;
        this.position = start;
        this.end = end;
    }

    int remaining() {
        return end - position;
    }

    /** Skips bytes, and returns the position of the first one. */
    private int advance(long length) {
        if (length < 0 || length > remaining()) {
            throw new DataException("a value needs " + length + " bytes where " + remaining() + " are left");
        }
        position += (int) length;
        return position - (int) length;
    }

    long readUnsigned() {
        long value = 0;
        for (int shift = 0; ; shift += 7) {
            byte next = bytes[advance(1)];
            value |= (long) (next & 0x7f) << shift;
            if (next >= 0) {
                return value;
            }
        }
    }

    long readSigned() {
        long value = readUnsigned();
        return value >>> 1 ^ -(value & 1);
    }

    long readLittleEndian(int length) {
        int start = advance(length);
        long value = 0;
        for (int i = 0; i < length; i++) {
            value |= (bytes[start + i] & 0xffL) << 8 * i;
        }
        return value;
    }

    Input readPart(long length) {
        int start = advance(length);
        return new Input(bytes, start, position);
    }

    /** Returns the content of a blob, or null. */
    Input readBlob() {
        long length = readUnsigned();
        return length == 0 ? null : readPart(length - 1);
    }

    byte[] readBytes(long length) {
        int start = advance(length);
        return Arrays.copyOfRange(bytes, start, position);
    }

    String readString(long length) {
        return new String(bytes, advance(length), (int) length, StandardCharsets.UTF_8);
    }

    Object readJson() {
        int length = remaining();
        return Json.parse(bytes, advance(length), length);
    }
}
