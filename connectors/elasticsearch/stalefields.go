package elasticsearch

import (
	"fmt"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// An upsert changes only the fields that a record has. So documents keep the value of a column that was dropped, renamed or
// excluded, whatever is sent later.

// checkStaleFields warns if the rows of a table have lost a column, and are written as upserts. Other records may be partial on
// purpose. The caller holds writeMu.
func (t *task) checkStaleFields(topic, index string, schema *connectapi.Schema) {
	if t.set.writeOp != opUpdate || schema == nil || t.rowSchemas[topic] == schema || !strings.HasSuffix(schema.Name(), ".Value") {
		return
	}
	before := t.rowSchemas[topic]
	t.rowSchemas[topic] = schema
	if before == nil {
		return
	}

	var lost []string
	for _, field := range before.Fields() {
		if schema.FieldIndex(field.Name) < 0 {
			lost = append(lost, field.Name)
		}
	}
	if len(lost) > 0 {
		t.warnings.set("stale fields of "+topic, fmt.Sprintf("%sindex %s keeps the old values of %s, which topic %s no longer has, "+
			"because write.method=UPSERT removes no field. Rebuild it: penstock connector reload %s --from-snapshot SOURCE",
			connectapi.LastingPrefix, servedNameOf(index), strings.Join(lost, ", "), topic, t.set.sinkName()))
	}
}
