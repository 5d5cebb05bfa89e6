package buffers

import (
	"errors"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/tableformats/internal/progress"
	"github.com/penstockio/penstock/connectors/tableformats/internal/settings"
)

// The changes of a row are in order because they are all in one partition of one topic. This file finds the cases in which
// they are not, before a commit would leave wrong rows in the table.

// NoteTurningPoints adds those of the buffer to a table's progress. It returns an error if records of the buffer come too late.
func (b *Buffer) NoteTurningPoints(table string, p *progress.Progress) error {
	for tp, s := range b.Spans {
		if err := b.checkOrder(table, p, tp, s); err != nil {
			return connectapi.DataError(err)
		}
	}

	for tp, s := range b.Spans {
		key, noted := b.KeyOfTopic[tp.Topic], p.Keys[tp.Topic]
		if key != "" && key != noted.Key {
			p.Keys[tp.Topic] = progress.TurningPoint{Partition: tp.Partition, Time: s.firstTime, Key: key}
		}
		if truncation := b.Truncation; truncation != nil && truncation.span == s {
			p.Truncations[tp.Topic] = progress.TurningPoint{Partition: tp.Partition, Time: b.truncationTime}
		}
	}
	return nil
}

func (b *Buffer) checkOrder(table string, p *progress.Progress, tp connectapi.TopicPartition, s *Span) error {
	key := b.KeyOfTopic[tp.Topic]
	if noted, exists := p.Keys[tp.Topic]; exists && key != "" && key != noted.Key && noted.IsOvertaking(tp.Partition, s.firstTime) {
		return fmt.Errorf("the key of topic %s has changed from (%s) to (%s), which has moved rows to other partitions. "+
			"Table %s has newer changes already, and those in partition %d would undo them. %s",
			tp.Topic, key, noted.Key, table, tp.Partition, settings.StartAgain)
	}

	// The buffer's own truncation was checked against the buffer when it came, but the table may have got rows since.
	if truncation := b.Truncation; truncation != nil {
		if truncation.span == s && p.HasOtherThan(tp) || truncation.span != s && s.firstTime <= b.truncationTime {
			return fmt.Errorf("table %s: %w", table, ErrTruncationOrder)
		}
	}
	for topic, noted := range p.Truncations {
		if topic != tp.Topic && s.firstTime <= noted.Time || noted.IsOvertaking(tp.Partition, s.firstTime) {
			return fmt.Errorf("table %s: %w", table, ErrTruncationOrder)
		}
	}
	return nil
}

// ErrTruncationOrder means that a truncation and rows have come through different partitions.
var ErrTruncationOrder = errors.New("the source's table was truncated, but the rows come from several topics or partitions, " +
	"so it is not known which of them came before. " + settings.StartAgain)
