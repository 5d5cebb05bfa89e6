package io.penstock.host;

import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.metrics.PluginMetrics;
import org.apache.kafka.connect.errors.DataException;
import org.apache.kafka.connect.errors.RetriableException;
import org.apache.kafka.connect.sink.ErrantRecordReporter;
import org.apache.kafka.connect.sink.SinkRecord;
import org.apache.kafka.connect.sink.SinkTask;
import org.apache.kafka.connect.sink.SinkTaskContext;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * SinkUnit is a sink task, and its context. Only its own thread calls the task. The keys that it reads itself are listed in
 * inheritedKeys of connector.go.
 */
final class SinkUnit extends Unit implements SinkTaskContext, ErrantRecordReporter {
    private static final Logger LOG = LoggerFactory.getLogger(SinkUnit.class);
    private static final long PAUSED_PUT_INTERVAL_MS = 50;
    private static final long PAUSED_COMMIT_INTERVAL_MS = 1000;

    /** How fast records are read and dropped while all partitions are paused. */
    private static final int PAUSED_BYTES_PER_MS = 1000;

    private final SinkPartitions partitions = new SinkPartitions(this::askWorkerToSeek);
    private final RowReader reader = new RowReader();
    private final AtomicLong timeoutMs = new AtomicLong();
    private final AtomicBoolean isWakeUpPlanned = new AtomicBoolean();

    private SinkTask task;
    private int maxRecords; // of one put
    private Input rows; // of the current batch, which were not decoded yet
    private List<SinkRecord> records = List.of(); // that put has not taken yet
    private boolean hasPutSinceCommit;

    SinkUnit(Setup setup) {
        super(setup, "sink-task-thread");
    }

    @Override
    Reply answer(Request request) throws Exception {
        Thread.interrupted(); // the connector may have interrupted its own thread
        switch (request.call()) {
            case "start" -> start();
            case "revoke" -> close(offsetsIn(request).keySet());
            case "assign" -> {
                return toReply(assign(offsetsIn(request)));
            }
            case "commit" -> {
                return toReply(commit());
            }
            case "put" -> {
                reader.addAnnounced(request);
                rows = new Input(request.rows());
                putRows();
            }
            case "putAgain" -> putRows(); // after a RetriableException
            default -> throw request.unknownCall();
        }
        return Reply.EMPTY;
    }

    private void start() throws ReflectiveOperationException {
        maxRecords = Math.max(Integer.parseInt(config.getOrDefault("consumer.override.max.poll.records", "500").trim()), 1);
        task = loader.newInstance(config.get("task.class"), SinkTask.class);
        task.initialize(this);
        task.start(config);
    }

    private Map<TopicPartition, Long> assign(Map<TopicPartition, Long> offsets) {
        List<TopicPartition> added = partitions.assign(offsets);
        if (!added.isEmpty()) {
            task.open(added);
        }
        planWakeUp();
        return partitions.finishOpening();
    }

    private void close(Collection<TopicPartition> revoked) {
        if (!revoked.isEmpty()) {
            task.close(revoked);
            partitions.remove(revoked);
        }
    }

    private void putRows() throws InterruptedException {
        try {
            while (!records.isEmpty() || rows.remaining() > 0) {
                if (records.isEmpty()) {
                    waitWhilePaused();
                    records = nextRecords();
                }
                task.put(new ArrayList<>(records)); // the task may change its list
                records = List.of();
                hasPutSinceCommit = true;
            }
        } catch (RetriableException e) {
            throw new Failure.TryAgain(e, timeoutMs.getAndSet(0));
        }
        planWakeUp();
    }

    /** Holds the worker back for a while. Many tasks resume their partitions in put, so that is called without records. */
    private void waitWhilePaused() throws InterruptedException {
        long leftMs = Math.min(rows.remaining() / PAUSED_BYTES_PER_MS, 1000);
        for (; leftMs >= 0 && partitions.staysPaused(PAUSED_PUT_INTERVAL_MS); leftMs -= PAUSED_PUT_INTERVAL_MS) {
            task.put(new ArrayList<>());
        }
    }

    private List<SinkRecord> nextRecords() {
        List<SinkRecord> next = new ArrayList<>();
        while (next.size() < maxRecords && rows.remaining() > 0) {
            RowReader.Row row = reader.readRow(rows);
            if (!partitions.admit(row.route().origin(), row.offset())) {
                continue;
            }

            try {
                next.add(reader.decode(row));
            } catch (DataException e) {
                reportFailed(row.route().origin(), row.offset(), e);
            }
        }
        return next;
    }

    /** Returns the offsets that may be committed. */
    private Map<TopicPartition, Long> commit() {
        putNothing();
        hasPutSinceCommit = false;

        Map<TopicPartition, OffsetAndMetadata> current = partitions.currentOffsets();
        Map<TopicPartition, OffsetAndMetadata> chosen = current.isEmpty() ? null : task.preCommit(new HashMap<>(current));
        planWakeUp();

        // Kafka Connect also ignores an offset beyond what the task has got.
        Map<TopicPartition, Long> durable = new HashMap<>();
        current.forEach((partition, limit) -> {
            OffsetAndMetadata offset = chosen == null ? null : chosen.get(partition);
            if (offset != null && offset.offset() <= limit.offset()) {
                durable.put(partition, offset.offset());
            }
        });
        return durable;
    }

    /**
     * Calls put as Kafka Connect does when its wait for records ends at a commit. Some tasks then end files by the clock. Others,
     * such as Debezium's, only then throw what an earlier put has caught, and would let its records be committed.
     */
    private void putNothing() {
        try {
            task.put(new ArrayList<>());
        } catch (RetriableException e) {
            LOG.warn("the task's put has failed, and is called again later", e);
        }
    }

    /** Asks for a commit, and with it for a put, when a task expects to be called although no records come. */
    private void planWakeUp() {
        long delayMs = timeoutMs.getAndSet(0);
        if (delayMs <= 0 && partitions.isAnyPaused()) {
            delayMs = PAUSED_COMMIT_INTERVAL_MS;
        }
        if (delayMs <= 0 || isWakeUpPlanned.getAndSet(true)) {
            return;
        }

        CompletableFuture.delayedExecutor(delayMs, TimeUnit.MILLISECONDS, thread).execute(() -> {
            isWakeUpPlanned.set(false);
            if (!hasPutSinceCommit || partitions.isAnyPaused()) {
                requestCommit();
            }
        });
    }

    @Override
    void stop() throws Exception {
        await(thread.submit(() -> {
            if (task == null) {
                return;
            }
            try {
                close(partitions.assignment());
            } finally {
                task.stop();
            }
        }));
    }

    private static Map<TopicPartition, Long> offsetsIn(Request request) {
        Map<TopicPartition, Long> offsets = new HashMap<>();
        for (Map<String, Object> json : request.objects("offsets")) {
            offsets.put(new TopicPartition((String) json.get("topic"), Json.asInt(json.get("partition"))), (Long) json.get("offset"));
        }
        return offsets;
    }

    private static Map<String, Object> toJson(TopicPartition partition, long offset) {
        return Map.of("topic", partition.topic(), "partition", partition.partition(), "offset", offset);
    }

    private static Reply toReply(Map<TopicPartition, Long> offsets) {
        return Reply.of("offsets", offsets.entrySet().stream().map(e -> toJson(e.getKey(), e.getValue())).toList());
    }

    private void askWorkerToSeek(TopicPartition partition, long offset) {
        sendEvent(Map.of("name", "seek", "at", toJson(partition, offset)));
    }

    private void reportFailed(TopicPartition partition, long offset, Throwable error) {
        Failure failure = Failure.of(error != null ? error : new DataException("the connector gave no reason"));
        sendEvent(Map.of("name", "failed", "at", toJson(partition, offset), "failure", failure.toJson()));
    }

    @Override
    public Future<Void> report(SinkRecord record, Throwable error) {
        TopicPartition partition = new TopicPartition(record.originalTopic(), record.originalKafkaPartition());
        reportFailed(partition, record.originalKafkaOffset(), error);
        return CompletableFuture.completedFuture(null); // the worker deals with it before it commits an offset beyond it
    }

    /** Returns null where Kafka Connect does. Many tasks decide by that whether they skip a bad record. */
    @Override
    public ErrantRecordReporter errantRecordReporter() {
        boolean hasQueue = !Connectors.is(config, "errors.deadletterqueue.topic.name", "");
        return hasQueue || Connectors.is(config, "errors.log.enable", "true") ? this : null;
    }

    @Override
    public Map<String, String> configs() {
        return config;
    }

    @Override
    public void offset(Map<TopicPartition, Long> offsets) {
        offsets.forEach((partition, offset) -> partitions.seek(partition, offset == null ? -1 : offset));
    }

    @Override
    public void offset(TopicPartition partition, long offset) {
        partitions.seek(partition, offset);
    }

    @Override
    public void timeout(long ms) {
        timeoutMs.set(Math.max(ms, 0));
    }

    @Override
    public Set<TopicPartition> assignment() {
        return partitions.assignment();
    }

    @Override
    public void pause(TopicPartition... paused) {
        for (TopicPartition partition : paused) {
            partitions.pause(partition);
        }
    }

    @Override
    public void resume(TopicPartition... resumed) {
        for (TopicPartition partition : resumed) {
            partitions.resume(partition);
        }
    }

    @Override
    public void requestCommit() {
        sendEvent(Map.of("name", "commit"));
    }

    @Override
    public PluginMetrics pluginMetrics() {
        return metrics();
    }
}
