package offsets

import (
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

// CodeOffsetsReused is the code of the condition for new records that are left out as written.
const CodeOffsetsReused = "offsets-reused"

// lostTransactionsError ends the task for good, so that the user learns of the loss. The next task fills the gap.
func lostTransactionsError(tp connectapi.TopicPartition, from, to int64) error {
	return connectapi.DataError(fmt.Errorf("the database has lost the records from offset %d to %d of topic %s, "+
		"partition %d, as after a failover or a restore. %s", from, to-1, tp.Topic, tp.Partition, adviceForLoss(from)))
}

func adviceForLoss(stored int64) string {
	if stored > 0 {
		return "Restart the task, which then writes them again"
	}
	return "Stop the connector, reset its offsets, and resume it: records that the database still has are left out. " +
		"A task that starts without that goes on without the lost records"
}

// FencedError means that another task has got a partition.
type FencedError struct {
	partition connectapi.TopicPartition
	table     sqldb.TableName
}

func (e *FencedError) Error() string {
	return fmt.Sprintf("another task has taken over partition %d of topic %s, so this one has written nothing more. "+
		"If that happens again, look for a connector with the same name that uses table %s",
		e.partition.Partition, e.partition.Topic, e.table)
}

func (o *Store) warnOfUnwrittenRecords(tp connectapi.TopicPartition, committed int64) {
	o.warn(table.CodeTopicRecreated, tp.Topic,
		"topic %s was created again, and the database lacks its records below offset %d of partition %d. "+
			"Unless you have skipped them, refill the tables, as docs/connectors/jdbc-sink.md describes",
		tp.Topic, committed, tp.Partition)
}

func (o *Store) warnOfReusedOffsets(tp connectapi.TopicPartition, stored int64) {
	o.warn(CodeOffsetsReused, tp.Topic,
		"records below offset %d of topic %s, partition %d, are left out as written, but their timestamps are later "+
			"than that. If Kafka was restored from a backup, they are new: lower the stored offset, as "+
			"docs/connectors/jdbc-sink.md describes", stored, tp.Topic, tp.Partition)
}

func (o *Store) warn(code, topic, format string, args ...any) {
	o.Status.Set(connectapi.Condition{
		Code:     code,
		Subject:  connectapi.Subject{Topic: topic},
		Severity: connectapi.SeverityDataLoss,
		Message:  fmt.Sprintf(format, args...),
	})
}
