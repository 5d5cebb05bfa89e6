package alerts

import (
	"regexp"
	"slices"
	"time"

	"github.com/penstockio/penstock/rest/api"
)

// rule says when an alert fires, and what to do about it.
type rule struct {
	name     string
	severity api.Severity
	when     expr          // each series of the result is an alert
	lasting  time.Duration // for how long it must have been in the result
	summary  string
	message  string // {label} stands for a label of the series, and {instance} for the node
	advice   string

	needsPrometheus bool // a node can't evaluate it
}

var placeholder = regexp.MustCompile(`\{\w+\}`)

// fillMessage returns the message with a text for each label.
func (r *rule) fillMessage(textOf func(label string) string) string {
	return placeholder.ReplaceAllStringFunc(r.message, func(found string) string { return textOf(found[1 : len(found)-1]) })
}

var (
	runningTasks = metric("penstock_task_state", is("state", "RUNNING"))
	taskFailures = metric("penstock_task_failures_total")
	unread       = metric("penstock_sink_unread_records")
	diskFree     = metric("penstock_store_disk_free_bytes")
	streamingLag = metric("penstock_pipeline_streaming_lag_seconds")
	disconnected = reported("connected").equals(0)
)

// reported returns a metric that a plugin reports for its whole task.
func reported(name string) expr {
	return metric("penstock_plugin_report", is("metric", name), is("target", ""))
}

// skippedLately returns the tasks that have skipped a record in the last hour. It goes by a time, because Prometheus
// misses the increase of a counter before its first scrape.
func skippedLately(outcome string) expr {
	return age(metric("penstock_task_last_skip_timestamp_seconds", is("outcome", outcome))).shorterThan(time.Hour)
}

// rules are all rules. After a change, run go test ./rest/alerts -update.
var rules = []*rule{
	{
		name:     "PenstockDown",
		severity: api.Critical,
		when:     metric("up", matches("job", ".*penstock.*")).equals(0),
		lasting:  3 * time.Minute,
		summary:  "A node does not respond",
		message:  "Prometheus can't scrape {instance}.",
		advice:   "See whether the process runs, and read its log. The rule covers jobs with penstock in their names.",

		needsPrometheus: true,
	},
	{
		name:     "PenstockStorageFails",
		severity: api.Critical,
		when:     metric("penstock_store_refusing").equals(1),
		lasting:  time.Minute,
		summary:  "The broker's storage refuses writes, or is damaged",
		message:  "The storage of {instance} has a problem: {reason}.",
		advice:   "GET /health of that node says what has happened, and what to do.",
	},
	{
		name:     "PenstockDiskWillFill",
		severity: api.Warning,
		when: predict(diskFree, 6*time.Hour, 24*time.Hour).below(0).
			and(diskFree.dividedBy(metric("penstock_store_disk_size_bytes")).below(0.25)),
		lasting: 15 * time.Minute,
		summary: "The broker's disk is three quarters full, and will be full within a day",
		message: "The disk of {instance} will be full within a day if it goes on as in the last hours.",
		advice:  "Make the disk larger, or lower retention.ms or retention.bytes of the largest topics.",
	},
	{
		name:     "PenstockSlowDisk",
		severity: api.Warning,
		when: rate(metric("penstock_log_fdatasync_seconds_sum"), 5*time.Minute).
			dividedBy(rate(metric("penstock_log_fdatasync_seconds_count"), 5*time.Minute)).above(0.25),
		lasting: 10 * time.Minute,
		summary: "An fsync of the broker takes more than 250 ms on average",
		message: "The disk of {instance} is slow, and every producer waits for it.",
		advice:  "See what else uses the disk, and whether the volume has reached a limit of its provider.",
	},
	{
		name:     "PenstockTierBehind",
		severity: api.Warning,
		when:     metric("penstock_tier_upload_lag_seconds").above(120),
		lasting:  3 * time.Minute,
		summary:  "Uploads to tiered storage are more than two minutes behind",
		message:  "Tiered storage lacks the recent data of {instance}, which a loss of its disk would lose.",
		advice:   "GET /health of that node says why if uploads fail. Otherwise they are too slow, or the first one still runs.",
	},
	{
		name:     "PenstockTierLostObjects",
		severity: api.Critical,
		when:     metric("penstock_tier_lost_objects").above(0),
		lasting:  time.Minute,
		summary:  "Tiered storage has lost records that are no longer on the disk",
		message:  "Objects of {instance} are missing in tiered storage.",
		advice:   "Run penstock tier verify, put the objects back, and remove lifecycle rules from the bucket.",
	},
	{
		name:     "PenstockWorkerOutOfGroup",
		severity: api.Critical,
		when:     metric("penstock_worker_joined").equals(0),
		lasting:  3 * time.Minute,
		summary:  "A worker is no member of its group",
		message:  "Worker {instance} is no member of its group, so it runs nothing.",
		advice:   "GET /health of that worker says why. Mostly it can't reach the broker, or the broker refuses it.",
	},
	{
		name:     "PenstockRebalanceStorm",
		severity: api.Warning,
		when:     increase(metric("penstock_worker_rebalance_seconds_count"), 5*time.Minute).above(5),
		lasting:  15 * time.Minute,
		summary:  "The workers rebalance more than once a minute",
		message:  "Worker {instance} takes part in one rebalance after the other.",
		advice:   "Look for a worker that starts again and again, or for a program that keeps changing connectors.",
	},
	{
		name:     "PenstockTasksUnassigned",
		severity: api.Critical,
		when:     metric("penstock_group_unassigned_units").above(0),
		lasting:  3 * time.Minute,
		summary:  "No worker runs a connector, or some of its tasks",
		message:  "Connector {connector}, or a task of it, has no worker.",
		advice: "The work of a crashed worker waits for it for scheduled.rebalance.max.delay.ms. " +
			"Start that worker again, or lower the delay.",
	},
	{
		name:     "PenstockConnectorFailed",
		severity: api.Critical,
		when:     metric("penstock_task_state", is("state", "FAILED"), is("task", "")),
		lasting:  5 * time.Minute,
		summary:  "A connector has failed",
		message:  "Connector {connector} has failed.",
		advice:   "Its status has the reason. Fix that, and restart the connector.",
	},
	{
		name:     "PenstockTaskFailed",
		severity: api.Critical,
		when:     metric("penstock_task_state", is("state", "FAILED"), isNot("task", "")),
		lasting:  5 * time.Minute,
		summary:  "A task has failed",
		message:  "Task {task} of connector {connector} has failed.",
		advice:   "Its status has the reason. Fix that, and restart the task.",
	},
	{
		name:     "PenstockTaskFlapping",
		severity: api.Warning,
		when:     increase(taskFailures, 30*time.Minute).above(3).and(taskFailures),
		summary:  "A task has failed more than three times in half an hour",
		message:  "Task {task} of connector {connector} fails again and again.",
		advice:   "The connector's log has the reasons. If the plugin was killed, see whether memory is short.",
	},
	{
		name:     "PenstockTaskStalled",
		severity: api.Critical,
		when: metric("penstock_task_waiting_seconds").longerThan(5*time.Minute).
			and(runningTasks, "state").unless(disconnected, "metric"),
		summary: "A task runs, but has waited for something for five minutes",
		message: "Task {task} of connector {connector} gets nowhere.",
		advice:  "Its status says what it waits for. It goes on by itself when that is back.",
	},
	{
		name:     "PenstockLagGrowing",
		severity: api.Warning,
		when:     delta(unread, 10*time.Minute).above(0).and(unread.above(1000)).and(runningTasks, "state"),
		lasting:  15 * time.Minute,
		summary:  "A sink falls further and further behind",
		message:  "Task {task} of connector {connector} reads more slowly than its topics grow.",
		advice: "While a source takes a snapshot, that can be normal. Otherwise see whether the target is slow, " +
			"or raise tasks.max.",
	},
	{
		name:     "PenstockOffsetCommitsFail",
		severity: api.Warning,
		when:     metric("penstock_sink_failed_offset_commits").above(0),
		lasting:  5 * time.Minute,
		summary:  "A sink can't commit its offsets",
		message:  "Task {task} of connector {connector} can't commit, so it would write records again after a restart.",
		advice:   "The connector's log has the broker's response.",
	},
	{
		name:     "PenstockDeadLetters",
		severity: api.Warning,
		when:     skippedLately("dead_letter"),
		summary:  "Records went to a dead letter queue in the last hour",
		message:  "Task {task} of connector {connector} has put records into its dead letter queue.",
		advice:   "See why with penstock dlq list, fix the cause, and replay them.",
	},
	{
		name:     "PenstockShareGroupDeadLetters",
		severity: api.Warning,
		when:     metric("penstock_broker_group_dead_letters").above(0),
		summary:  "A share group has dead letters",
		message:  "Share group {group} has given up messages, which expire unless they are replayed.",
		advice:   "See them with penstock dlq list --group, fix the cause, and replay or discard them.",
	},
	{
		name:     "PenstockTransactionsUndecided",
		severity: api.Warning,
		when:     metric("penstock_broker_parked_messages", matches("state", "orphaned|abandoned")).above(0),
		lasting:  15 * time.Minute,
		summary:  "No producer decides transactional RocketMQ messages",
		message:  "Topic {topic} has {state} transactional messages, which consumers do not get.",
		advice:   "Start a producer with a transaction checker for the topic, or decide them with penstock message commit or rollback.",
	},
	{
		name:     "PenstockRecordsDropped",
		severity: api.Warning,
		when:     skippedLately("dropped"),
		summary:  "Records were skipped in the last hour, and no dead letter queue has them",
		message:  "Task {task} of connector {connector} has dropped records that have failed.",
		advice:   "The connector's log names them. Set errors.deadletterqueue.topic.name to keep further ones.",
	},
	{
		name:     "PenstockDataMissingOrWrong",
		severity: api.Warning,
		when:     metric("penstock_group_lasting_warnings").above(0),
		lasting:  5 * time.Minute,
		summary:  "A connector has a lasting warning",
		message:  "Connector {connector} warns that data may be missing or wrong.",
		advice:   "Its status says what has happened, and how to fix it. The alert ends when you acknowledge the warning.",
	},
	{
		name:     "PenstockTablesFailed",
		severity: api.Critical,
		when:     metric("penstock_pipeline_failing_tables").above(0),
		lasting:  3 * time.Minute,
		summary:  "Tables of a pipeline have failed",
		message:  "Target {target} of pipeline {pipeline} has tables that can't be read or written.",
		advice:   "Run penstock pipeline status for the cause. The tables go on by themselves when that is fixed.",
	},
	{
		name:     "PenstockTablesPaused",
		severity: api.Critical,
		when:     metric("penstock_pipeline_tables", is("state", "paused")).above(0),
		lasting:  time.Minute,
		summary:  "Tables of a pipeline wait for you",
		message:  "Target {target} of pipeline {pipeline} has paused tables, which get no changes.",
		advice:   "Run penstock pipeline status, which says what to do. Pausing a whole pipeline does not cause this alert.",
	},
	{
		name:     "PenstockPipelineBehind",
		severity: api.Warning,
		when:     streamingLag.longerThan(5 * time.Minute).and(delta(streamingLag, 5*time.Minute).above(0)),
		lasting:  3 * time.Minute,
		summary:  "A target is more than five minutes behind, and falls further behind",
		message:  "Target {target} of pipeline {pipeline} lacks changes that are more than five minutes overdue.",
		advice:   "Run penstock pipeline status. It says if the source or the target does not respond. Otherwise one of them is too slow.",
	},
	{
		name:     "PenstockBacklogBudgetHalfUsed",
		severity: api.Critical,
		when:     metric("penstock_pipeline_backlog_budget_used_ratio").above(0.5),
		lasting:  time.Minute,
		summary:  "Waiting changes have used half of their budget",
		message:  "The changes that wait for the targets of pipeline {pipeline} have used more than half of their budget.",
		advice:   "Run penstock pipeline status, which says how long the budget will last. Bring the target back, or make more room.",
	},
	{
		name:     "PenstockTablesDiffer",
		severity: api.Warning,
		when:     metric("penstock_pipeline_wrong_tables").above(0),
		lasting:  time.Minute,
		summary:  "Verify has found tables that differ from their source",
		message:  "Target {target} of pipeline {pipeline} has tables that differ from their source.",
		advice:   "Run penstock pipeline verify with --repair. The alert ends when a verification finds them equal.",
	},
	{
		name:     "PenstockSourceDisconnected",
		severity: api.Critical,
		when:     disconnected,
		lasting:  3 * time.Minute,
		summary:  "A source has lost its database",
		message:  "Connector {connector} can't read from its database.",
		advice:   "Its status has the last error. It goes on by itself when the database is back.",
	},
	{
		name:     "PenstockSourceLogExpiring",
		severity: api.Critical,
		when: metric("penstock_pipeline_log_retention_used_ratio").above(0.75).or(
			age(reported("captured_until")).dividedBy(reported("log_retention_seconds").above(0), "metric").above(0.75),
			"pipeline", "task"),
		lasting: time.Minute,
		summary: "A source is behind by three quarters of the time for which its database keeps the log",
		message: "The database may soon delete a part of its log that connector {connector} has not read.",
		advice:  "Let the database keep its binlog for longer, now. Then find out why the connector is behind.",
	},
	{
		name:     "PenstockSlotInDanger",
		severity: api.Critical,
		when:     reported("slot_seconds_left").above(-1).below(time.Hour.Seconds()),
		lasting:  time.Minute,
		summary:  "A replication slot will be lost within an hour",
		message:  "The database will soon remove a part of its log that connector {connector} has not read.",
		advice:   "Raise max_slot_wal_keep_size, now. The task's status says what holds the slot back.",
	},
	{
		name:     "PenstockSlotUnwatched",
		severity: api.Warning,
		when:     metric("penstock_pipeline_slot_unwatched").equals(1),
		lasting:  15 * time.Minute,
		summary:  "Nothing watches the replication slot of a paused pipeline",
		message:  "Pipeline {pipeline} is paused and its source has no task, so no alert tells when its slot keeps too much WAL.",
		advice: "A paused source gets no task after a restart. " +
			"Resume or delete the pipeline, or watch pg_replication_slots yourself.",
	},
	{
		name:     "PenstockWebhookFails",
		severity: api.Warning,
		when:     metric("penstock_alerts_webhook_failing").equals(1),
		lasting:  5 * time.Minute,
		summary:  "Alerts do not reach the webhook",
		message:  "{instance} can't deliver its alerts.",
		advice:   "The log of that node has the error. Check " + WebhookKey + ".",
	},
}

// Metrics returns the names of the metrics that the rules read, sorted.
func Metrics() (names []string) {
	for _, r := range rules {
		names = append(names, r.when.metrics...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
