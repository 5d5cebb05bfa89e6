package cdc

import (
	"strconv"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
	"github.com/penstockio/penstock/internal/pipeline/source"
	"github.com/penstockio/penstock/internal/pipeline/source/outbox"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
)

// With replica.debezium.topics, each row of a table stream is also sent as one of Debezium's events. These are made from the
// rows that the rules have left. They are JSON without schemas, since the connector's converter passes on bytes.

var eventFormat = jsonvalue.Format{NumericDecimals: true}

// eventWriter is the [source.EventWriter].
type eventWriter struct {
	out  *Writer
	text []byte // reused
}

func (w *eventWriter) RouteOf(name tablestream.Name) *connectapi.Route {
	return connectapi.NewRoute(w.out.settings.TopicOf(sourcedb.IDOf(name)), connectapi.OptionalBytesSchema, connectapi.OptionalBytesSchema)
}

func (w *eventWriter) Add(route *connectapi.Route, d *tablestream.Definition, e source.Event) (err error) {
	out := w.out
	if out.isSkipped[e.Operation] {
		return nil
	}

	appendJSON := func(dst []byte, v connectapi.Value) []byte {
		if v.IsNull() || err != nil {
			return append(dst, "null"...)
		}
		dst, err = eventFormat.Append(dst, v)
		return dst
	}

	var key []byte
	if !e.Key.IsNull() {
		key = appendJSON(nil, e.Key)
	}
	value := appendJSON(append(w.text[:0], `{"before":`...), e.Before)
	value = appendJSON(append(value, `,"after":`...), e.After)
	value = appendJSON(append(value, `,"source":`...), e.Origin)
	value = append(append(value, `,"op":"`...), byte(e.Operation))
	w.text = append(strconv.AppendInt(append(value, `","ts_ms":`...), time.Now().UnixMilli(), 10), '}')
	if err != nil {
		return err
	}
	if size := len(w.text); size > out.settings.MaxRowBytes {
		w.text = nil
		return out.settings.forEngine().RowTooLarge(rules.NameKey(d, e.Key), size)
	}

	var headers []outbox.Header
	if len(e.Unavailable) > 0 {
		var names []string
		for _, column := range e.Unavailable {
			names = append(names, d.Columns[column].Name)
		}
		headers = []outbox.Header{unavailableHeader(names)}
	}
	out.box.Add(route, key, w.text, headers...)
	if e.Operation == sourcedb.Delete && key != nil && out.settings.SendsTombstones {
		out.Add(route, key, nil)
	}
	return nil
}
