# The alerts of Penstock; see docs/reference/alerts.md. This file is written by go test ./rest/alerts -update.
groups:
  - name: penstock
    rules:
      - alert: PenstockDown
        expr: 'up{job=~".*penstock.*"} == 0'
        for: 3m
        labels:
          severity: critical
        annotations:
          summary: "A node does not respond"
          description: "Prometheus can't scrape {{ $labels.instance }}."
          advice: "See whether the process runs, and read its log. The rule covers jobs with penstock in their names."
      - alert: PenstockStorageFails
        expr: 'penstock_store_refusing == 1'
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The broker's storage refuses writes, or is damaged"
          description: "The storage of {{ $labels.instance }} has a problem: {{ $labels.reason }}."
          advice: "GET /health of that node says what has happened, and what to do."
      - alert: PenstockDiskWillFill
        expr: '(predict_linear(penstock_store_disk_free_bytes[6h], 86400) < 0) and ((penstock_store_disk_free_bytes / penstock_store_disk_size_bytes) < 0.25)'
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The broker's disk is three quarters full, and will be full within a day"
          description: "The disk of {{ $labels.instance }} will be full within a day if it goes on as in the last hours."
          advice: "Make the disk larger, or lower retention.ms or retention.bytes of the largest topics."
      - alert: PenstockSlowDisk
        expr: '(rate(penstock_log_fdatasync_seconds_sum[5m]) / rate(penstock_log_fdatasync_seconds_count[5m])) > 0.25'
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "An fsync of the broker takes more than 250 ms on average"
          description: "The disk of {{ $labels.instance }} is slow, and every producer waits for it."
          advice: "See what else uses the disk, and whether the volume has reached a limit of its provider."
      - alert: PenstockTierBehind
        expr: 'penstock_tier_upload_lag_seconds > 120'
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: "Uploads to tiered storage are more than two minutes behind"
          description: "Tiered storage lacks the recent data of {{ $labels.instance }}, which a loss of its disk would lose."
          advice: "GET /health of that node says why if uploads fail. Otherwise they are too slow, or the first one still runs."
      - alert: PenstockTierLostObjects
        expr: 'penstock_tier_lost_objects > 0'
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Tiered storage has lost records that are no longer on the disk"
          description: "Objects of {{ $labels.instance }} are missing in tiered storage."
          advice: "Run penstock tier verify, put the objects back, and remove lifecycle rules from the bucket."
      - alert: PenstockWorkerOutOfGroup
        expr: 'penstock_worker_joined == 0'
        for: 3m
        labels:
          severity: critical
        annotations:
          summary: "A worker is no member of its group"
          description: "Worker {{ $labels.instance }} is no member of its group, so it runs nothing."
          advice: "GET /health of that worker says why. Mostly it can't reach the broker, or the broker refuses it."
      - alert: PenstockRebalanceStorm
        expr: 'round(increase(penstock_worker_rebalance_seconds_count[5m])) > 5'
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The workers rebalance more than once a minute"
          description: "Worker {{ $labels.instance }} takes part in one rebalance after the other."
          advice: "Look for a worker that starts again and again, or for a program that keeps changing connectors."
      - alert: PenstockTasksUnassigned
        expr: 'penstock_group_unassigned_units > 0'
        for: 3m
        labels:
          severity: critical
        annotations:
          summary: "No worker runs a connector, or some of its tasks"
          description: "Connector {{ $labels.connector }}, or a task of it, has no worker."
          advice: "The work of a crashed worker waits for it for scheduled.rebalance.max.delay.ms. Start that worker again, or lower the delay."
      - alert: PenstockConnectorFailed
        expr: 'penstock_task_state{state="FAILED",task=""}'
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "A connector has failed"
          description: "Connector {{ $labels.connector }} has failed."
          advice: "Its status has the reason. Fix that, and restart the connector."
      - alert: PenstockTaskFailed
        expr: 'penstock_task_state{state="FAILED",task!=""}'
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "A task has failed"
          description: "Task {{ $labels.task }} of connector {{ $labels.connector }} has failed."
          advice: "Its status has the reason. Fix that, and restart the task."
      - alert: PenstockTaskFlapping
        expr: '(round(increase(penstock_task_failures_total[30m])) > 3) and penstock_task_failures_total'
        for: 0s
        labels:
          severity: warning
        annotations:
          summary: "A task has failed more than three times in half an hour"
          description: "Task {{ $labels.task }} of connector {{ $labels.connector }} fails again and again."
          advice: "The connector's log has the reasons. If the plugin was killed, see whether memory is short."
      - alert: PenstockTaskStalled
        expr: '((penstock_task_waiting_seconds > 300) and ignoring(state) penstock_task_state{state="RUNNING"}) unless ignoring(metric) (penstock_plugin_report{metric="connected",target=""} == 0)'
        for: 0s
        labels:
          severity: critical
        annotations:
          summary: "A task runs, but has waited for something for five minutes"
          description: "Task {{ $labels.task }} of connector {{ $labels.connector }} gets nowhere."
          advice: "Its status says what it waits for. It goes on by itself when that is back."
      - alert: PenstockLagGrowing
        expr: '((delta(penstock_sink_unread_records[10m]) > 0) and (penstock_sink_unread_records > 1000)) and ignoring(state) penstock_task_state{state="RUNNING"}'
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "A sink falls further and further behind"
          description: "Task {{ $labels.task }} of connector {{ $labels.connector }} reads more slowly than its topics grow."
          advice: "While a source takes a snapshot, that can be normal. Otherwise see whether the target is slow, or raise tasks.max."
      - alert: PenstockOffsetCommitsFail
        expr: 'penstock_sink_failed_offset_commits > 0'
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A sink can't commit its offsets"
          description: "Task {{ $labels.task }} of connector {{ $labels.connector }} can't commit, so it would write records again after a restart."
          advice: "The connector's log has the broker's response."
      - alert: PenstockDeadLetters
        expr: '(time() - penstock_task_last_skip_timestamp_seconds{outcome="dead_letter"}) < 3600'
        for: 0s
        labels:
          severity: warning
        annotations:
          summary: "Records went to a dead letter queue in the last hour"
          description: "Task {{ $labels.task }} of connector {{ $labels.connector }} has put records into its dead letter queue."
          advice: "See why with penstock dlq list, fix the cause, and replay them."
      - alert: PenstockShareGroupDeadLetters
        expr: 'penstock_broker_group_dead_letters > 0'
        for: 0s
        labels:
          severity: warning
        annotations:
          summary: "A share group has dead letters"
          description: "Share group {{ $labels.group }} has given up messages, which expire unless they are replayed."
          advice: "See them with penstock dlq list --group, fix the cause, and replay or discard them."
      - alert: PenstockTransactionsUndecided
        expr: 'penstock_broker_parked_messages{state=~"orphaned|abandoned"} > 0'
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "No producer decides transactional RocketMQ messages"
          description: "Topic {{ $labels.topic }} has {{ $labels.state }} transactional messages, which consumers do not get."
          advice: "Start a producer with a transaction checker for the topic, or decide them with penstock message commit or rollback."
      - alert: PenstockRecordsDropped
        expr: '(time() - penstock_task_last_skip_timestamp_seconds{outcome="dropped"}) < 3600'
        for: 0s
        labels:
          severity: warning
        annotations:
          summary: "Records were skipped in the last hour, and no dead letter queue has them"
          description: "Task {{ $labels.task }} of connector {{ $labels.connector }} has dropped records that have failed."
          advice: "The connector's log names them. Set errors.deadletterqueue.topic.name to keep further ones."
      - alert: PenstockDataMissingOrWrong
        expr: 'penstock_group_lasting_warnings > 0'
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A connector has a lasting warning"
          description: "Connector {{ $labels.connector }} warns that data may be missing or wrong."
          advice: "Its status says what has happened, and how to fix it. The alert ends when you acknowledge the warning."
      - alert: PenstockTablesFailed
        expr: 'penstock_pipeline_failing_tables > 0'
        for: 3m
        labels:
          severity: critical
        annotations:
          summary: "Tables of a pipeline have failed"
          description: "Target {{ $labels.target }} of pipeline {{ $labels.pipeline }} has tables that can't be read or written."
          advice: "Run penstock pipeline status for the cause. The tables go on by themselves when that is fixed."
      - alert: PenstockTablesPaused
        expr: 'penstock_pipeline_tables{state="paused"} > 0'
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Tables of a pipeline wait for you"
          description: "Target {{ $labels.target }} of pipeline {{ $labels.pipeline }} has paused tables, which get no changes."
          advice: "Run penstock pipeline status, which says what to do. Pausing a whole pipeline does not cause this alert."
      - alert: PenstockPipelineBehind
        expr: '(penstock_pipeline_streaming_lag_seconds > 300) and (delta(penstock_pipeline_streaming_lag_seconds[5m]) > 0)'
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: "A target is more than five minutes behind, and falls further behind"
          description: "Target {{ $labels.target }} of pipeline {{ $labels.pipeline }} lacks changes that are more than five minutes overdue."
          advice: "Run penstock pipeline status. It says if the source or the target does not respond. Otherwise one of them is too slow."
      - alert: PenstockBacklogBudgetHalfUsed
        expr: 'penstock_pipeline_backlog_budget_used_ratio > 0.5'
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Waiting changes have used half of their budget"
          description: "The changes that wait for the targets of pipeline {{ $labels.pipeline }} have used more than half of their budget."
          advice: "Run penstock pipeline status, which says how long the budget will last. Bring the target back, or make more room."
      - alert: PenstockTablesDiffer
        expr: 'penstock_pipeline_wrong_tables > 0'
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Verify has found tables that differ from their source"
          description: "Target {{ $labels.target }} of pipeline {{ $labels.pipeline }} has tables that differ from their source."
          advice: "Run penstock pipeline verify with --repair. The alert ends when a verification finds them equal."
      - alert: PenstockSourceDisconnected
        expr: 'penstock_plugin_report{metric="connected",target=""} == 0'
        for: 3m
        labels:
          severity: critical
        annotations:
          summary: "A source has lost its database"
          description: "Connector {{ $labels.connector }} can't read from its database."
          advice: "Its status has the last error. It goes on by itself when the database is back."
      - alert: PenstockSourceLogExpiring
        expr: '(penstock_pipeline_log_retention_used_ratio > 0.75) or ignoring(pipeline,task) (((time() - penstock_plugin_report{metric="captured_until",target=""}) / ignoring(metric) (penstock_plugin_report{metric="log_retention_seconds",target=""} > 0)) > 0.75)'
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "A source is behind by three quarters of the time for which its database keeps the log"
          description: "The database may soon delete a part of its log that connector {{ $labels.connector }} has not read."
          advice: "Let the database keep its binlog for longer, now. Then find out why the connector is behind."
      - alert: PenstockSlotInDanger
        expr: '(penstock_plugin_report{metric="slot_seconds_left",target=""} > -1) < 3600'
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "A replication slot will be lost within an hour"
          description: "The database will soon remove a part of its log that connector {{ $labels.connector }} has not read."
          advice: "Raise max_slot_wal_keep_size, now. The task's status says what holds the slot back."
      - alert: PenstockSlotUnwatched
        expr: 'penstock_pipeline_slot_unwatched == 1'
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Nothing watches the replication slot of a paused pipeline"
          description: "Pipeline {{ $labels.pipeline }} is paused and its source has no task, so no alert tells when its slot keeps too much WAL."
          advice: "A paused source gets no task after a restart. Resume or delete the pipeline, or watch pg_replication_slots yourself."
      - alert: PenstockWebhookFails
        expr: 'penstock_alerts_webhook_failing == 1'
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Alerts do not reach the webhook"
          description: "{{ $labels.instance }} can't deliver its alerts."
          advice: "The log of that node has the error. Check alerts.webhook."
