package shapes

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/abilities"
)

// searchIndex is a target whose types show what it was told of a column.
type searchIndex struct{ replica.Target }

func (searchIndex) ColumnName(source string) string                        { return source }
func (searchIndex) Customize(*tablestream.Definition) []tablestream.Column { return nil }

func (searchIndex) ColumnType(c replica.Column) (string, table.Limits) {
	if c.Former != nil {
		return "after " + c.Former.Native, table.Limits{}
	}
	mapping, _ := c.Type.Schema.Parameter(tablestream.MappingParameter)
	return "new" + mapping, table.Limits{}
}

func TestATargetSeesTheStoredTypeOfAColumnThatChanges(t *testing.T) {
	ds := NewDesigner(replica.Config{Mode: replica.Mirror}, abilities.Of(searchIndex{}), replica.Traits{})
	row := func() *connectapi.Builder { return connectapi.NewStruct("").Field("id", connectapi.BytesSchema) }
	old := shapeOf(definitionOf(t, "a", row().Field("hash", connectapi.BytesSchema)))
	old.LastID, old.Columns[0].Native, old.Columns[1].Native = 2, "binary", "binary"

	d := definitionOf(t, "a", row().Field("hash", connectapi.OptionalBytesSchema).Field("added", connectapi.BytesSchema))
	next := ds.Evolve(old, d).Next

	for i, want := range []string{"binary", "after binary", "new"} {
		if c := next.Columns[i]; c.Native != want {
			t.Errorf("column %s has the type %q, want %q", c.Name, c.Native, want)
		}
	}
}

func TestAConvertedColumnKeepsItsMapping(t *testing.T) {
	cfg := replica.Config{Mode: replica.Mirror}
	must(t, cfg.UseTypes(`[{"column": "t.id", "to": "uuid"}]`, 0))
	mapped := connectapi.BytesSchema.Builder().Parameter(tablestream.MappingParameter, `{"boost":"2"}`).MustBuild()
	d := definitionOf(t, "a", connectapi.NewStruct("").Field("id", mapped))

	c := NewDesigner(cfg, abilities.Of(searchIndex{}), replica.Traits{}).Evolve(nil, d).Next.Columns[0].Column()

	if c.Type.Kind != table.UUID || c.Native != `new{"boost":"2"}` {
		t.Errorf("the target sees a %s with the type %s", c.Type, c.Native)
	}
}
