package source

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
)

// A user writes a rule for the present name of a column, but the changes that wait for a target have the name that the column had
// when they were sent. A dry run tells the worker which names belong together. The stored tables have the renames that the task has
// read. A dry run reads no log, so for later renames it can only compare the stored tables with the database: a table that is gone
// may have any name now, and a column that is gone may be any new column of its table, or of a new table that resembles it.

// sentNames has the names in the stored tables, from before a dry run has defined the present ones.
type sentNames struct {
	formerStreams map[tablestream.Name]bool
	tables        []sentTable
}

type sentTable struct {
	present *sourceTable
	serial  int64
	stream  tablestream.Name
	columns []rules.Column
}

func readSentNames(ctx context.Context, c *Catalog) (sentNames, error) {
	sent := sentNames{formerStreams: map[tablestream.Name]bool{}}
	for serial, t := range c.bySerial {
		sent.tables = append(sent.tables, sentTable{t, serial, t.Stream, slices.Clone(t.Columns)})
	}
	if len(sent.tables) == 0 {
		return sent, nil
	}

	// A table only keeps the name before its last rename, so the older records are needed too.
	return sent, c.store.visit(ctx, func(_, _ string, value connectapi.Value) error {
		if value.IsNull() {
			return nil
		}

		var stored storedTables
		err := json.Unmarshal(value.Encoded(), &stored)
		for _, t := range stored.Tables {
			if t != nil {
				sent.formerStreams[t.FormerStream] = true
			}
		}
		return err
	})
}

// renames is called when the present tables are defined.
func (sent sentNames) renames(c *Catalog) (r plans.Renames) {
	added := maps.Clone(c.bySerial)
	for _, t := range sent.tables {
		delete(added, t.serial)
	}

	streams := maps.Clone(sent.formerStreams)
	for _, t := range sent.tables {
		if t.present.IsGone || t.present.Stream != t.stream {
			streams[t.stream] = true
		}
		r.Columns = append(r.Columns, rules.RenamedColumns(t.columns, t.present.Columns)...)

		for _, successor := range added {
			if t.present.IsGone && t.resembles(successor) {
				r.Columns = append(r.Columns, rules.RenamedColumns(t.columns, successor.Columns)...)
			}
		}
	}

	delete(streams, tablestream.Name{})
	for name := range streams {
		r.Streams = append(r.Streams, name.String())
	}
	return r
}

// resembles reports whether another table has at least half of the table's columns.
func (t sentTable) resembles(other *sourceTable) bool {
	lacking := slices.DeleteFunc(slices.Clone(t.columns), func(c rules.Column) bool { return other.Find(c.Name) >= 0 })
	return 2*len(lacking) <= len(t.columns)
}
