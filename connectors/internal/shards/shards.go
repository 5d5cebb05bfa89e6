package shards

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/changeevent"
)

// maxNames bounds the names that a ColumnWatcher keeps.
const maxNames = 10_000

// AppendName appends the name of the table in the field source of an envelope, such as shop.orders, to an empty name.
func AppendName(name []byte, source connectapi.Value) []byte {
	if source.IsNull() || source.Schema() == nil || source.Schema().Type() != connectapi.TypeStruct {
		return name
	}

	for _, part := range [...]string{"db", "schema", "table"} {
		i := source.Schema().FieldIndex(part)
		if i < 0 {
			continue
		}
		if field, err := source.FieldAt(i); err == nil && !field.IsNull() {
			if len(name) > 0 {
				name = append(name, '.')
			}
			name = append(name, field.Encoded()...)
		}
	}
	return name
}

// ColumnWatcher is a [changeevent.ColumnWatcher] that watches each table of the source by itself. Its zero value is
// ready for use.
type ColumnWatcher struct {
	watcher changeevent.ColumnWatcher
	names   map[string]string // each maps to itself, so that a record needs no allocation
	name    []byte
}

// Watch is like [changeevent.ColumnWatcher.Watch]. sourceTable is empty if the record does not name its table.
func (w *ColumnWatcher) Watch(origin connectapi.Origin, row changeevent.Row, sourceTable []byte) []string {
	if len(sourceTable) > 0 {
		w.name = append(append(w.name[:0], row.Target...), 0)
		w.name = append(w.name, sourceTable...)
		row.Target = w.intern(w.name)
	}
	return w.watcher.Watch(origin, row)
}

func (w *ColumnWatcher) intern(name []byte) string {
	if known, ok := w.names[string(name)]; ok {
		return known
	}
	if w.names == nil || len(w.names) >= maxNames {
		w.names = map[string]string{}
	}

	text := string(name)
	w.names[text] = text
	return text
}
