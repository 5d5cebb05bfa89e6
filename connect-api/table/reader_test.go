package table_test

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

func TestReaderTellsWhatARecordAsksFor(t *testing.T) {
	const source = `"source":{"connector":"mysql","db":"d","ts_ms":1}`
	var none connectapi.RecordShape
	unwrapped := connectapi.RecordShape{Unwrapped: connectapi.AllRecords, Markers: &connectapi.DeleteMarkers{}}

	for _, c := range []struct {
		shape      connectapi.RecordShape
		key, value string
		form       table.Form
		op         table.Op
	}{
		{none, `{"id":1}`, ``, table.Tombstone, table.Delete},
		{none, `{"id":1}`, `{"id":1}`, table.Plain, table.Append},
		{none, ``, `"text"`, table.Plain, table.Append},
		{none, ``, `{"op":"add","source":"web"}`, table.Plain, table.Append},
		{none, `{"id":1}`, `{"op":"c","after":{"id":1},` + source + `}`, table.Envelope, table.Insert},
		{none, `{"id":1}`, `{"op":"r","after":{"id":1},` + source + `}`, table.Envelope, table.Read},
		{none, `{"id":1}`, `{"op":"u","after":{"id":1},` + source + `}`, table.Envelope, table.Update},
		{none, `{"id":1}`, `{"op":"d","before":{"id":1},` + source + `}`, table.Envelope, table.Delete},
		{none, ``, `{"op":"t",` + source + `}`, table.Envelope, table.Truncate},
		{none, ``, `{"op":"m",` + source + `}`, table.Envelope, table.None},
		{none, `{"id":1}`, `{"id":1,"__deleted":"false"}`, table.Flattened, table.Upsert},
		{none, `{"id":1}`, `{"id":1,"__deleted":true}`, table.Flattened, table.Delete},
		{none, `{"id":1}`, `{"id":1,"__op":"d"}`, table.Flattened, table.Delete},
		{none, `{"other":1}`, `{"id":1,"__op":"d"}`, table.Plain, table.Append},
		{unwrapped, `{"id":1}`, `{"id":1,"__deleted":"true"}`, table.Flattened, table.Upsert},
	} {
		for _, mode := range []table.JSONMode{table.FlatJSON, table.NestedJSON} {
			var record connectapi.Record
			if c.key != "" {
				record.Key = jsonOf(c.key)
			}
			if c.value != "" {
				record.Value = jsonOf(c.value)
			}

			got, err := table.NewReader(c.shape, table.ReaderOptions{JSON: mode}).Read(&record)

			if err != nil || got.Form != c.form || got.Op != c.op {
				t.Errorf("in mode %d, %s has the form %d and asks for %s, %v; want %d and %s",
					mode, c.value, got.Form, got.Op, err, c.form, c.op)
			}
		}
	}
}

func TestReaderRefusesBrokenEvents(t *testing.T) {
	for _, value := range []string{`{"op":"x","after":{},"source":{"db":"d"}}`, `{"op":"c","before":{"id":1},"source":{}}`, `{"a":`} {
		reader := table.NewReader(connectapi.RecordShape{}, table.ReaderOptions{})

		if _, err := reader.Read(&connectapi.Record{Value: jsonOf(value)}); err == nil {
			t.Errorf("%s is accepted", value)
		}
	}
}

func TestValueThatAHeaderCallsUnavailableIsKept(t *testing.T) {
	w, m := newWorker(t), newMemory()
	w.start(m, table.TargetOptions{})
	update := event(t, texts, "u", 1, values{"v": "new"})
	update.unavailable = `["large"]`

	w.produce("t", event(t, texts, "c", 1, values{"v": "old", "large": "kept"}), update)
	w.drain()

	expectRows(t, m, "t", rows{"1": {"id": "1", "v": "new", "large": "kept"}})
}
