package replica

import (
	"context"
	"fmt"

	"github.com/penstockio/penstock/connect-api/tablescan"
)

// Finisher is a [Target] whose tables an application can take over. Its sink declares [connectapi.Capabilities.CutsOver]. All
// methods are called in a session of their own, and may be called again after an interruption.
type Finisher interface {
	// ListTables returns the names of all tables that have a state, whoever owns them.
	ListTables(ctx context.Context) ([]Name, error)

	// Validate creates the constraints that are still missing, and checks the rows against all, including those of AddDeferred.
	// Further changes must remain possible. It returns all that the tables would lack in the end.
	Validate(ctx context.Context, tables []*Table) ([]tablescan.SchemaGap, error)

	// SetSequences gives the sequences of some tables the values that they have in the source.
	SetSequences(ctx context.Context, tables []*Table, values []tablescan.Sequence) error

	// AddDeferred creates what would have been in the way of changes, when the sink's tasks have ended for good. It returns
	// what the target has refused.
	AddDeferred(ctx context.Context, tables []*Table) ([]tablescan.SchemaGap, error)

	// HandOver removes the columns with a [Role] from some tables, then all else that the target keeps for them, and their states
	// last. A table that does not exist, or that the sink has not written yet, has no columns.
	HandOver(ctx context.Context, tables []*Table) error
}

// cutOver carries out a request of a cutover.
func (s *scanSession) cutOver(ctx context.Context, r *tablescan.Request) ([]tablescan.SchemaGap, error) {
	finisher, canFinish := s.target.(Finisher)
	if !canFinish || s.cfg.Mode != Mirror {
		return nil, fmt.Errorf("%w: only a mirror in a SQL database can be cut over", tablescan.ErrUnsupported)
	}

	names, err := finisher.ListTables(ctx)
	if err != nil {
		return nil, err
	}
	var own, current []*Table
	for _, name := range names {
		t, err := s.inspect(ctx, name)
		switch {
		case err != nil:
			return nil, fmt.Errorf("table %s: %w", name, err)
		case t.state.Owner != s.cfg.Owner:
		case !t.exists || t.state.Live == nil:
			own = append(own, &Table{Name: name})
		default:
			l, err := t.newLayout(name, t.state.Live, false)
			if err != nil {
				return nil, err
			}
			if own = append(own, l.Table); !t.state.IsDropped {
				current = append(current, l.Table)
			}
		}
	}

	switch r.Op {
	case tablescan.OpValidate:
		return finisher.Validate(ctx, current)
	case tablescan.OpSetSequences:
		return nil, finisher.SetSequences(ctx, current, r.Sequences)
	case tablescan.OpAddDeferred:
		return finisher.AddDeferred(ctx, current)
	default:
		return nil, finisher.HandOver(ctx, own)
	}
}
