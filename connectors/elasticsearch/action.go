package elasticsearch

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/jsonvalue"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/document"
)

// action is what a record asks Elasticsearch to do.
type action struct {
	op      cluster.Op
	index   string
	id      string // empty: Elasticsearch makes one
	routing string

	versionType string // empty if there is no version
	version     int64
	history     int64 // number of the record's history

	changes []byte            // what an update writes into an existing document, if that is less than its own
	leftOut *document.LeftOut // what a document needs of the one that it replaces; nil: nothing
}

// setHistory makes a document of a later history newer than all before. If its id is made of the offset, it gets an id of
// its own instead.
func (a *action) setHistory(n int64) {
	a.history = n
	switch {
	case n == 0:
	case a.versionType != "":
		a.version |= n << historyShift
	default:
		a.id += "+" + strconv.FormatInt(n, 10)
	}
}

// errSkip means that a record asks for nothing.
var errSkip = errors.New("nothing to do")

// transcoder turns records into actions. It is for one goroutine.
type transcoder struct {
	set      *settings
	keys     document.Keys
	document []byte // of the last record

	// Most records have the topic and the schema of the one before.
	topic, index string
	checked      *connectapi.Schema
}

func newTranscoder(set *settings) *transcoder {
	return &transcoder{set: set, keys: document.Keys{Chosen: set.KeyFields, Separator: set.KeySeparator[0]}}
}

// begin sets what a record does to which document. Any error but errSkip means that the record is invalid.
func (t *transcoder) begin(a *action, r *connectapi.Record) (err error) {
	s := t.set
	if a.op, err = s.opOf(r); err != nil {
		return err
	}

	if r.Topic != t.topic || t.index == "" {
		t.topic = strings.Clone(r.Topic)
		if t.index, err = s.index(t.topic); err != nil {
			return err
		}
	}
	a.index = t.index

	switch o := &r.Original; {
	case s.generatesIDs: // no key is ever read
	case s.ignoresKey(r):
		t.keys.Reset()
		a.id = o.Topic + "+" + strconv.Itoa(int(o.Partition)) + "+" + strconv.FormatInt(o.Offset, 10)
	default:
		a.id, err = t.keys.ID(r.Key)
	}

	if schema := r.Value.Schema(); err == nil && a.op != cluster.OpDelete && schema != t.checked {
		if err = s.documents.Check(schema); err == nil {
			t.checked = schema
		}
	}
	return err
}

// complete leaves the document of a row in t.document, and gives its action what follows from that. A delete needs no
// encoder. An error means that the record is invalid.
func (t *transcoder) complete(a *action, r *connectapi.Record, row connectapi.Value, encoder *document.Encoder) (err error) {
	s := t.set
	routingField, versionField := s.RoutingField, s.VersionField

	if t.document = t.document[:0]; a.op != cluster.OpDelete {
		if t.document, err = encoder.Encode(t.document, row); err != nil {
			return err
		}
		if len(encoder.Renamed) > 0 {
			routingField, versionField = encoder.PathOf(routingField), encoder.PathOf(versionField)
		}
	}
	if a.op == cluster.OpCreate {
		if t.document, err = document.WithTimestamp(t.document, s.TimestampFields, r.Time); err != nil {
			return err
		}
	}

	if routingField != "" {
		if a.routing, err = t.routing(routingField); err != nil {
			return err
		}
	}
	if s.versionType != "" && !s.ignoresKey(r) {
		a.versionType = s.versionType
		a.version, err = t.versionOf(r, versionField)
	}
	return err
}

func (s *settings) opOf(r *connectapi.Record) (cluster.Op, error) {
	switch {
	case !r.Value.IsNull():
		return s.writeOp, nil
	case s.onNull == "ignore":
		return 0, errSkip
	case s.onNull == "fail":
		return 0, errors.New("the record has no value; set behavior.on.null.values to DELETE or IGNORE, " +
			"or drop tombstones with a transform")
	case s.generatesIDs, s.ignoresKey(r), r.Key.IsNull():
		return 0, errSkip // no document has this key as its id
	}
	return cluster.OpDelete, nil
}

// routing returns the value of routing.field. The key comes first, because a tombstone has nothing else.
func (t *transcoder) routing(path string) (string, error) {
	name := t.set.RoutingField
	for _, field := range t.keys.Fields {
		if field.Name == name && len(field.Text) > 0 {
			return string(field.Text), nil
		}
	}

	if text := document.ScalarText(document.FindMember(t.document, path)); len(text) > 0 {
		return string(text), nil
	}
	return "", fmt.Errorf("neither the key nor the value has a text or a number in field %s, which routing.field names", name)
}

// versionOf returns the external version of a record.
func (t *transcoder) versionOf(r *connectapi.Record, field string) (int64, error) {
	switch s := t.set; {
	case s.VersionHeader != "":
		return versionInHeader(r, s.VersionHeader)
	case field != "":
		return versionInField(t.document, field)
	}
	return r.Original.Offset, nil
}

func versionInHeader(r *connectapi.Record, name string) (int64, error) {
	header, exists := r.Headers.Get(name)
	if !exists || header.IsNull() {
		return 0, fmt.Errorf("there is no header %q, of external.version.header", name)
	}

	version, err := header.Int64()
	if err != nil {
		text, _ := header.AppendText(nil) // without a text, parsing fails
		version, err = strconv.ParseInt(string(text), 10, 64)
	}
	if err != nil || version < 0 {
		return 0, fmt.Errorf("the header %q, of external.version.header, holds no integer from 0", name)
	}
	return version, nil
}

func versionInField(doc []byte, name string) (int64, error) {
	version, err := strconv.ParseInt(string(document.ScalarText(document.FindMember(doc, name))), 10, 64)
	if err != nil || version < 0 {
		return 0, fmt.Errorf("the field %s, of external.version.field, holds no integer from 0", name)
	}
	return version, nil
}

// actionStarts has how the line of each operation begins.
var actionStarts = func() (starts [cluster.OpCreate + 1]string) {
	for op := range starts {
		starts[op] = `{"` + cluster.Op(op).String() + `":{"_index":"`
	}
	return starts
}()

// append appends the lines of the action to the body of a bulk request (I4).
func (a *action) append(dst []byte, document []byte, retryOnConflict int) []byte {
	dst = append(dst, actionStarts[a.op]...)
	dst = append(dst, a.index...) // checkIndexName allows no character that needs an escape
	dst = append(dst, '"')
	if a.id != "" {
		dst = jsonvalue.AppendString(append(dst, `,"_id":`...), a.id)
	}
	if a.routing != "" {
		dst = jsonvalue.AppendString(append(dst, `,"routing":`...), a.routing)
	}
	if a.versionType != "" {
		dst = strconv.AppendInt(append(dst, `,"version":`...), a.version, 10)
		dst = append(dst, `,"version_type":"`...)
		dst = append(append(dst, a.versionType...), '"')
	}
	if a.op == cluster.OpUpdate {
		dst = strconv.AppendInt(append(dst, `,"retry_on_conflict":`...), int64(retryOnConflict), 10)
	}
	dst = append(dst, "}}\n"...)

	switch a.op {
	case cluster.OpIndex, cluster.OpCreate:
		dst = append(dst, document...)
	case cluster.OpUpdate:
		changes := document
		if a.changes != nil {
			changes = a.changes
		}
		dst = append(append(dst, `{"doc":`...), changes...)
		dst = append(append(dst, `,"upsert":`...), document...)
		dst = append(dst, '}')
	case cluster.OpDelete:
		return dst
	}
	return append(dst, '\n')
}
