package mysql

import (
	"context"
	"math/bits"
	"slices"
	"sync"
	"time"

	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// The stream waits while the definition for a table's first rows is verified, and after a start all busy tables have such rows. MySQL
// shows one definition in a round trip. So when a distant server is asked several times in a row, the other tables are verified
// too, over a few more connections. As always, a result only serves the rows that were logged before it was read.

const (
	distantRoundTrip = 5 * time.Millisecond
	minBurst         = 3
	maxAheadReaders  = 8
	tablesPerReader  = 8 // at least, since connecting takes about as many round trips

	// Most of thousands of tables rest. So each verification of a burst pays for only so many of them.
	tablesAheadPerVerification = 40
)

// verificationBurst counts the verifications that have followed each other without a pause.
type verificationBurst struct {
	length  int
	endedAt time.Time
}

// note is called after a verification, with its start and the time of one of its round trips. It returns how many
// tables may be verified ahead now, which is none unless the length of the burst has doubled.
func (b *verificationBurst) note(began time.Time, roundTrip time.Duration) (maxTables int) {
	if b.length++; roundTrip < distantRoundTrip || began.Sub(b.endedAt) > roundTrip {
		b.length = 1
	}
	b.endedAt = time.Now()

	if b.length%minBurst != 0 || bits.OnesCount(uint(b.length/minBurst)) != 1 {
		return 0
	}
	return b.length * tablesAheadPerVerification
}

// verifyAhead verifies definitions for the rows before a position that the log has reached, unless more than maxTables
// need that. A table that differs or can't be read is left to verifyForRows.
func (s *sender) verifyAhead(ctx context.Context, end binlog.Position, maxTables int) {
	tables := slices.DeleteFunc(slices.Clone(s.tables.Catalog.Tables()), func(t *schema.Table) bool {
		return t.IsSequence || !s.settings.IsCaptured(t.ID) || s.conn.Order.IsBefore(s.commit.Start, s.verified[t])
	})
	if len(tables) > min(maxTables, maxVerified/2) {
		return
	}

	var running sync.WaitGroup
	present, readers := make([]*schema.Table, len(tables)), min(len(tables)/tablesPerReader, maxAheadReaders)
	for first := range readers {
		running.Go(func() {
			conn, err := s.conn.Another(ctx)
			if err != nil {
				return
			}
			defer conn.Close()

			_ = conn.UnlessLocked(func() error {
				for i := first; i < len(tables); i += readers {
					definition, err := conn.DefinitionOf(tables[i].ID)
					if err != nil {
						return err
					}
					present[i] = definition.Table
				}
				return nil
			})
		})
	}
	running.Wait()

	for i, known := range tables {
		if present[i] != nil && known.ReadsLike(present[i]) {
			s.verified[known] = end
		}
	}
}
