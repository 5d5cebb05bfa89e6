package elasticsearch

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/conditions"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

func TestKeyFieldsThatAreTheWholeKeyGetNoWarning(t *testing.T) {
	r := newRun(t, index(t), realServer(t).URL, map[string]string{"key.fields": "line,id"})

	r.writeWithKey(t, "id", "line")

	r.checkNoWarning(t)
}

func TestStatusWarnsOfMarkedRowsWithoutTombstones(t *testing.T) {
	tier.In(t, tier.Full)
	row := func(id, isDeleted string) rec {
		return rec{key: text(id), value: jsonValue(`{"__deleted":%q}`, isDeleted)}
	}
	run := func(onNull string, records ...rec) *run {
		r := newRun(t, index(t), realServer(t).URL, map[string]string{"behavior.on.null.values": onNull})
		r.write(t, records...)
		r.flush(t)
		return r
	}

	kept := run("delete", row("a", "false"), row("a", "true"), row("b", "false"))
	deleted := run("delete", row("a", "true"), row("a", "true"), rec{key: text("a")}, row("b", "false"))
	keptOnPurpose := run("ignore", row("a", "true"), row("b", "false"))

	kept.expectDataLoss(t, table.CodeDeletesLost, conditions.SubjectOf(kept.topic, kept.topic), "")
	deleted.checkNoWarning(t)
	keptOnPurpose.checkNoWarning(t)
}

func TestKeyFieldsHaveNoEffectOnAKeyOfOneValue(t *testing.T) {
	r := newRun(t, index(t), realServer(t).URL, map[string]string{"key.fields": "mail"})

	r.write(t, rec{key: text("a"), value: jsonValue(`{"mail":"b"}`)})
	r.flush(t)

	r.expectCondition(t, conditions.SettingUnused, connectapi.Subject{Topic: r.topic, Setting: "key.fields"})
}
