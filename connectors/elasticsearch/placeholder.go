package elasticsearch

import (
	"fmt"
	"slices"

	"github.com/tidwall/gjson"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/changeevent"
)

// leftOut recognizes the members of a JSON object whose values the source has left out.
type leftOut struct {
	placeholders changeevent.Placeholders
	names        []string // of the fields that the record's header lists
	isEnvelope   bool     // the object is an envelope, so the names are those of its member after
}

// has reports whether the value of a member was left out.
func (l leftOut) has(name, member gjson.Result) bool {
	return !l.isEnvelope && slices.Contains(l.names, name.Str) || l.placeholders.MatchJSON(member.Raw)
}

// within returns what recognizes the members of a member.
func (l leftOut) within(name gjson.Result) leftOut {
	switch {
	case l.isEnvelope && name.Str == "after":
		return leftOut{placeholders: l.placeholders, names: l.names}
	case l.isEnvelope && name.Str == "before": // the document has no values for it
		return leftOut{}
	}
	return leftOut{placeholders: l.placeholders}
}

// isIn reports whether a value was left out anywhere within a JSON value.
func (l leftOut) isIn(value gjson.Result) bool {
	if value.Type != gjson.JSON {
		return false
	}

	for name, member := range value.ForEach {
		if l.has(name, member) || l.within(name).isIn(member) {
			return true
		}
	}
	return false
}

// appendWithout appends a JSON value without the members that were left out. Arrays stay as they are, because an update can
// only replace them as a whole.
func (l leftOut) appendWithout(dst []byte, value gjson.Result) []byte {
	if !value.IsObject() {
		return append(dst, value.Raw...)
	}

	dst = append(dst, '{')
	for name, member := range value.ForEach {
		if !l.has(name, member) {
			dst = l.within(name).appendWithout(appendName(dst, name), member)
		}
	}
	return append(dst, '}')
}

// appendFilled appends a JSON value with the members of an older one in the place of those that were left out. It reports
// whether the older one had them all.
func (l leftOut) appendFilled(dst []byte, value, older gjson.Result) (_ []byte, isComplete bool) {
	if !value.IsObject() {
		return append(dst, value.Raw...), !l.isIn(value)
	}

	dst, isComplete = append(dst, '{'), true
	olderMembers := older.Map()
	for name, member := range value.ForEach {
		dst = appendName(dst, name)

		isFilled := false
		switch kept := olderMembers[name.Str]; {
		case !l.has(name, member):
			dst, isFilled = l.within(name).appendFilled(dst, member, kept)
		case kept.Exists():
			dst, isFilled = append(dst, kept.Raw...), !l.placeholders.MatchJSON(kept.Raw)
		default:
			dst = append(dst, member.Raw...)
		}
		isComplete = isComplete && isFilled
	}
	return append(dst, '}'), isComplete
}

// appendName begins the next member of an object.
func appendName(dst []byte, name gjson.Result) []byte {
	if dst[len(dst)-1] != '{' {
		dst = append(dst, ',')
	}
	return append(append(dst, name.Raw...), ':')
}

// keepLeftOutValues makes an action keep the stored values of the fields that the source has left out of the current
// document. An update leaves them alone. Before a document is replaced, its lane reads them (stored.go).
func (t *task) keepLeftOutValues(r *connectapi.Record, a *action) {
	names := changeevent.Unavailable(r.Headers, r.Value.Schema())
	if names == nil && !t.set.scanner.Finds(t.transcoder.document) {
		return
	}

	document := gjson.ParseBytes(t.transcoder.document)
	isEnvelope := changeevent.IsJSONEnvelope(func(name string) bool { return document.Get(name).Exists() })
	lacks := leftOut{placeholders: t.set.placeholders, names: names, isEnvelope: isEnvelope}

	switch {
	case !lacks.isIn(document):
	case a.op == opUpdate:
		a.changes = lacks.appendWithout(nil, document)
		if lacks.isIn(gjson.ParseBytes(a.changes)) {
			t.warnOfPlaceholder(a.index)
		}
	case a.op == opIndex && a.id != "" && !t.set.ignoresKey(r):
		a.leftOut = new(lacks)
	default: // each record has a document of its own
		t.warnOfPlaceholder(a.index)
	}
}

func (t *task) warnOfPlaceholder(index string) {
	served := servedNameOf(index)
	t.warnings.set("placeholder in "+served, fmt.Sprintf("%sindex %s has %s or null in the place of values that the source has "+
		"left out, because it had no earlier ones to keep. Have the database log whole rows (MySQL: binlog_row_image=FULL in all "+
		"sessions; PostgreSQL: REPLICA IDENTITY FULL). Then run %s",
		connectapi.LastingPrefix, served, t.set.Placeholder, t.set.snapshotReloadCommand()))
}
