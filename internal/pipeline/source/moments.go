package source

import (
	"context"

	"github.com/penstockio/penstock/internal/pipeline/requests/tags"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// sendMoment handles [tags.SendMoment]. Requests run between two transactions, so in each topic the record follows
// exactly the same transactions.
func (s *scanSession) sendMoment(ctx context.Context, moment tags.Moment) (tags.Sent, error) {
	e := s.engine
	return onTask(ctx, e, atEndOfLog, func(ctx context.Context, _ Log) (sent tags.Sent, _ error) {
		awaitsCascade := e.Cascades.HeldBarriers(e.Cascades)
		for _, stream := range e.streams.sorted() {
			table := tags.Table{Topic: stream.route.Topic, Name: stream.name}
			switch {
			case stream.isSilent || stream.isDropped():
				continue
			case stream.definition == nil || !stream.isFlowing() || stream.isInvalid:
				sent.Halted = append(sent.Halted, table)
				continue
			case stream.document != nil:
				table.Inconsistency = "joined documents are read after their changes, so they may be older or newer"
			case awaitsCascade[table.Topic] != 0:
				table.Inconsistency = "a foreign key cascade that the binlog lacks was not repaired yet"
			case stream.migration() != nil:
				table.Inconsistency = migrationReason + ", which was not verified yet"
			}

			header := streamformat.Header{Kind: streamformat.Describe, Position: e.out.position(describeSlot), Moment: moment.ID}
			e.out.send(stream, header, nil)
			sent.Tables = append(sent.Tables, table)
			if err := e.outbox.FlushIfFull(ctx); err != nil {
				return sent, err
			}
		}
		return sent, e.outbox.Flush(ctx)
	})
}
