package policy

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/kafka"
)

// SkipRecordsKey lists the records that a sink leaves out.
//
// Moving the offset past a record would not do. When a plugin refuses a record, those before it may not be durable yet,
// and they would be skipped with it.
const SkipRecordsKey = "errors.skip.records"

// RecordID names a record of a topic. The timestamp is part of it, because the offsets of a topic that was created again,
// or restored from a backup, belong to other records.
type RecordID struct {
	Topic     string
	Partition int32
	Offset    int64
	Millis    int64
}

// IDOf returns the id of a record that was read from a topic.
func IDOf(r *kgo.Record) RecordID {
	return RecordID{r.Topic, r.Partition, r.Offset, r.Timestamp.UnixMilli()}
}

// Origin returns where the record is.
func (id RecordID) Origin() connectapi.Origin {
	return connectapi.Origin{Topic: id.Topic, Partition: id.Partition, Offset: id.Offset}
}

// String returns the id as users see and write it, such as orders:0:17@1769853600000.
func (id RecordID) String() string {
	return fmt.Sprintf("%s:%d:%d@%d", id.Topic, id.Partition, id.Offset, id.Millis)
}

var recordIDPattern = regexp.MustCompile(`^([\w.-]+):(\d+):(\d+)@(-?\d+)$`)

// ParseRecordID reads what [RecordID.String] has written.
func ParseRecordID(text string) (RecordID, error) {
	if parts := recordIDPattern.FindStringSubmatch(text); parts != nil {
		partition, partitionErr := strconv.ParseInt(parts[2], 10, 32)
		offset, offsetErr := strconv.ParseInt(parts[3], 10, 64)
		millis, millisErr := strconv.ParseInt(parts[4], 10, 64)
		if errors.Join(partitionErr, offsetErr, millisErr) == nil {
			return RecordID{parts[1], int32(partition), offset, millis}, nil
		}
	}
	return RecordID{}, fmt.Errorf("%.300q must be the failed_record of a task's status, such as orders:0:17@1769853600000", text)
}

// SkipKey returns the definition of [SkipRecordsKey], which only sinks have.
func SkipKey() connectapi.ConfigKey {
	return connectapi.ConfigKey{
		Name:       SkipRecordsKey,
		Type:       connectapi.ListConfig,
		Default:    new(""),
		Importance: connectapi.Low,
		Group:      keyGroup,
		Display:    "Skipped Records",
		Validators: []func(any) error{checkRecordIDs},
		Doc:        "Records that the sink leaves out, each as topic:partition:offset@timestamp. penstock connector skip adds to it.",
	}
}

func checkRecordIDs(value any) error {
	texts, _ := value.([]string)
	for _, text := range texts {
		if _, err := ParseRecordID(text); err != nil {
			return err
		}
	}
	return nil
}

func listedRecords(cfg map[string]string) map[RecordID]bool {
	listed := map[RecordID]bool{}
	for _, text := range kafka.SplitList(cfg[SkipRecordsKey]) {
		if id, err := ParseRecordID(text); err == nil { // it was validated
			listed[id] = true
		}
	}
	return listed
}

// SkipIfListed reports whether the user has listed a record in [SkipRecordsKey]. If so, it logs and counts the record, which
// the caller has to leave out.
func (p *Policy) SkipIfListed(r *kgo.Record) bool {
	if len(p.listed) == 0 || !p.listed[IDOf(r)] {
		return false
	}

	p.skipped.Inc()
	p.log.Warn("a record was skipped, as "+SkipRecordsKey+" says", "topic", r.Topic, "partition", r.Partition, "offset", r.Offset)
	return true
}

// RecordError is the error of a sink task that has failed at a record.
type RecordError struct {
	Record RecordID
	Err    error
}

func (e *RecordError) Error() string { return e.Err.Error() }
func (e *RecordError) Unwrap() error { return e.Err }
