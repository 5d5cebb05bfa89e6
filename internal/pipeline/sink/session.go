package sink

import (
	"context"
	"errors"
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
	"github.com/penstockio/penstock/internal/pipeline/follow"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/requests"
	"github.com/penstockio/penstock/internal/pipeline/requests/cutovers"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
	"github.com/penstockio/penstock/internal/pipeline/sink/abilities"
	"github.com/penstockio/penstock/internal/pipeline/sink/rowbuffer"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
)

// NewSession returns a session for [connectapi.Sink.OpenScanner], which closes the target with itself. If the target is a
// [replica.Scanner], the worker can verify its tables in the session. If it is a [replica.Loader], the worker can write ranges.
func NewSession(cfg replica.Config, target replica.Target) connectapi.Scanner {
	s := newParts(cfg, abilities.Of(target)).newSession()
	s.messages.Writer = &s.ranges

	s.router = requests.Router{
		requests.Reads:   reads.Handler(s.handle).Serve,
		requests.Loads:   requests.WithoutRows(s.messages.Scan),
		requests.Objects: requests.WithoutRows(dbobjects.Handler(s.handleObjects).Serve),
	}
	plans.OfTarget.Handle(s.router, func(ctx context.Context, r plans.Request) (result plans.Target, err error) {
		result.Replicas, err = s.planner.plan(ctx, &r.Plan)
		if err == nil {
			result.RoundTrip = plans.MeasureRoundTrip(ctx, target)
		}
		return result, err
	})
	cutovers.Validate.Handle(s.router, s.validate)
	cutovers.SetSequences.Handle(s.router, s.setSequences)
	copies.AddRows.Handle(s.router, s.addRows)
	cutovers.AddDeferred.Handle(s.router, s.addDeferred)
	cutovers.HandOver.Handle(s.router, s.handOver)
	s.handleTags()
	s.handleErasures()
	return s
}

type scanSession struct {
	*setup
	catalog *catalog

	router   requests.Router
	planner  planner
	ranges   rangeSession
	messages load.WriterSession

	topic      string
	definition *tablestream.Definition
	leftOut    tablestate.LeftOutRows // as findEncoder has found them
}

func (s *scanSession) Scan(ctx context.Context, request []byte, send func([]byte) error) ([]byte, error) {
	result, err := s.router.Scan(ctx, request, send)
	if connectapi.IsUnreachable(err) {
		err = connectapi.NotConnectedError(err)
	}
	return result, err
}

func (s *scanSession) Close(ctx context.Context) error {
	s.ranges.Discard()
	s.messages.Close()
	return s.target.Close(ctx)
}

func (s *scanSession) handle(ctx context.Context, r *reads.Request, out *reads.Output) (result reads.Result, err error) {
	if r.Op == reads.OpOpen {
		s.topic = r.Topic
		if s.definition, err = s.designer.Customize(r.Definition); err != nil {
			return result, err
		}
	}
	if s.definition == nil {
		return result, errors.New("the session has no table")
	}
	l, err := s.findEncoder(ctx)
	if err != nil {
		return result, err
	}

	columns := slices.Clone(l.Columns[:len(s.definition.Columns)])
	for _, role := range []replica.Role{replica.RoleDeleted, replica.RoleOriginals} {
		if c := l.ColumnWith(role); c != nil {
			columns = append(columns, *c)
		}
	}

	if keeper := s.target.OriginalKeeper; keeper != nil && s.definition.Dialect != "" {
		if err := keeper.CompareExactly(ctx, l.Table, s.definition, columns); err != nil {
			return result, err
		}
	}

	if err := s.noteDetails(ctx, l, columns); err != nil {
		return result, err
	}

	switch r.Op {
	case reads.OpOpen:
		if converter := s.target.Converter; converter != nil {
			if err := converter.NoteNormalForms(ctx, l.Table, columns); err != nil {
				return result, err
			}
		}
		for i, c := range l.Shape.SourceColumns() {
			limits := rowbuffer.LimitsOf(s.target, l.Table, c.Column())
			limits.Forms, limits.NormalForm = string(columns[i].Forms), string(columns[i].NormalForm)

			// The engine converts this column itself, and stops at a value that does not fit. So the target has replaced no
			// value, and its limits do not apply.
			if cast := l.Casts[i]; cast != nil {
				limits = table.Limits{NormalForm: string(cast.NormalForm())}
			}
			limits.Details = sourceDetails(l, columns, i)
			limits.StoredForms, limits.KeepsOriginals = string(l.FormsOf(i)), s.canKeepOriginals(l.Table)
			result.Limits = append(result.Limits, limits)
		}
		if l.HasSourceKey() {
			result.LeftOut = s.leftOut.Keys()
		}
		return result, s.target.Scanner.CheckColumns(ctx, l.Table, l.Columns)
	case reads.OpRangeRows:
		result.RangeRows, err = s.rangeRows(ctx, l)
		return result, err
	case reads.OpDigests, reads.OpRows:
		return result, s.scanRows(ctx, storedScan{encoder: l, columns: columns, keys: r.Range}, out)
	}
	return result, fmt.Errorf("a sink has no operation %.40q", r.Op)
}

// findEncoder returns the encoder of the replica, if that follows the session's definition.
func (s *scanSession) findEncoder(ctx context.Context) (*rowbuffer.Encoder, error) {
	switch {
	case s.cfg.Mode == replica.History:
		return nil, fmt.Errorf("%w: a history has changes, and no current rows", tablescan.ErrNoRows)
	case s.target.Scanner == nil:
		return nil, fmt.Errorf("%w: its plugin reads no current rows", tablescan.ErrUnsupported)
	}

	for _, name := range s.designer.TableNames(s.definition.Name) {
		name = s.shared.NameOf(name, s.topic)
		t, err := s.catalog.inspect(ctx, name)
		switch state := &t.state; {
		case err != nil:
			return nil, err
		case !t.exists || state.Owner != s.cfg.Owner || state.Topic != s.topic:
		case state.Phase() != follow.Streaming || state.Live == nil || !state.Live.IsFor(s.definition):
			return nil, tablescan.ErrChanged
		default:
			s.leftOut = state.LeftOut.Live
			return t.newEncoder(name, state.Live, false)
		}
	}
	return nil, tablescan.ErrMissing
}

func (s *scanSession) scanRows(ctx context.Context, scan storedScan, out *reads.Output) (err error) {
	if scan.filter, err = out.Begin(s.definition); err != nil {
		return err
	}

	indexOf := func(role replica.Role) int {
		return slices.IndexFunc(scan.columns, func(c replica.Column) bool { return c.Role == role })
	}
	count, deletedAt, originalsAt := len(s.definition.Columns), indexOf(replica.RoleDeleted), indexOf(replica.RoleOriginals)

	var object []byte
	return s.scanAsSource(ctx, scan, func(row *tablescan.Row) error {
		isDeleted := deletedAt >= 0 && string(row.Text(deletedAt)) == "true"
		if originalsAt >= 0 {
			object = append(object[:0], row.Text(originalsAt)...)
		}
		if row.Truncate(count); isDeleted || !scan.filter.Accepts(row) {
			return nil
		}

		row.CheckVectors(s.definition)
		if len(object) > 0 {
			addOriginalsTo(row, object, scan.columns[:count])
		}
		return out.Add(row)
	})
}
