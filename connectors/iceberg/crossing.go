package iceberg

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// The changes of a row are in order because they are all in one partition of one topic. This file finds the cases in which
// they are not, before a commit would leave wrong rows in the table.

// turningPoint is a record whose order matters to other partitions too: a truncation, or the first one with
// another key. It is noted in the table, since other tasks may have those partitions.
type turningPoint struct {
	Partition int32  `json:"partition"`
	Time      int64  `json:"time"`          // of the record, in milliseconds
	Key       string `json:"key,omitempty"` // see describeKey
}

// isOvertaking reports whether the record has overtaken the records of a span.
func (p turningPoint) isOvertaking(partition int32, s *span) bool {
	return partition != p.Partition && s.firstTime <= p.Time
}

// describeKey returns what decides the partition of a key apart from its values, such as "id int32, region string".
func describeKey(key *connectapi.Schema) string {
	if key == nil {
		return ""
	}
	if key.Type() != connectapi.TypeStruct {
		return strings.ToLower(key.Type().String())
	}

	var fields []string
	for _, f := range key.Fields() {
		fields = append(fields, f.Name+" "+strings.ToLower(f.Schema.Type().String()))
	}
	return strings.Join(fields, ", ")
}

// lastKeyOf returns the key of the last changes from a topic, or "" if none had a key.
func (w *writer) lastKeyOf(topic string) string {
	if w.buffer != nil && w.buffer.keyOfTopic[topic] != "" {
		return w.buffer.keyOfTopic[topic]
	}
	return w.progress.Keys[topic].Key
}

// startAgain is the remedy if the topic does not tell the order of changes.
const startAgain = "Stop the connector, drop the table (penstock lake drop), set the offsets of its topics to the end " +
	"(penstock connector offsets set --to latest --topic), resume, and have the source load the table again " +
	"(penstock connector snapshot)"

// noteTurningPoints adds those of the buffer to a table's progress. It returns an error if records of the buffer come too late.
func (w *writer) noteTurningPoints(p *progress) error {
	for tp, s := range w.buffer.spans {
		if err := w.checkOrder(p, tp, s); err != nil {
			return connectapi.DataError(err)
		}
	}

	for tp, s := range w.buffer.spans {
		key, noted := w.buffer.keyOfTopic[tp.Topic], p.Keys[tp.Topic]
		if key != "" && key != noted.Key {
			p.Keys[tp.Topic] = turningPoint{Partition: tp.Partition, Time: s.firstTime, Key: key}
		}
		if truncation := w.buffer.truncation; truncation != nil && truncation.span == s {
			p.Truncations[tp.Topic] = turningPoint{Partition: tp.Partition, Time: w.buffer.truncationTime}
		}
	}
	return nil
}

func (w *writer) checkOrder(p *progress, tp connectapi.TopicPartition, s *span) error {
	key := w.buffer.keyOfTopic[tp.Topic]
	if noted, exists := p.Keys[tp.Topic]; exists && key != "" && key != noted.Key && noted.isOvertaking(tp.Partition, s) {
		return fmt.Errorf("the key of topic %s has changed from (%s) to (%s), which has moved rows to other partitions. "+
			"Table %s has newer changes already, and those in partition %d would undo them. %s",
			tp.Topic, key, noted.Key, w.name, tp.Partition, startAgain)
	}

	// The buffer's own truncation was checked against the buffer when it came, but the table may have got rows since.
	if truncation := w.buffer.truncation; truncation != nil {
		if truncation.span == s && p.hasOtherThan(tp) || truncation.span != s && s.firstTime <= w.buffer.truncationTime {
			return fmt.Errorf("table %s: %w", w.name, errTruncationOrder)
		}
	}
	for topic, noted := range p.Truncations {
		if topic != tp.Topic && s.firstTime <= noted.Time || noted.isOvertaking(tp.Partition, s) {
			return fmt.Errorf("table %s: %w", w.name, errTruncationOrder)
		}
	}
	return nil
}

var errTruncationOrder = errors.New("the source's table was truncated, but the rows come from several topics or partitions, " +
	"so it is not known which of them came before. " + startAgain)

// checkTruncation returns an error if it is not known which rows came before a truncation.
func (w *writer) checkTruncation(e *event) error {
	if w.progress.hasOtherThan(e.partition()) {
		return errTruncationOrder
	}
	if w.buffer != nil {
		for tp := range w.buffer.spans {
			if tp != e.partition() {
				return errTruncationOrder
			}
		}
	}
	if w.source.table == severalTables {
		return errMergedTruncation
	}
	return nil
}

// checkNameClash returns an error if the names of two topics lead to this table by chance. Their rows would replace each other.
func (w *writer) checkNameClash(p *progress) error {
	router := w.task.settings.router
	if !router.namesAfterTopics() || w.buffer.key == nil {
		return nil
	}

	topics := p.allTopics()
	for tp := range w.buffer.spans {
		topics = append(topics, tp.Topic)
	}
	for tp, s := range w.buffer.spans {
		i := slices.IndexFunc(topics, func(other string) bool { return other != tp.Topic && router.tableOfTopic(other) == w.name })
		if i >= 0 && !s.isRouted {
			return connectapi.ConfigErrorf("iceberg.tables.namespace",
				"the topics %s and %s both lead to table %s, where their rows would "+
					"replace each other. Leave the key out, or rename one with the transform RegexRouter. To merge them, "+
					"name the table in iceberg.tables", topics[i], tp.Topic, w.name)
		}
	}
	return nil
}
