package maintenance

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/store/batches"
	"github.com/penstockio/penstock/internal/wait"
)

// scrubInterval is the time from the beginning of one check to that of the next. A check takes longer if there is more
// data than the rate allows in this time.
const scrubInterval = 24 * time.Hour

// scrubber reads full segments and the index slowly, so that damage is known before somebody needs the data. It only
// reports damage: a damaged batch is refused when somebody reads it.
type scrubber struct {
	*common
	limiter rateLimiter
}

// repeat checks everything right after the start, and then once in each scrubInterval.
func (s *scrubber) repeat(ctx context.Context) {
	for ctx.Err() == nil {
		began := time.Now()
		if err := s.run(ctx); err != nil && ctx.Err() == nil {
			s.logger.Warn("checking the logs and the index in the background failed; the next check is due in a day",
				"error", err)
		}

		wait.Sleep(ctx, max(scrubInterval-time.Since(began), time.Minute))
	}
}

func (s *scrubber) run(ctx context.Context) error {
	pace := func(bytes int) error {
		s.metrics.scrubbedBytes.Add(float64(bytes))
		return s.limiter.wait(ctx, bytes)
	}

	found := s.missingSegments()
	mainEnd, coldEnd := s.Dir.Log.Durable(), s.Dir.ColdLog.Durable()
	for _, log := range []*commitlog.Log{s.Dir.Log, s.Dir.ColdLog} {
		for _, segment := range fullSegments(log, log.Durable()) {
			report, err := log.VerifySegment(segment.First, pace)
			if err != nil {
				return err
			}
			for _, damage := range report.Damage {
				s.Damage.Note(damage) // at once: the rest takes hours
				found = append(found, damage)
			}
		}
	}

	err := s.Batches.Index.Verify(pace)
	if damage := (*index.DamageError)(nil); errors.As(err, &damage) {
		s.Live.NoteIndexDamage(damage)
		err = nil
	}
	if err != nil {
		return err
	}

	s.Damage.Replace(found, append(s.filesFrom(index.StoreMain, mainEnd), s.filesFrom(index.StoreCold, coldEnd)...))
	s.metrics.lastScrub.SetToCurrentTime()
	return nil
}

// filesFrom returns the files of the segments that were not full when a log ended at a position.
func (s *scrubber) filesFrom(store uint8, end int64) (files []string) {
	for _, segment := range s.Batches.LogOf(store).Segments() {
		if segment.End >= end {
			files = append(files, s.Dir.SegmentPath(store, segment.First))
		}
	}
	return files
}

// missingSegments returns the segments whose file is not there though batches live in them. The logs alone can't tell
// them from those that were deleted to make space.
func (s *scrubber) missingSegments() (missing []commitlog.Damage) {
	for id, live := range s.Usage.Live() {
		if _, ok := s.Batches.LogOf(id.Store).SegmentOf(id.First); ok {
			continue
		}
		missing = append(missing, commitlog.Damage{
			File:   s.Dir.SegmentPath(id.Store, id.First),
			From:   id.First,
			To:     id.First,
			Reason: fmt.Sprintf("the segment is missing, and with it %d bytes of records", live),
		})
		if len(missing) == batches.MaxDamagedPlaces {
			break
		}
	}
	return missing
}
