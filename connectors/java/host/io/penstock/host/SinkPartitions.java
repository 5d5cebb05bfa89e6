package io.penstock.host;

import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.connect.errors.IllegalWorkerStateException;

/**
 * SinkPartitions decides which records a sink task gets. Any thread may use it.
 *
 * <p>The worker can't pause a single partition. So the records of a paused one are dropped, and asked for again when it is
 * resumed. Records are also dropped from a seek until the worker confirms it.
 */
final class SinkPartitions {
    private static final long NONE = -1;

    private static final class State {
        long next = NONE; // the offset behind the last record that the task has got
        long sought = NONE; // the worker has yet to confirm this offset
        long firstDropped = NONE; // while it is paused
        boolean isPaused;
        boolean isOpening = true; // the worker has not been told yet where to begin
    }

    private final Map<TopicPartition, State> states = new HashMap<>();
    private final BiConsumer<TopicPartition, Long> askWorker; // for the records from an offset

    SinkPartitions(BiConsumer<TopicPartition, Long> askWorker) {
        this.askWorker = askWorker;
    }

    /** Notes from where the worker is going to read, and returns the partitions that are new. */
    synchronized List<TopicPartition> assign(Map<TopicPartition, Long> offsets) {
        List<TopicPartition> added = new ArrayList<>();
        offsets.forEach((partition, offset) -> {
            if (!states.containsKey(partition)) {
                states.put(partition, new State());
                added.add(partition);
            }

            State state = states.get(partition);
            if (state.sought == NONE || state.sought == offset) { // otherwise this confirms an earlier seek
                state.next = offset;
                state.sought = NONE;
            }
        });
        return added;
    }

    /** Returns where the task wants to begin in partitions that it has opened. */
    synchronized Map<TopicPartition, Long> finishOpening() {
        Map<TopicPartition, Long> starts = new HashMap<>();
        states.forEach((partition, state) -> {
            if (state.isOpening) {
                starts.put(partition, state.next);
                state.isOpening = false;
            }
        });
        return starts;
    }

    synchronized void remove(Collection<TopicPartition> partitions) {
        partitions.forEach(states::remove);
    }

    synchronized Set<TopicPartition> assignment() {
        return new HashSet<>(states.keySet());
    }

    /** Reports whether the task gets a record. If so, the record counts as delivered. */
    synchronized boolean admit(TopicPartition partition, long offset) {
        State state = states.get(partition);
        if (state == null || state.sought != NONE) {
            return false;
        }

        if (!state.isPaused) {
            state.next = offset + 1;
        } else if (state.firstDropped == NONE) {
            state.firstDropped = offset;
        }
        return !state.isPaused;
    }

    /** Returns the argument of preCommit. */
    synchronized Map<TopicPartition, OffsetAndMetadata> currentOffsets() {
        Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
        states.forEach((partition, state) -> offsets.put(partition, new OffsetAndMetadata(Math.max(state.next, 0))));
        return offsets;
    }

    synchronized void seek(TopicPartition partition, long offset) {
        State state = states.get(partition);
        if (state == null || offset < 0) { // Kafka Connect ignores these, too
            return;
        }

        state.next = offset;
        state.firstDropped = NONE;
        if (!state.isOpening && state.sought != offset) {
            state.sought = offset;
            askWorker.accept(partition, offset);
        }
    }

    synchronized void pause(TopicPartition partition) {
        assigned(partition).isPaused = true;
    }

    synchronized void resume(TopicPartition partition) {
        State state = assigned(partition);
        state.isPaused = false;
        seek(partition, state.firstDropped);
        notifyAll();
    }

    private State assigned(TopicPartition partition) {
        State state = states.get(partition);
        if (state == null) {
            throw new IllegalWorkerStateException("a task may only pause and resume its own partitions, and not " + partition);
        }
        return state;
    }

    synchronized boolean isAnyPaused() {
        return states.values().stream().anyMatch(state -> state.isPaused);
    }

    /** Waits a while if all partitions are paused, and reports whether they still are. */
    synchronized boolean staysPaused(long timeoutMs) throws InterruptedException {
        if (areAllPaused()) {
            wait(timeoutMs);
        }
        return areAllPaused();
    }

    private boolean areAllPaused() {
        return !states.isEmpty() && states.values().stream().allMatch(state -> state.isPaused);
    }
}
