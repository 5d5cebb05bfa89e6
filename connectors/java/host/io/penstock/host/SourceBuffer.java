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
import java.util.function.BooleanSupplier;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.source.TransactionContext;

/**
 * SourceBuffer holds what a task has polled until the Go half takes it: rows, and the marks between them. So the task polls
 * while its last rows are on their way.
 *
 * <p>A large poll is handed over in parts, so that the heap never holds all of it a second time as rows.
 */
final class SourceBuffer implements TransactionContext {
    private static final int FULL_BYTES = 256 << 10;
    private static final int FULL_COUNT = 4096;
    private static final int PART_BYTES = 3 << 20;

    private final RowWriter writer = new RowWriter();
    private List<Object> marks = new ArrayList<>();
    private Throwable failure; // it follows the rows
    private boolean isClosed;
    private boolean hasLastPart; // of a poll; the next poll must not join it, or no batch might end where a poll does
    private boolean keepsPollsWhole; // no position stands between the parts of a poll
    private long polled; // the number of all records so far

    // The last offset of each source partition in the records that are being added:
    private final Map<Map<String, ?>, Map<String, ?>> offsets = new LinkedHashMap<>();
    private SourceRecord last; // whose offset is not in offsets yet

    // The ends of transactions that the task has asked for, as commit or abort:
    private final Map<SourceRecord, String> endAfterRecord = Collections.synchronizedMap(new IdentityHashMap<>());
    private final AtomicReference<String> endAfterPoll = new AtomicReference<>();

    /** Keeps the worker from ending a transaction inside a poll. Kafka Connect never does, and connectors may rely on that. */
    synchronized void keepPollsWhole() {
        keepsPollsWhole = true;
    }

    /** Waits until the task may poll again. It returns false if it must stop. */
    synchronized boolean awaitRoom() {
        return awaitUnlessClosed(() -> failure == null && !isFull());
    }

    private boolean awaitUnlessClosed(BooleanSupplier condition) {
        while (!isClosed && !condition.getAsBoolean()) {
            try {
                wait();
            } catch (InterruptedException e) {
                // The connector has interrupted its own thread, which says nothing about the buffer.
            }
        }
        return !isClosed;
    }

    private boolean isFull() {
        return hasLastPart || writer.size() >= FULL_BYTES || writer.count() + marks.size() >= FULL_COUNT;
    }

    private boolean isEmpty() {
        return writer.count() == 0 && marks.isEmpty();
    }

    /**
     * Adds the result of a poll, and waits until all but its last part were taken. Each record that has become a row is also
     * added to added, unless that is null.
     */
    synchronized void add(List<SourceRecord> records, Queue<SourceRecord> added) {
        polled += records.size();
        boolean hasEnds = !endAfterRecord.isEmpty();
        int done = 0;
        try {
            for (SourceRecord record : records) {
                if (writer.size() >= PART_BYTES && !handOverPart(records.subList(done, records.size()))) {
                    return;
                }

                writer.add(record);
                noteOffset(record);
                done++;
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

    /** Waits until the rows so far were taken. rest is what follows them in the poll. It returns false if the task must stop. */
    private boolean handOverPart(List<SourceRecord> rest) {
        if (!keepsPollsWhole) {
            addPositionsBefore(rest);
        }
        notifyAll();

        if (!awaitUnlessClosed(this::isEmpty)) {
            offsets.clear(); // the rest is never written, and may have the same offsets
            last = null;
            return false;
        }
        hasLastPart = true;
        return true;
    }

    /**
     * Adds the positions at which the task can resume without missing any of the records that follow. Records may share their
     * offset, such as a delete and its tombstone. That offset is kept until the last of them.
     */
    private void addPositionsBefore(List<SourceRecord> rest) {
        keepLastOffset();

        Map<Map<String, ?>, Map<String, ?>> shared = new LinkedHashMap<>();
        for (SourceRecord record : rest) {
            Map<String, ?> partition = record.sourcePartition();
            if (offsets.containsKey(partition) && Objects.equals(offsets.get(partition), record.sourceOffset())) {
                shared.put(partition, offsets.remove(partition));
            }
        }

        addPositions();
        offsets.putAll(shared);
    }

    private void noteOffset(SourceRecord record) {
        if (last != null && !Objects.equals(last.sourcePartition(), record.sourcePartition())) {
            keepLastOffset();
        }
        last = record;
    }

    private void keepLastOffset() {
        if (last != null) {
            offsets.put(last.sourcePartition(), last.sourceOffset());
            last = null;
        }
    }

    private void addPositions() {
        keepLastOffset();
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
        while (isEmpty() && failure == null && !isClosed) {
            wait();
        }
        notifyAll();

        if (isEmpty() && failure != null) {
            Throwable thrown = failure;
            failure = null;
            if (thrown instanceof Error error) {
                throw error;
            }
            throw (Exception) thrown;
        }

        Reply reply = writer.take(marks);
        marks = new ArrayList<>();
        hasLastPart = false;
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
