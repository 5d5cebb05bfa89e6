package action

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/document"
)

// ErrSkip means that a record asks for nothing.
var ErrSkip = errors.New("nothing to do")

// Transcoder turns records into actions. It is for one goroutine.
type Transcoder struct {
	set      *config.Settings
	Keys     document.Keys // of the last record
	Document []byte        // of the last record

	// Most records have the topic and the schema of the one before.
	topic, index string
	checked      *connectapi.Schema
}

// NewTranscoder returns a transcoder for the settings.
func NewTranscoder(set *config.Settings) *Transcoder {
	return &Transcoder{set: set, Keys: document.Keys{Chosen: set.KeyFields, Separator: set.KeySeparator[0]}}
}

// Begin sets what a record does to which document. Any error but ErrSkip means that the record is invalid.
func (t *Transcoder) Begin(a *Action, r *connectapi.Record) (err error) {
	s := t.set
	if a.Op, err = opOf(s, r); err != nil {
		return err
	}

	if r.Topic != t.topic || t.index == "" {
		t.topic = strings.Clone(r.Topic)
		if t.index, err = s.Index(t.topic); err != nil {
			return err
		}
	}
	a.Index = t.index

	switch o := &r.Original; {
	case s.GeneratesIDs: // no key is ever read
	case s.IgnoresKey(r):
		t.Keys.Reset()
		a.ID = o.Topic + "+" + strconv.Itoa(int(o.Partition)) + "+" + strconv.FormatInt(o.Offset, 10)
	default:
		a.ID, err = t.Keys.ID(r.Key)
	}

	if schema := r.Value.Schema(); err == nil && a.Op != cluster.OpDelete && schema != t.checked {
		if err = s.Documents.Check(schema); err == nil {
			t.checked = schema
		}
	}
	return err
}

// Complete leaves the document of a row in t.Document, and gives its action what follows from that. A delete needs no
// encoder. An error means that the record is invalid.
func (t *Transcoder) Complete(a *Action, r *connectapi.Record, row connectapi.Value, encoder *document.Encoder) (err error) {
	s := t.set
	routingField, versionField := s.RoutingField, s.VersionField

	if t.Document = Reusable(t.Document); a.Op != cluster.OpDelete {
		if t.Document, err = encoder.Encode(t.Document, row); err != nil {
			return err
		}
		if len(encoder.Renamed) > 0 {
			routingField, versionField = encoder.PathOf(routingField), encoder.PathOf(versionField)
		}
	}
	if a.Op == cluster.OpCreate {
		if t.Document, err = document.WithTimestamp(t.Document, s.TimestampFields, r.Time); err != nil {
			return err
		}
	}

	if routingField != "" {
		if a.Routing, err = t.routing(routingField); err != nil {
			return err
		}
	}
	if s.BulkVersionType != "" && !s.IgnoresKey(r) {
		a.VersionType = s.BulkVersionType
		a.Version, err = t.versionOf(r, versionField)
	}
	return err
}

func opOf(s *config.Settings, r *connectapi.Record) (cluster.Op, error) {
	switch {
	case !r.Value.IsNull():
		return s.WriteOp, nil
	case s.OnNull == "ignore":
		return 0, ErrSkip
	case s.OnNull == "fail":
		return 0, errors.New("the record has no value; set behavior.on.null.values to DELETE or IGNORE, " +
			"or drop tombstones with a transform")
	case s.GeneratesIDs, s.IgnoresKey(r), r.Key.IsNull():
		return 0, ErrSkip // no document has this key as its id
	}
	return cluster.OpDelete, nil
}

// routing returns the value of routing.field. The key comes first, because a tombstone has nothing else.
func (t *Transcoder) routing(path string) (string, error) {
	name := t.set.RoutingField
	for _, field := range t.Keys.Fields {
		if field.Name == name && len(field.Text) > 0 {
			return string(field.Text), nil
		}
	}

	if text := document.ScalarText(document.FindMember(t.Document, path)); len(text) > 0 {
		return string(text), nil
	}
	return "", fmt.Errorf("neither the key nor the value has a text or a number in field %s, which routing.field names", name)
}

// versionOf returns the external version of a record.
func (t *Transcoder) versionOf(r *connectapi.Record, field string) (int64, error) {
	switch s := t.set; {
	case s.VersionHeader != "":
		return versionInHeader(r, s.VersionHeader)
	case field != "":
		return versionInField(t.Document, field)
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

// Reusable returns a buffer for the next record, empty. It drops one that only an earlier record has made large.
func Reusable(buffer []byte) []byte {
	if cap(buffer) > 1<<20 && len(buffer) < 64<<10 {
		return nil
	}
	return buffer[:0]
}
