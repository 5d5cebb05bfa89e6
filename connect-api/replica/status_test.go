package replica_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
)

func (m *memory) failWith(err error) { m.delay = func(context.Context) error { return err } }

func TestALoadedTableThatWaitsForItsNextAttemptIsNotLoading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMemory(true)
		p := newPipeline(t, loadingMemory{m})
		p.load("a", 1, 1)

		m.failWith(replica.ErrConflict)
		p.insert("a", 2)
		p.deliver()
		p.commit(true)

		if got := p.statusOf("a"); got.State != connectapi.TableStreaming {
			t.Errorf("the status is %+v", got)
		}
	})
}

func TestAHaltedTableSaysWhatReadersSeeAndWhatHelps(t *testing.T) {
	locked, refused := &replica.BlockedError{Err: errors.New("locked")}, table.Reject(errors.New("refused"))
	for name, c := range map[string]struct {
		mode     string
		isLoaded bool
		err      error

		state  connectapi.TableState
		rows   connectapi.VisibleRows
		remedy connectapi.TableRemedy
	}{
		"a lock":                   {replica.Mirror, true, locked, connectapi.TablePaused, connectapi.RowsComplete, ""},
		"a lock in the first load": {replica.Mirror, false, locked, connectapi.TablePaused, connectapi.RowsIncomplete, ""},
		"a history refuses its row": {
			replica.History, true, refused, connectapi.TableFailed, connectapi.RowsComplete, connectapi.RemedySkipWaiting,
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newMemory(true)
				p := newPipeline(t, loadingMemory{m})
				p.config.Mode = c.mode
				p.restart()
				p.beginLoad("a", 1)
				p.writeRange("a", 1, 1)
				if c.isLoaded {
					p.endLoad("a", 1)
				}

				m.failWith(c.err)
				p.insert("a", 2)
				p.run()

				if got := p.statusOf("a"); got.State != c.state || got.VisibleRows != c.rows || got.Remedy != c.remedy {
					t.Errorf("the status is %+v", got)
				}
			})
		})
	}
}
