package sink

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
)

// With --append and --upsert, a copy loads its rows into tables that an [abilities.Appender] keeps beside those of the user. To
// the engine these are new tables, which need no swap. So the copy has no second step. Instead, its cutover adds their rows to
// the user's tables in one commit, and drops them.

// planExisting adds to the plan of a copy what the target knows about the user's table: the kinds of its columns, and whether
// it is in a database that the copy reads.
func (pl *planner) planExisting(ctx context.Context, p *plans.PlannedReplica, stream plans.PlannedStream, sources []string) error {
	target, d := pl.wholeTables(), stream.Definition
	if target.ColumnMatcher == nil {
		return nil
	}

	// The types of a table that a failed copy has left are not the user's. planTable has reported any error.
	found, err := pl.catalog.find(ctx, stream.Topic, d)
	if isLeftOver := err == nil && found.state.Copy == tablestate.CopyCreating; isLeftOver && target.Appender == nil {
		return nil
	}

	t := pl.designer.Evolve(nil, d).Next.Table()
	t.Name = pl.designer.TableNames(d.Name)[0]
	matched, err := target.ColumnMatcher.MatchColumns(ctx, t)
	p.ColumnKinds, p.RefusesNull = matched.Kinds, matched.RefusesNull
	if err != nil || target.Appender == nil || target.DatabaseIdentifier == nil || len(sources) == 0 {
		return err
	}

	identity, err := target.DatabaseIdentifier.IdentifyDatabase(ctx, t.Name.Namespace)
	p.IsInSource = slices.ContainsFunc(strings.Split(identity, "\n"), func(line string) bool { return slices.Contains(sources, line) })
	return err
}

// addRows responds to [copies.AddRows]. An error after which no table has changed becomes the result's Refusal. Only a commit
// whose outcome is unknown fails the request, so that the user is told that the rows may be there.
func (s *scanSession) addRows(ctx context.Context, r copies.Staged) (result copies.Added, _ error) {
	appender := s.wholeTables().Appender
	_, own, err := s.openCutover(ctx)
	switch {
	case err != nil:
	case appender == nil:
		err = errors.New("it has staged no rows for existing tables")
	case len(own.Current) != r.Tables:
		err = errors.New("another copy has taken over the staged rows of a table. Run only one at a time")
	default:
		result, err = appender.AddRows(ctx, own.Current)
	}

	if err != nil && !errors.Is(err, copies.ErrUnconfirmed) {
		result, err = copies.Added{Refusal: err.Error()}, nil
	}
	return result, err
}
