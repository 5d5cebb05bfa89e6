package transform

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/budget"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

const (
	maxKeyWarnings    = 4    // of each kind
	maxWatchedSchemas = 32   // of the keys of one topic
	maxWatchedTargets = 4096 // topics that routers send to
	watchedTargetSize = 96   // bytes, without the texts

	maxWatchedKeyBytes  = 64 << 10
	maxWatchedKeySchema = 128 << 10 // bytes of memory
)

// tableField is the field that ByLogicalTableRouter adds to keys, unless it is given another name.
const tableField = "__dbz__physicalTableIdentifier"

// keyWatch notices that a chain gives different rows the same topic and key, because it takes fields from their keys or
// merges their topics. Kafka Connect accepts that in silence, and the rows then overwrite and delete each other.
//
// It looks at the first record of each topic and key schema that passes the whole chain. A nil keyWatch does nothing.
type keyWatch struct {
	account       *budget.Account
	steps         []keyStep
	allowsMerging bool                    // key.enforce.uniqueness=false says that keys are unique across tables
	isIgnored     func(topic string) bool // may be nil; see [Chain.IgnoreKeysOf]

	topics  *smt.Cache[string, *watchedTopic]
	sources map[target]string // the first topic that was sent there

	// These are of the current record, before the chain.
	topic      string
	key, value connectapi.Value

	hasHugeKey bool // before any transform; then the steps do not keep the keys

	mu               sync.Mutex
	narrowed, merged []keyWarning
}

// keyStep is what a keyWatch knows of a transform.
type keyStep struct {
	alias, class string
	settings     map[string]string
	key          connectapi.Value // of the current record, before the transform
}

// watchedTopic has the fingerprints of the key schemas that were looked at; 0 stands for keys without one.
type watchedTopic struct{ schemas []uint64 }

// MemorySize implements [smt.Sized].
func (*watchedTopic) MemorySize() int { return 8 * maxWatchedSchemas }

// target is a topic after the chain, with the values by which keys tell where they come from.
type target struct{ topic, marks string }

type keyWarning struct{ topic, text string }

// keyWatch returns the watch for a chain, or nil if that changes neither keys nor topics.
func (r *configReader) keyWatch(steps []step) *keyWatch {
	w := &keyWatch{account: r.account, sources: map[target]string{}}
	isNeeded := false
	for _, s := range steps {
		settings := r.keysUnder("transforms." + s.alias + ".")
		class := shortName(strings.TrimSpace(settings["type"]))
		if class == "EventRouter" { // its records are messages, whose keys may repeat
			return nil
		}

		isRouter := strings.HasSuffix(class, "Router") || strings.HasPrefix(class, "ExtractTopic") || settings["route.by.field"] != ""
		isNeeded = isNeeded || isRouter || strings.HasSuffix(class, "Key")
		w.allowsMerging = w.allowsMerging || strings.EqualFold(strings.TrimSpace(settings["key.enforce.uniqueness"]), "false")
		w.steps = append(w.steps, keyStep{alias: s.alias, class: class, settings: settings})
	}
	if !isNeeded {
		return nil
	}

	w.topics = smt.NewCache(r.account, func(string) (*watchedTopic, error) { return &watchedTopic{}, nil })
	return w
}

// IgnoreKeysOf ends the warnings about equal keys for topics whose records are only appended to their target. isIgnored
// is called with the names before and after the transforms. IgnoreKeysOf must be called before the first record.
func (c *Chain) IgnoreKeysOf(isIgnored func(topic string) bool) {
	if c.keys != nil {
		c.keys.isIgnored = isIgnored
	}
}

// beforeStep is called with a record before each transform.
func (w *keyWatch) beforeStep(i int, r *Record) {
	if w == nil {
		return
	}

	if i == 0 {
		w.topic, w.key, w.value, w.hasHugeKey = r.Topic, r.Key, r.Value, false
	}
	if len(r.Key.Encoded()) > maxWatchedKeyBytes || r.Key.Schema().MemorySize() > maxWatchedKeySchema {
		w.hasHugeKey = true // each of a thousand transforms may make a new one
		return
	}
	w.steps[i].key = r.Key
}

// afterChain is called with a record that has passed all transforms.
func (w *keyWatch) afterChain(r *Record) {
	if w == nil {
		return
	}
	if !w.key.IsNull() && !w.value.IsNull() && !w.hasHugeKey {
		w.checkIfFirst(r)
	}
	w.forgetRecord()
}

// forgetRecord lets go of the current record, which may point into a large fetch.
func (w *keyWatch) forgetRecord() {
	w.topic, w.key, w.value = "", connectapi.Value{}, connectapi.Value{}
	for i := range w.steps {
		w.steps[i].key = connectapi.Value{}
	}
}

func (w *keyWatch) checkIfFirst(r *Record) {
	schema := w.key.Schema().Fingerprint()
	seen, _ := w.topics.Get(w.topic) // it never fails
	if len(seen.schemas) >= maxWatchedSchemas || slices.Contains(seen.schemas, schema) {
		return
	}
	hasHugeKey := isHugeKey(w.key) || isHugeKey(r.Key)
	for _, s := range w.steps {
		hasHugeKey = hasHugeKey || isHugeKey(s.key)
	}
	if hasHugeKey {
		return
	}
	seen.schemas = append(seen.schemas, schema)

	isIgnored := w.isIgnored != nil && (w.isIgnored(w.topic) || w.isIgnored(r.Topic))
	if !isIgnored && isChangeRecord(w.key, w.value) {
		w.checkNarrowing(r.Key)
		w.checkMerging(r)
	}
}

// isHugeKey reports whether a key is larger than that of any table. The time of the checks grows with the square of its fields.
func isHugeKey(key connectapi.Value) bool {
	const maxFields = 100
	return len(key.Encoded()) > maxWatchedKeyBytes || len(fieldNames(key)) > maxFields
}

// isChangeRecord reports whether a record is a row of a table or a change of one, so that its key identifies the row.
func isChangeRecord(key, value connectapi.Value) bool {
	if s := value.Schema(); s != nil && (strings.HasSuffix(s.Name(), ".Envelope") || strings.HasSuffix(s.Name(), ".Value")) {
		return true
	}

	names := fieldNames(value)
	has := func(name string) bool { return slices.Contains(names, name) }
	isEvent := has("op") && has("source") && (has("before") || has("after"))
	if isEvent || has("__deleted") || has("__op") {
		return true
	}

	// Of an event that was unwrapped and has lost its schema, it only remains that the key repeats columns of the row.
	keyNames := fieldNames(key)
	differs := func(name string) bool { return !has(name) || fieldText(key, name) != fieldText(value, name) }
	return len(keyNames) > 0 && !slices.ContainsFunc(keyNames, differs)
}

// checkNarrowing warns of the first transform that has taken fields from the key of the current record.
func (w *keyWatch) checkNarrowing(last connectapi.Value) {
	var added []string // by earlier transforms, so the row is identified without them
	for i, s := range w.steps {
		next := last
		if i+1 < len(w.steps) {
			next = w.steps[i+1].key
		}
		before, after := fieldNames(s.key), fieldNames(next)
		if len(after) > len(before) {
			added = append(added, without(after, before)...)
		}

		if s.class == "Drop$Key" && next.IsNull() && last.IsNull() {
			w.warn(&w.narrowed, w.topic, fmt.Sprintf("transforms.%s drops the keys of the rows of topic %s, so updates and deletes "+
				"don't reach them in a target. That is harmless if it is meant to keep every change. Otherwise remove the "+
				"transform, and rebuild the target", s.alias, w.topic))
			return
		}
		if lost := without(s.lostFields(next), added); len(lost) > 0 {
			w.warn(&w.narrowed, w.topic, fmt.Sprintf("transforms.%s takes %.200s out of the key (%.200s) of topic %s, so rows that "+
				"differ only in that overwrite and delete each other. That is harmless if the rest is unique. Otherwise keep "+
				"the whole key, and rebuild the target", s.alias, strings.Join(lost, ", "), strings.Join(before, ", "), w.topic))
			return
		}
	}
}

// lostFields returns the fields of the current key of which the transform has left nothing in the next one.
func (s *keyStep) lostFields(next connectapi.Value) []string {
	before, after := fieldNames(s.key), fieldNames(next)
	isBypassed := s.key.Schema() == next.Schema() && string(s.key.Encoded()) == string(next.Encoded())

	switch {
	case isBypassed:
		return nil
	case s.class == "MaskField$Key":
		return without(before, without(before, s.list("fields")))
	case s.class == "ExtractField$Key" && len(before) > 1:
		return without(before, s.list("field"))
	case s.class == "ValueToKey" && len(without(after, before)) == 0: // other columns may be another unique key
		return without(before, after)
	case s.class == "ReplaceField$Key", s.class == "HeaderFrom$Key":
		for _, pair := range s.list("renames") {
			if old, renamed, _ := strings.Cut(pair, ":"); slices.Contains(after, renamed) {
				after = append(after, old)
			}
		}
		return without(before, after)
	}
	return nil
}

func (s *keyStep) list(key string) []string {
	items := strings.Split(s.settings[key], ",")
	for i := range items {
		items[i] = strings.TrimSpace(items[i])
	}
	return items
}

// checkMerging warns if the rows of another topic have gone where a record goes, and the keys do not tell them apart.
func (w *keyWatch) checkMerging(r *Record) {
	if w.allowsMerging || r.Key.IsNull() {
		return
	}

	to := target{topic: strings.Clone(r.Topic), marks: w.marksOf(r.Key)}
	other, isKnown := w.sources[to]
	switch {
	case !isKnown && len(w.sources) < maxWatchedTargets:
		w.account.Add(budget.Tasks, watchedTargetSize+len(to.topic)+len(to.marks)+len(w.topic))
		w.sources[to] = strings.Clone(w.topic)
	case isKnown && other != w.topic:
		w.warn(&w.merged, to.topic, fmt.Sprintf("the transforms send the rows of topics %s and %s to %s, where rows with equal keys "+
			"overwrite and delete each other. That is harmless if ids never repeat, as with shards. Otherwise keep the topics "+
			"apart, or put InsertField$Key with topic.field before the router, and rebuild the target",
			min(other, w.topic), max(other, w.topic), to.topic))
	}
}

// marksOf returns the values in a new key that may tell the table: those that the chain has added, and the name of the table.
func (w *keyWatch) marksOf(key connectapi.Value) string {
	const maxBytes = 1 << 10

	ids := fieldTexts(w.key)
	maps.DeleteFunc(ids, func(name, text string) bool { return name == tableField || text == w.topic })
	idTexts := slices.Collect(maps.Values(ids))

	var marks []string
	for name, text := range fieldTexts(key) {
		if _, isID := ids[name]; !isID && !slices.Contains(idTexts, text) { // an id may have a new name, or a new form
			marks = append(marks, text)
		}
	}
	slices.Sort(marks)

	all := strings.Join(marks, "\n")
	return strings.Clone(all[:min(len(all), maxBytes)])
}

// warn adds a warning to a list, unless that is full or has one about the topic.
func (w *keyWatch) warn(list *[]keyWarning, topic, text string) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if len(*list) < maxKeyWarnings && !slices.ContainsFunc(*list, func(k keyWarning) bool { return k.topic == topic }) {
		*list = append(*list, keyWarning{strings.Clone(topic), text})
	}
}

// conditions is safe for concurrent use.
func (w *keyWatch) conditions() (conditions []connectapi.Condition) {
	if w == nil {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()

	add := func(code string, warnings []keyWarning) {
		for _, warning := range warnings {
			conditions = append(conditions, connectapi.Condition{
				Code:     code,
				Subject:  connectapi.Subject{Topic: warning.topic},
				Severity: connectapi.SeverityDataLoss,
				Message:  warning.text,
			})
		}
	}
	add("keys-narrowed", w.narrowed)
	add("keys-merged", w.merged)
	return conditions
}

// fieldNames returns the names of the fields of a struct or a JSON object, and nil for other values.
func fieldNames(v connectapi.Value) (names []string) {
	if s := v.Schema(); s != nil && !v.IsNull() && s.Type() == connectapi.TypeStruct {
		for _, f := range s.Fields() {
			names = append(names, f.Name)
		}
		return names
	}

	object, _ := smt.ParseObject(v) // other values have no members
	for _, member := range object {
		names = append(names, member.Name)
	}
	return names
}

// fieldTexts returns the fields of a key as text, by their names. A key without fields has the empty name.
func fieldTexts(key connectapi.Value) map[string]string {
	names := fieldNames(key)
	if len(names) == 0 {
		return map[string]string{"": textOf(key)}
	}

	texts := map[string]string{}
	for _, name := range names {
		texts[name] = fieldText(key, name)
	}
	return texts
}

func fieldText(v connectapi.Value, name string) string {
	field, _ := smt.Field(v, name) // one that can't be read counts as null
	return textOf(field)
}

// textOf returns a value in a form for comparisons. One with parts stays encoded, since its text may be far longer.
func textOf(v connectapi.Value) string {
	if s := v.Schema(); s != nil && !s.Type().Primitive() {
		return string(v.Encoded())
	}

	text, err := v.AppendText(nil)
	if err != nil {
		return string(v.Encoded())
	}
	return string(text)
}

// without returns the names that are not among others.
func without(names, others []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(others, name) })
}
