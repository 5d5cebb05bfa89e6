package source

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/requests"
	"github.com/penstockio/penstock/internal/pipeline/requests/migrations"
)

// An online migration replaces a table by a copy that should have the same rows, but the log can't prove that. So the table
// streams on, and is stored as unverified until the worker has compared and repaired it. Its status holds back the barriers
// meanwhile, so that neither a cutover nor sync --once takes the targets for equal.

const migrationReason = "an online migration has replaced the table"

// migration is what a table stores while it waits for its verification. All such members of a stream have the same one.
type migration struct {
	ID      string   `json:"id"`
	Barrier int64    `json:"barrier"`          // the last that was sent before it, and at least 1
	Loaded  []string `json:"loaded,omitempty"` // see migrations.Table
}

// migration returns the one whose verification the stream waits for, or nil.
func (s *tableStream) migration() *migration {
	for _, t := range s.members {
		if t.Unverified != nil {
			return t.Unverified
		}
	}
	return nil
}

// setMigration replaces the migration of a stream's unverified members. With nil, they count as verified.
func (set *Streams) setMigration(s *tableStream, m *migration) {
	for _, t := range s.members {
		if t.Unverified != nil {
			t.Unverified = m
			set.tables.store.note(t)
		}
	}
}

// NoteMigrated records that a copy has replaced a table. The table is verified, or else resynced.
func (l *Loads) NoteMigrated(name tablestream.Name) {
	t := l.tables.find(name, 0)
	if t == nil || t.stream == nil {
		return
	}
	if t.stream.isSilent || !t.stream.isFlowing() || l.IsLoading(name) || l.settings.LoadsOnRequest {
		l.streams.rewrite(t, migrationReason)
		return
	}

	m := &migration{ID: rand.Text()[:16], Barrier: max(l.state.Barrier, 1)}
	if earlier := t.stream.migration(); earlier != nil {
		m.Barrier = earlier.Barrier
	}
	t.Unverified = m
	l.streams.setMigration(t.stream, m)

	t.stream.noteChange(nil) // a repair must not send the rows that it has read from the old table
	l.streams.documents.ReloadThoseOf(name, migrationReason)
	l.statuses.noteOutdated()
}

// noteWholeLoad is called when all rows of a stream are about to be loaded into some targets, or without any into all.
func (set *Streams) noteWholeLoad(s *tableStream, targets []string) {
	switch m := s.migration(); {
	case m == nil:
	case len(targets) == 0:
		set.setMigration(s, nil)
	default:
		m.Loaded = slices.Compact(slices.Sorted(slices.Values(slices.Concat(m.Loaded, targets))))
		set.setMigration(s, m)
	}
}

func (set *Streams) unverified() []*tableStream {
	return slices.DeleteFunc(set.sorted(), func(s *tableStream) bool { return s.isSilent || s.migration() == nil })
}

// showMigrations asks the worker to verify the migrated tables, and adds their barriers to those that are held back.
func (st *StatusTable) showMigrations(held map[string]int64) {
	var names []string
	for _, s := range st.streams.unverified() {
		barrier := s.migration().Barrier
		held[s.route.Topic] = min(barrier, cmp.Or(held[s.route.Topic], barrier))
		names = append(names, s.name.String())
	}

	if len(names) == 0 {
		st.status.Clear(migrations.CodeUnverified, connectapi.Subject{})
		return
	}

	st.status.Set(connectapi.Condition{
		Code:     migrations.CodeUnverified,
		Severity: connectapi.SeverityInfo,
		Message: fmt.Sprintf("an online migration has replaced %.800s. The changes stream on while the rows are verified and "+
			"repaired. To speed that up, raise loads.rows_per_second", strings.Join(names, ", ")),
	})
}

// listMigrated handles [migrations.List].
func (s *scanSession) listMigrated(ctx context.Context, _ requests.None) (migrations.Tables, error) {
	e := s.engine
	return onTask(ctx, e, atOnce, func(context.Context, Log) (list migrations.Tables, _ error) {
		for _, stream := range e.streams.unverified() {
			m := stream.migration()
			list.Tables = append(list.Tables, migrations.Table{Topic: stream.route.Topic, ID: m.ID, Loaded: m.Loaded})
		}
		return list, nil
	})
}

// endMigrated handles [migrations.End].
func (s *scanSession) endMigrated(ctx context.Context, o migrations.Outcome) (requests.None, error) {
	e := s.engine
	return onTask(ctx, e, atOnce, func(ctx context.Context, _ Log) (none requests.None, _ error) {
		stream := e.streams.byTopic[o.Topic]
		if stream == nil {
			return none, nil
		}

		m := stream.migration()
		isLoaded := func(target string) bool { return slices.Contains(m.Loaded, target) }
		switch {
		case m == nil || m.ID != o.ID || isLoaded(o.Verified) || slices.ContainsFunc(o.Reloads, isLoaded): // it is outdated
		case len(o.Reloads) > 0:
			const reason = migrationReason + ", and no target can be verified"
			e.loads.request(stream, load.Request{Targets: o.Reloads, Reason: reason})
		default:
			e.streams.setMigration(stream, nil)
		}

		e.Statuses.Publish()
		return none, e.outbox.Flush(ctx)
	})
}
