package io.penstock.host;

import java.util.Arrays;

/** Output collects bytes in the encoding of rows. */
final class Output {
    /** Room that is left after a large value, so that the few bytes which follow it don't double the array. */
    private static final int SLACK = 1024;

    private byte[] bytes;
    private int size;

    Output(int capacity) {
        bytes = new byte[capacity];
    }

    byte[] array() {
        return bytes;
    }

    int size() {
        return size;
    }

    void clear() {
        size = 0;
    }

    private void makeRoom(int length) {
        if (bytes.length - size < length) {
            bytes = Arrays.copyOf(bytes, Math.max(2 * bytes.length, Math.addExact(size + SLACK, length)));
        }
    }

    void writeUnsigned(long value) {
        makeRoom(10);
        while ((value & ~0x7fL) != 0) {
            bytes[size++] = (byte) (value | 0x80);
            value >>>= 7;
        }
        bytes[size++] = (byte) value;
    }

    void writeSigned(long value) {
        writeUnsigned(value << 1 ^ value >> 63);
    }

    void writeLittleEndian(long value, int length) {
        makeRoom(length);
        for (int i = 0; i < length; i++) {
            bytes[size++] = (byte) (value >>> 8 * i);
        }
    }

    void write(byte[] source, int length) {
        makeRoom(length);
        System.arraycopy(source, 0, bytes, size, length);
        size += length;
    }

    /** Writes bytes that are not null, with their length plus one before them. */
    void writeBlob(byte[] source, int length) {
        writeUnsigned(length + 1L);
        write(source, length);
    }
}
