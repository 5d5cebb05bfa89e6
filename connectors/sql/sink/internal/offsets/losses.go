package offsets

import (
	"fmt"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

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

func (o *Store) warn(code, topic, format string, args ...any) {
	o.Status.Set(connectapi.Condition{
		Code:     code,
		Subject:  connectapi.Subject{Topic: topic},
		Severity: connectapi.SeverityDataLoss,
		Message:  fmt.Sprintf(format, args...),
	})
}

// reusedOffsetError returns the error for a record below the stored offset that is newer than all that were written.
func (o *Store) reusedOffsetError(record connectapi.Origin, stored int64) error {
	return connectapi.DataError(fmt.Errorf("the record at offset %[1]d in partition %[2]d of topic %[3]s is newer than all that "+
		"were written, but table %[4]s has the offset %[5]d already. That happens when Kafka is restored from a backup. To write "+
		"the records from there on, run UPDATE %[4]s SET next_offset = %[1]d WHERE connector = '%[6]s' AND topic = '%[3]s' AND "+
		"topic_partition = %[2]d, and restart the task",
		record.Offset, record.Partition, record.Topic, o.Table, stored, strings.ReplaceAll(o.Connector, "'", "''")))
}
