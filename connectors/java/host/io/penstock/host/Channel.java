package io.penstock.host;

import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.util.Map;

/**
 * Channel exchanges messages with the Go half, over a socket that is this process's standard input. Any thread may send.
 *
 * <p>It uses file streams, because a SocketChannel is closed when a connector interrupts a thread that uses it.
 */
final class Channel {
    private final DataInputStream in = new DataInputStream(new BufferedInputStream(new FileInputStream(FileDescriptor.in)));
    private final DataOutputStream out =
        new DataOutputStream(new BufferedOutputStream(new FileOutputStream(FileDescriptor.in)));

    /** Returns the next request, or null if the Go half has gone. */
    Request receive() throws IOException {
        try {
            byte[] json = new byte[in.readInt()];
            byte[] rows = new byte[in.readInt()];
            in.readFully(json);
            in.readFully(rows);
            return new Request(Json.asMap(Json.parse(json, 0, json.length)), rows);
        } catch (EOFException e) {
            return null;
        }
    }

    void reply(Request request, Reply reply) {
        send(Map.of("id", request.id(), "result", reply.result()), reply.rows());
    }

    void fail(Request request, Failure failure) {
        send(Map.of("id", request.id(), "failure", failure.toJson()), Reply.NO_ROWS);
    }

    void sendEvent(int unit, Map<String, ?> event) {
        send(Map.of("unit", unit, "event", event), Reply.NO_ROWS);
    }

    private void send(Map<String, ?> message, Output rows) {
        byte[] json = Json.toBytes(message);
        synchronized (out) {
            try {
                out.writeInt(json.length);
                out.writeInt(rows.size());
                out.write(json);
                out.write(rows.array(), 0, rows.size());
                out.flush();
            } catch (IOException e) {
                Runtime.getRuntime().halt(0); // the Go half has gone
            }
        }
    }
}
