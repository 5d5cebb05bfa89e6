package io.penstock.host;

import java.lang.reflect.Method;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.metrics.PluginMetrics;
import org.apache.kafka.connect.errors.RetriableException;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.source.SourceTask;
import org.apache.kafka.connect.source.SourceTaskContext;
import org.apache.kafka.connect.source.TransactionContext;
import org.apache.kafka.connect.storage.OffsetStorageReader;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * SourceUnit is a source task, and its context. Its own thread starts, polls and stops the task. As in Kafka Connect, other
 * threads call commitRecord and commit.
 */
final class SourceUnit extends Unit implements SourceTaskContext, OffsetStorageReader {
    private static final Logger LOG = LoggerFactory.getLogger(SourceUnit.class);
    private static final long MAX_IDLE_PAUSE_NANOS = 20_000_000;
    private static final long POLL_END_TIMEOUT_MS = 2000;

    private final SourceBuffer buffer = new SourceBuffer();
    private final Map<Object, Map<String, Object>> committed = new ConcurrentHashMap<>(); // by partition
    private final AtomicBoolean isStopped = new AtomicBoolean();

    private volatile SourceTask task;
    private volatile boolean isPolling;
    private volatile Queue<SourceRecord> awaited; // whose commitRecord was not called yet; null: the task has none
    private volatile Method oldCommitRecord; // the one without metadata, which Kafka 4 has dropped

    SourceUnit(Setup setup) {
        super(setup, "source-task-thread");
    }

    @Override
    boolean usesOwnThreadFor(String call) {
        return call.equals("start");
    }

    @Override
    Reply answer(Request request) throws Exception {
        switch (request.call()) {
            case "start":
                return start(request);
            case "read":
                if (!isPolling) {
                    isPolling = true;
                    thread.execute(this::pollUntilStopped);
                }
                return buffer.take();
            case "produced":
                commitRecords(request);
                return Reply.EMPTY;
            case "commit":
                commit(request);
                return Reply.EMPTY;
            default:
                throw request.unknownCall();
        }
    }

    private void commit(Request request) throws InterruptedException {
        addCommitted(request);
        if (request.members().get("lastRows") instanceof Long lastRows && buffer.close() > lastRows) {
            return; // see I5 in the documentation of the Go package
        }
        task.commit();
    }

    private Reply start(Request request) throws ReflectiveOperationException {
        addCommitted(request);
        if (Boolean.TRUE.equals(request.members().get("exactlyOnce"))) {
            buffer.keepPollsWhole();
        }

        task = loader.newInstance(config.get("task.class"), SourceTask.class);
        findCommitRecord();
        task.initialize(this);
        task.start(config);
        return Reply.of("hasCommitRecord", awaited != null);
    }

    private void findCommitRecord() throws NoSuchMethodException {
        Method current = task.getClass().getMethod("commitRecord", SourceRecord.class, RecordMetadata.class);
        if (current.getDeclaringClass() == SourceTask.class) {
            try {
                oldCommitRecord = task.getClass().getMethod("commitRecord", SourceRecord.class);
            } catch (NoSuchMethodException e) {
                return;
            }
        }
        awaited = new ConcurrentLinkedQueue<>();
    }

    private void pollUntilStopped() {
        long idlePause = 0;
        while (buffer.awaitRoom()) {
            try {
                long began = System.nanoTime();
                Thread.currentThread().setContextClassLoader(loader);
                List<SourceRecord> records = task.poll();
                buffer.add(records == null ? List.of() : records, awaited);

                // A poll should wait for data. If it returns at once without any, wait here.
                boolean isIdle = (records == null || records.isEmpty()) && System.nanoTime() - began < 1_000_000;
                idlePause = isIdle ? Math.min(2 * idlePause + 100_000, MAX_IDLE_PAUSE_NANOS) : 0;
                LockSupport.parkNanos(idlePause);
            } catch (RetriableException | org.apache.kafka.common.errors.RetriableException e) {
                buffer.fail(new Failure.TryAgain(e, 0));
            } catch (Throwable e) {
                buffer.fail(e);
                return;
            }
        }
    }

    private void commitRecords(Request request) {
        List<?> topics = (List<?>) request.members().get("topics");
        Input places = new Input(request.rows());
        while (places.remaining() > 0) {
            int topic = (int) places.readUnsigned();
            RecordMetadata metadata = null; // the record was dropped, or has failed
            if (topic > 0) {
                TopicPartition partition = new TopicPartition((String) topics.get(topic), (int) places.readSigned());
                metadata = new RecordMetadata(partition, places.readSigned(), 0, places.readSigned(), -1, -1);
            }
            commitRecord(awaited.remove(), metadata);
        }
    }

    private void commitRecord(SourceRecord record, RecordMetadata metadata) {
        try {
            if (oldCommitRecord != null) {
                oldCommitRecord.invoke(task, record);
            } else {
                task.commitRecord(record, metadata);
            }
        } catch (Exception e) {
            LOG.error("the task's commitRecord has failed", e); // Kafka Connect goes on, too
        }
    }

    private void addCommitted(Request request) {
        for (Map<String, Object> position : request.objects("positions")) {
            if (position.get("offset") == null) {
                committed.remove(position.get("partition"));
            } else {
                committed.put(position.get("partition"), Json.asMap(position.get("offset")));
            }
        }
    }

    /** Stops the task in its own thread after the current poll. Some polls only end by a stop, so then this thread does it. */
    @Override
    void stop() throws Exception {
        buffer.close();
        Future<?> stopped = thread.submit(this::stopTask);
        try {
            thread.submit(() -> {}).get(POLL_END_TIMEOUT_MS, TimeUnit.MILLISECONDS);
        } catch (TimeoutException e) {
            if (isPolling) {
                stopTask();
            }
        }
        await(stopped);
    }

    private void stopTask() {
        if (task != null && !isStopped.getAndSet(true)) {
            task.stop();
        }
    }

    @Override
    public Map<String, String> configs() {
        return config;
    }

    @Override
    public OffsetStorageReader offsetStorageReader() {
        return this;
    }

    @Override
    public TransactionContext transactionContext() {
        return Connectors.is(config, "transaction.boundary", "connector") ? buffer : null;
    }

    @Override
    public PluginMetrics pluginMetrics() {
        return metrics();
    }

    @Override
    public <T> Map<String, Object> offset(Map<String, T> partition) {
        Map<String, Object> offset = committed.get(Json.asMap(Json.normalized(partition)));
        return offset == null ? null : new HashMap<>(offset);
    }

    @Override
    public <T> Map<Map<String, T>, Map<String, Object>> offsets(Collection<Map<String, T>> partitions) {
        Map<Map<String, T>, Map<String, Object>> offsets = new HashMap<>();
        for (Map<String, T> partition : partitions) {
            offsets.put(partition, offset(partition));
        }
        return offsets;
    }
}
