package source

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/mongodb/internal/server"
)

const (
	pageEvents = 4096 // the server also ends a response at 16 MiB
	pageWait   = 100 * time.Millisecond
)

// errStreamEnded is for a stream whose database or collection was dropped, or which the driver has resumed by itself, perhaps on
// another replica set.
var errStreamEnded = errors.New("the change stream has to be opened again")

// page is one response of the server.
type page struct {
	events []bson.Raw
	token  bson.Raw // after them; may be nil
	err    error    // after them
}

// stream is a [cdc.Stream]. A goroutine fetches the next page while the driver's goroutine passes on the present one.
type stream struct {
	*task
	pages <-chan page
	page  page

	isIdle bool // the last page had no events
	writer changeWriter
}

// Follow implements [cdc.Log].
func (t *task) Follow(ctx context.Context, run func(cdc.Stream) error) error {
	if err := t.followExclusions(); err != nil || len(t.state.ConsistentJobs) > 0 {
		return err
	}
	if err := t.checkTimeSeries(ctx); err != nil {
		return err
	}
	return t.withStream(ctx, func(s *stream) error { return run(s) })
}

func (t *task) withStream(ctx context.Context, run func(*stream) error) error {
	if t.isCopy() {
		return run(&stream{task: t, isIdle: true})
	}
	if err := t.checkIdentity(ctx); err != nil {
		return err
	}
	changes, err := t.watch(ctx, t.position)
	if err != nil {
		return err
	}
	defer server.Close(changes)

	var fetching sync.WaitGroup
	defer fetching.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	pages := make(chan page)
	fetching.Go(func() {
		for cursor := changes.ID(); ; {
			next := fetchPage(ctx, changes, cursor)
			select {
			case pages <- next:
			case <-ctx.Done():
			}
			if next.err != nil {
				return
			}
		}
	})
	return run(&stream{task: t, pages: pages})
}

func fetchPage(ctx context.Context, changes *mongo.ChangeStream, cursor int64) (p page) {
	for changes.TryNext(ctx) {
		if p.events = append(p.events, bytes.Clone(changes.Current)); changes.RemainingBatchLength() == 0 {
			break
		}
	}

	switch err := cmp.Or(changes.Err(), ctx.Err()); {
	case err != nil:
		return page{err: err}
	case changes.ID() == 0:
		p.err = errStreamEnded
	case changes.ID() != cursor:
		return page{err: errStreamEnded}
	default:
		p.token = bytes.Clone(changes.ResumeToken())
	}
	return p
}

// ReadNext implements [cdc.Stream].
func (s *stream) ReadNext(ctx context.Context, patience time.Duration) error {
	if len(s.page.events) == 0 {
		select {
		case s.page = <-s.pages:
			s.isIdle = len(s.page.events) == 0
		case <-time.After(patience):
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}

	for ; len(s.page.events) > 0; s.page.events = s.page.events[1:] {
		if s.driver.Writer().IsFull() {
			return s.driver.Writer().Flush(ctx)
		}
		if err := s.handle(s.page.events[0]); err != nil {
			return err
		}
	}

	if s.page.token == nil {
		return s.page.err
	}
	at, err := timeOf(s.page.token)
	if err == nil && !at.Before(s.position.time) {
		s.position.advance(s.page.token, at)
	}
	return err
}

// Lag implements [cdc.Stream].
func (s *stream) Lag(map[string]float64) (lag cdc.Lag, _ error) {
	if !s.isIdle {
		lag.Seconds = max(time.Now().Unix()-int64(s.position.time.T), 0)
	}
	return lag, nil
}

// hasRead reports whether all events up to a time were read. Those of a transaction have the same one.
func (s *stream) hasRead(end bson.Timestamp) bool {
	return s.position.time.After(end) || s.isIdle && s.position.time == end
}

// FindEnd implements [sourcedb.EndFinder]. It also finds the collections that are new and empty, of which the stream does not tell.
func (s *stream) FindEnd() (func() (bool, error), error) {
	captured, err := s.Tables()
	if err != nil {
		return nil, err
	}
	end, err := s.clusterTime(s.ctx)

	isDefined := s.isCopy() // which keeps to its first collections
	return func() (bool, error) {
		if !s.hasRead(end) {
			return false, nil
		}
		if isDefined { // they may have been dropped since
			return true, nil
		}
		isDefined = true
		return true, cmp.Or(s.defineAll(captured), s.showUnreplicable())
	}, err
}
