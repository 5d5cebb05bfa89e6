package io.penstock.host;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.source.TransactionContext;

/**
 * SourceBuffer holds what a task has polled until the Go half takes it: rows, and the marks between them. So the task polls
 * while its last rows are on their way.
 */
final class SourceBuffer implements TransactionContext {
    private static final int FULL_BYTES = 256 << 10;
    private static final int FULL_COUNT = 4096;

    private final RowWriter writer = new RowWriter();
    private List<Object> marks = new ArrayList<>();
    private Throwable failure; // it follows the rows
    private boolean isClosed;
    private long polled; // the number of all records so far

    // The last offset of each source partition in the records that are being added:
    private final Map<Map<String, ?>, Map<String, ?>> offsets = new LinkedHashMap<>();
    private SourceRecord last; // whose offset is not in offsets yet

    // The ends of transactions that the task has asked for, as commit or abort:
    private final Map<SourceRecord, String> endAfterRecord = Collections.synchronizedMap(new IdentityHashMap<>());
    private final AtomicReference<String> endAfterPoll = new AtomicReference<>();

    /** Waits until the task may poll again. It returns false if it must stop. */
    synchronized boolean awaitRoom() {
        while (!isClosed && (failure != null || isFull())) {
            try {
                wait();
            } catch (InterruptedException e) {
                // The connector has interrupted its own thread, which says nothing about the buffer.
            }
        }
        return !isClosed;
    }

    private boolean isFull() {
        return writer.size() >= FULL_BYTES || writer.count() + marks.size() >= FULL_COUNT;
    }

    /** Adds the result of a poll. Each record that has become a row is also added to added, unless that is null. */
    synchronized void add(List<SourceRecord> records, Queue<SourceRecord> added) {
        polled += records.size();
        boolean hasEnds = !endAfterRecord.isEmpty();
        try {
            for (SourceRecord record : records) {
                writer.add(record);
                noteOffset(record);
                if (added != null) {
                    added.add(record);
                }
                if (hasEnds) {
                    endTransaction(endAfterRecord.remove(record));
                }
            }
            endTransaction(endAfterPoll.getAndSet(null));
        } finally {
            addPositions();
            notifyAll();
        }
    }

    private void noteOffset(SourceRecord record) {
        if (last != null && !Objects.equals(last.sourcePartition(), record.sourcePartition())) {
            offsets.put(last.sourcePartition(), last.sourceOffset());
        }
        last = record;
    }

    private void addPositions() {
        if (last == null) {
            return;
        }
        offsets.put(last.sourcePartition(), last.sourceOffset());
        last = null;

        offsets.forEach((partition, offset) -> {
            // These are copied, since some connectors go on changing their maps.
            Map<String, Object> mark = new HashMap<>();
            mark.put("rows", writer.count());
            mark.put("partition", partition == null ? null : new HashMap<>(partition));
            mark.put("offset", offset == null ? null : new HashMap<>(offset));
            marks.add(mark);
        });
        offsets.clear();
    }

    private void endTransaction(String end) {
        if (end != null) {
            addPositions();
            marks.add(Map.of("rows", writer.count(), "transaction", end));
        }
    }

    synchronized void fail(Throwable e) {
        failure = e;
        notifyAll();
    }

    /** Waits for rows or marks, and returns them. When all rows were taken, it throws the failure that follows them. */
    synchronized Reply take() throws Exception {
        while (marks.isEmpty() && failure == null && !isClosed) {
            wait();
        }
        notifyAll();

        if (marks.isEmpty() && failure != null) {
            Throwable thrown = failure;
            failure = null;
            if (thrown instanceof Error error) {
                throw error;
            }
            throw (Exception) thrown;
        }

        Reply reply = writer.take(marks);
        marks = new ArrayList<>();
        return reply;
    }

    /** Allows no further poll, and returns how many records were polled. */
    synchronized long close() {
        isClosed = true;
        notifyAll();
        return polled;
    }

    @Override
    public void commitTransaction() {
        endAfterPoll.set("commit");
    }

    @Override
    public void commitTransaction(SourceRecord record) {
        endAfterRecord.put(record, "commit");
    }

    @Override
    public void abortTransaction() {
        endAfterPoll.set("abort");
    }

    @Override
    public void abortTransaction(SourceRecord record) {
        endAfterRecord.put(record, "abort");
    }
}
