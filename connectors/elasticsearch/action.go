package elasticsearch

import (
	"errors"
	"fmt"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// op is what an item of a bulk request does.
type op uint8

const (
	opIndex op = iota
	opUpdate
	opDelete
	opCreate // the only one that a data stream takes
)

// String returns the name in a bulk request.
func (o op) String() string { return [...]string{"index", "update", "delete", "create"}[o] }

// action is what a record asks Elasticsearch to do.
type action struct {
	op      op
	index   string
	id      string // empty: Elasticsearch makes one
	routing string

	versionType string // empty if there is no version
	version     int64
	history     int64 // number of the record's history

	changes []byte   // what an update writes into an existing document, if that is less than its own
	leftOut *leftOut // what a document needs of the one that it replaces; nil: nothing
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

// action returns what a record does, and leaves its document in t.document. Any error but errSkip means that the record
// is invalid.
func (t *transcoder) action(r *connectapi.Record) (a action, err error) {
	s := t.set
	if a.op, err = s.opOf(r); err != nil {
		return a, err
	}
	if a.index, err = t.index(r.Topic); err != nil {
		return a, err
	}

	t.keyFields, t.idFields = t.keyFields[:0], t.idFields[:0]
	if !s.generatesIDs {
		if a.id, err = t.idOf(r); err != nil {
			return a, err
		}
	}

	t.document = t.document[:0]
	if a.op != opDelete {
		if t.document, err = t.appendDocument(t.document, r.Value); err != nil {
			return a, err
		}
	}
	if a.op == opCreate {
		if t.document, err = s.withTimestamp(t.document, r.Time); err != nil {
			return a, err
		}
	}

	if s.RoutingField != "" {
		if a.routing, err = t.routing(); err != nil {
			return a, err
		}
	}
	if s.versionType != "" && !s.ignoresKey(r) {
		a.versionType = s.versionType
		a.version, err = t.versionOf(r)
	}
	return a, err
}

func (s *settings) opOf(r *connectapi.Record) (op, error) {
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
	return opDelete, nil
}

// routing returns the value of routing.field. The key comes first, because a tombstone has nothing else.
func (t *transcoder) routing() (string, error) {
	name := t.set.RoutingField
	for _, field := range t.keyFields {
		if field.Name == name && len(field.text) > 0 {
			return string(field.text), nil
		}
	}

	if text := scalarText(findMember(t.document, name)); len(text) > 0 {
		return string(text), nil
	}
	return "", fmt.Errorf("neither the key nor the value has a text or a number in field %s, which routing.field names", name)
}

// versionOf returns the external version of a record.
func (t *transcoder) versionOf(r *connectapi.Record) (int64, error) {
	switch s := t.set; {
	case s.VersionHeader != "":
		return versionInHeader(r, s.VersionHeader)
	case s.VersionField != "":
		return versionInField(t.document, s.VersionField)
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

func versionInField(document []byte, name string) (int64, error) {
	version, err := strconv.ParseInt(string(scalarText(findMember(document, name))), 10, 64)
	if err != nil || version < 0 {
		return 0, fmt.Errorf("the field %s, of external.version.field, holds no integer from 0", name)
	}
	return version, nil
}

// append appends the lines of the action to the body of a bulk request (I4).
func (a *action) append(dst []byte, document []byte, retryOnConflict int) []byte {
	dst = append(dst, `{"`...)
	dst = append(dst, a.op.String()...)
	dst = append(dst, `":{"_index":"`...)
	dst = append(dst, a.index...) // checkIndexName allows no character that needs an escape
	dst = append(dst, '"')
	if a.id != "" {
		dst = appendString(append(dst, `,"_id":`...), a.id)
	}
	if a.routing != "" {
		dst = appendString(append(dst, `,"routing":`...), a.routing)
	}
	if a.versionType != "" {
		dst = strconv.AppendInt(append(dst, `,"version":`...), a.version, 10)
		dst = append(dst, `,"version_type":"`...)
		dst = append(append(dst, a.versionType...), '"')
	}
	if a.op == opUpdate {
		dst = strconv.AppendInt(append(dst, `,"retry_on_conflict":`...), int64(retryOnConflict), 10)
	}
	dst = append(dst, "}}\n"...)

	switch a.op {
	case opIndex, opCreate:
		dst = append(dst, document...)
	case opUpdate:
		changes := document
		if a.changes != nil {
			changes = a.changes
		}
		dst = append(append(dst, `{"doc":`...), changes...)
		dst = append(append(dst, `,"upsert":`...), document...)
		dst = append(dst, '}')
	case opDelete:
		return dst
	}
	return append(dst, '\n')
}
