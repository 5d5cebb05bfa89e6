package captures

import (
	"slices"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/connectors/postgres/internal/shapes"
	"github.com/penstockio/penstock/connectors/postgres/internal/values"
)

var (
	unmappedColumn = cdc.Loss{
		Keep:       values.AsText + ", or set include.unknown.datatypes=true for the bytes of its text",
		Instead:    "leave it out, name it in column.exclude.list. To leave out all such columns",
		AcceptedBy: []cdc.Choice{{Key: "include.unknown.datatypes", Value: "false"}},
	}

	// unmappedArray is for the arrays that include.unknown.datatypes=true does not send.
	unmappedArray = cdc.Loss{
		Keep:       values.AsText + ", or set text.fallback=true for an array of strings",
		Instead:    unmappedColumn.Instead,
		AcceptedBy: []cdc.Choice{{Key: "text.fallback", Value: "false"}, unmappedColumn.AcceptedBy[0]},
	}

	generatedColumn = cdc.Loss{
		Keep:    "use a pipeline, or for a stored column PostgreSQL 18 and a publication with publish_generated_columns = stored",
		Instead: "leave it out, name it in column.exclude.list, or remove it from column.include.list",
	}

	deferrableKey = cdc.Loss{
		Keep:    "choose columns that are always unique with message.key.columns, or use a pipeline",
		Instead: "go on because no two rows ever share the key, name its own columns in message.key.columns",
	}
)

// FindLosses returns an error for each column that the events of a capture would lack, and for a key under which they may lose
// rows. It leaves out what the user has accepted. unsent are the generated columns that the WAL lacks.
func (c *Factory) FindLosses(result *Capture, sh shapes.Shape, unsent []server.Column) (errs []error) {
	s, id, sent := c.settings, result.Events.ID, result.Names()
	check := func(l cdc.Loss, format string, args ...any) {
		if err := s.CheckLoss(l, format, args...); err != nil {
			errs = append(errs, err)
		}
	}

	for _, column := range sh.Relation.Columns {
		if t := c.TypeOf(column.Type); !slices.Contains(sent, column.Name) && result.Rules.Sends(column.Name) {
			loss := unmappedColumn
			if values.NeedsTextFallback(t) {
				loss = unmappedArray
			}
			check(loss, "column %s.%s would be left out: its type %s has no mapping", id, column.Name, t.Name)
		}
	}
	for _, column := range unsent {
		if result.Rules.Sends(column.Name) {
			check(generatedColumn, "column %s.%s would be left out: it is generated, and the WAL lacks it", id, column.Name)
		}
	}

	// Without REPLICA IDENTITY FULL, such a table has either no updates, or another key.
	d := sh.Definition
	isDeferrable := d != nil && d.IsKeyDeferrable && slices.Equal(result.Events.KeyNames, d.Names(d.Key))
	if isDeferrable && s.Streams && sh.Relation.Identity == pgoutput.IdentityFull && len(s.ConfiguredKey(id, sh.Names())) == 0 {
		check(deferrableKey, "the key of table %s is DEFERRABLE: consumers lose a row if two have the same key for a moment, "+
			"as in UPDATE SET id = id + 1", id)
	}
	return errs
}
