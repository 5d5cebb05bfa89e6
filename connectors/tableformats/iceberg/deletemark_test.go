package iceberg

import (
	"fmt"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connectors/tableformats/internal/rowops"
)

// withTransform returns a configuration with one transform. keys are pairs such as add.fields=op.
func withTransform(class string, keys ...string) config {
	c := config{"transforms": "t", "transforms.t.type": class, "predicates": "p", "predicates.p.type": "HasHeaderKey"}
	c["predicates.p.name"] = "h"
	for _, pair := range keys {
		key, value, _ := strings.Cut(pair, "=")
		c["transforms.t."+key] = value
	}
	return c
}

func TestAFieldDeletesItsRowOnlyIfItWasAddedForThat(t *testing.T) {
	const class, rewrite = "ExtractNewRecordState", "delete.tombstone.handling.mode=rewrite"
	asJSON := func(members string) record {
		r := jsonRecord(fmt.Sprintf(`{"id":1,%s}`, members))
		r.key = jsonRecord(`{"id":1}`).value
		return r
	}
	deleted, op := asJSON(`"__deleted":"true"`), asJSON(`"__op":"d"`)
	table := newSource(1, "id", integer, "__deleted", text)
	after := record{key: valueOf(table.key, 1), value: valueOf(table.row, 1, "true")}
	required := structOf("fruit.Value", "id", integer, "__deleted", text)
	widened := record{key: after.key, value: valueOf(required, 1, "true")}

	for name, c := range map[string]struct {
		config config
		record record
		want   rowops.Operation
	}{
		"envelope":                  {nil, table.insert(1, "true"), rowops.UpsertRow},
		"source only unwraps":       {nil, after, rowops.UpsertRow},
		"source rewrites":           {nil, widened, rowops.DeleteRow},
		"source rewrites JSON":      {nil, deleted, rowops.DeleteRow},
		"sink only unwraps":         {withTransform(class), deleted, rowops.UpsertRow},
		"sink adds another field":   {withTransform(class, "add.fields=table"), widened, rowops.UpsertRow},
		"sink takes the field":      {withTransform("ExtractField$Value", "field=after"), deleted, rowops.UpsertRow},
		"sink rewrites":             {withTransform(class, rewrite+"-with-tombstone"), deleted, rowops.DeleteRow},
		"sink rewrites, old key":    {withTransform(class, "delete.handling.mode=rewrite"), widened, rowops.DeleteRow},
		"sink unwraps some":         {withTransform(class, "predicate=p"), deleted, rowops.DeleteRow},
		"column __op":               {withTransform(class), op, rowops.UpsertRow},
		"column __op, other prefix": {withTransform(class, "add.fields=op", "add.fields.prefix="), op, rowops.UpsertRow},
		"added __op":                {withTransform(class, "add.fields=table, op"), op, rowops.DeleteRow},
		"column beside added __op": {
			withTransform(class, "add.fields=op"), asJSON(`"__deleted":"true","__op":"c"`), rowops.UpsertRow,
		},
	} {
		t.Run(name, func(t *testing.T) {
			task := newLake(t, c.config).start(config{"iceberg.tables.write-mode": "upsert"})

			task.write(c.record)

			b := task.Writers[tableName].Buffer
			if isKept := b != nil && b.Entries[0].Row != nil; isKept != (c.want == rowops.UpsertRow) {
				t.Errorf("the row is kept: %t", isKept)
			}
		})
	}
}
