package registry

import (
	"cmp"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/runtime/schemas"
)

// view has the contents of the topic as far as it was read. Every call waits while a record is applied, and each start
// applies all of them. So the work for a record must not grow with what other records have stored.
type view struct {
	log        *slog.Logger
	skippedIDs atomic.Int64 // new ids are above it

	mu       sync.RWMutex
	contexts map[string]*contextView
	levels   map[subjectName]Level
	modes    map[subjectName]Mode

	// users maps a version to the versions that refer to it, with deleted ones.
	users map[versionKey]map[*version]bool

	bytes int // estimates the memory of all versions, settings and contexts
}

// contextView has the subjects and the ids of a context.
type contextView struct {
	// subjects has the versions of each subject from the first to the latest, with deleted ones. Its keys are the names
	// without the context.
	subjects map[string][]*version

	byID   map[int]*storedSchema
	lastID int // the highest that was ever given

	// A hash or a GUID has several entries only if the same schema was imported with several ids.
	byHash        map[schemaHash][]*storedSchema
	byForeignGUID map[string][]*storedSchema
}

// version is a version of a subject. It never changes: another record replaces it.
type version struct {
	subject subjectName
	number  int
	schema  *storedSchema
	deleted bool

	// What another registry has stored with the version is kept for the time when its record is written again:
	md5  string
	tags json.RawMessage
}

type versionKey struct {
	subject subjectName
	number  int
}

// storedSchema is a schema with its id, which all versions with this schema share.
type storedSchema struct {
	schemas.Schema
	id          int
	hash        schemaHash
	foreignGUID string // given by another registry; otherwise it is empty, and the hash is the GUID

	versionCount int // guarded by view.mu; everything else never changes
}

// Estimates of memory in bytes, besides names and texts.
const (
	versionOverhead = 500
	settingOverhead = 100
	contextOverhead = 1200
)

// bytes estimates the memory of a name. That of its context is there twice, since parseSubject copies it.
func (s subjectName) bytes() int { return 2*len(s.context) + len(s.name) }

// bytes estimates the memory of a version, as if no other one shared its schema.
func (v *version) bytes() int {
	return versionOverhead + v.subject.bytes() + len(v.md5) + len(v.tags) + v.schema.Size() + len(v.schema.foreignGUID)
}

// Bytes estimates the memory of all versions, settings and contexts that the registry has read so far.
func (r *Registry) Bytes() int {
	r.view.mu.RLock()
	defer r.view.mu.RUnlock()
	return r.view.bytes
}

// putSetting stores the level or the mode of a subject, or removes it if it is empty. The caller holds the write lock.
func putSetting[S Level | Mode](v *view, settings map[subjectName]S, name subjectName, setting S) {
	if _, exists := settings[name]; exists {
		delete(settings, name)
		v.bytes -= settingOverhead + name.bytes()
	}
	if setting != "" {
		settings[name] = setting
		v.bytes += settingOverhead + name.bytes()
	}
}

func newView(log *slog.Logger) *view {
	return &view{
		log:      log,
		contexts: map[string]*contextView{},
		levels:   map[subjectName]Level{},
		modes:    map[subjectName]Mode{},
		users:    map[versionKey]map[*version]bool{},
	}
}

// ensureContext returns a context, which is created if it is new. The caller holds the write lock.
func (v *view) ensureContext(name string) *contextView {
	c := v.contexts[name]
	if c == nil {
		c = &contextView{
			subjects:      map[string][]*version{},
			byID:          map[int]*storedSchema{},
			byHash:        map[schemaHash][]*storedSchema{},
			byForeignGUID: map[string][]*storedSchema{},
		}
		v.contexts[name] = c
		v.bytes += contextOverhead + len(name) // it stays, since its ids must not be given again
	}
	return c
}

// apply changes the view by a record of the topic. An invalid record is logged and ignored, as in
// Confluent's registry.
func (v *view) apply(r *kgo.Record) {
	v.mu.Lock()
	defer v.mu.Unlock()

	key, err := decodeKey(r.Key)
	if err == nil {
		err = v.applyValue(key, r.Value)
	}
	if err != nil {
		v.log.Warn("a record of the schema registry's topic can't be read and is ignored",
			"topic", r.Topic, "offset", r.Offset, "key", string(r.Key[:min(len(r.Key), 200)]), "error", err)
	}
}

func (v *view) applyValue(key recordKey, value []byte) error {
	name := parseSubject(key.Subject)
	switch key.Type {
	case schemaRecord:
		if value == nil {
			v.removeVersion(name, key.Version)
			return nil
		}

		decoded, err := decodeSchemaValue(value)
		if err != nil {
			return err
		}
		return v.putVersion(name, decoded)

	case deleteSubjectRecord:
		var decoded deleteSubjectValue
		if value == nil {
			return nil
		}
		if err := json.Unmarshal(value, &decoded); err != nil {
			return err
		}
		v.deleteVersions(name, decoded.Version)
		return nil

	case clearSubjectRecord:
		if value != nil {
			v.removeDeleted(name)
		}
		return nil

	case levelRecord:
		var decoded levelValue
		if value == nil {
			putSetting(v, v.levels, name, "")
			return nil
		}
		if err := json.Unmarshal(value, &decoded); err != nil {
			return err
		}
		putSetting(v, v.levels, name, decoded.Level) // it is empty if the record has only settings that we do not support
		return nil

	case modeRecord:
		var decoded modeValue
		if value == nil {
			putSetting(v, v.modes, name, "")
			return nil
		}
		if err := json.Unmarshal(value, &decoded); err != nil {
			return err
		}
		putSetting(v, v.modes, name, decoded.Mode)
		return nil

	case noopRecord:
		var decoded lastIDValue
		if name.name == lastIDSubject && json.Unmarshal(value, &decoded) == nil {
			context := v.ensureContext(name.context)
			context.lastID = max(context.lastID, int(decoded.LastID))
		}
		return nil

	case "CONTEXT":
		return nil
	}
	return fmt.Errorf("unknown type of record %q", key.Type)
}

// versionsOf returns the versions of a subject, from the first to the latest, with deleted ones. The caller may keep the
// slice.
func (v *view) versionsOf(name subjectName) []*version {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return slices.Clone(v.versionsLocked(name))
}

// versionsLocked is versionsOf for callers that hold the lock, and may not keep the slice.
func (v *view) versionsLocked(name subjectName) []*version {
	context := v.contexts[name.context]
	if context == nil {
		return nil
	}
	return context.subjects[name.name]
}

func (v *view) putVersion(name subjectName, value schemaValue) error {
	isInRange := value.Version >= 1 && value.Version <= math.MaxInt32 && value.ID >= 0 && value.ID <= math.MaxInt32
	if !isInRange || value.Schema == "" {
		return fmt.Errorf("version %d with id %d and %d bytes of schema is impossible",
			value.Version, value.ID, len(value.Schema))
	}

	context := v.ensureContext(name.context)
	versions := context.subjects[name.name]
	i, exists := slices.BinarySearchFunc(versions, value.Version, compareNumber)
	if exists {
		v.forget(versions[i])
	} else {
		versions = slices.Insert(versions, i, nil)
		context.subjects[name.name] = versions
	}

	added := &version{
		subject: name,
		number:  value.Version,
		schema:  context.store(value),
		deleted: value.Deleted,
		md5:     value.MD5,
		tags:    value.SchemaTags,
	}
	versions[i] = added
	v.bytes += added.bytes()
	for _, r := range added.schema.References {
		key := referencedKey(name.context, r)
		if v.users[key] == nil {
			v.users[key] = map[*version]bool{}
		}
		v.users[key][added] = true
	}
	return nil
}

// removeDeleted removes the deleted versions of a subject permanently, or those of all subjects of a context.
func (v *view) removeDeleted(name subjectName) {
	candidates := slices.Clone(v.versionsLocked(name))
	if name.isContext() {
		candidates = slices.Concat(slices.Collect(maps.Values(v.ensureContext(name.context).subjects))...)
	}

	for _, version := range candidates {
		if version.deleted {
			v.removeVersion(version.subject, version.number)
		}
	}
}

// lastID returns the highest id that was ever given in a context.
func (v *view) lastID(context string) int {
	v.mu.RLock()
	defer v.mu.RUnlock()

	if c := v.contexts[context]; c != nil {
		return c.lastID
	}
	return 0
}

// deleteVersions marks the versions of a subject as deleted whose numbers are last or lower.
func (v *view) deleteVersions(name subjectName, last int) {
	for _, version := range slices.Clone(v.versionsLocked(name)) {
		if version.number > last || version.deleted {
			continue
		}
		value := version.value()
		value.Deleted = true
		_ = v.putVersion(name, value) // can't fail: the same version was accepted before
	}
}

// value returns the value of the version's record.
func (v *version) value() schemaValue {
	return schemaValue{
		Subject:    v.subject.String(),
		Version:    v.number,
		ID:         v.schema.id,
		GUID:       v.schema.foreignGUID,
		MD5:        v.md5,
		Type:       v.schema.Type,
		References: v.schema.References,
		Metadata:   v.schema.Metadata,
		RuleSet:    v.schema.RuleSet,
		Schema:     v.schema.Text,
		SchemaTags: v.tags,
		Deleted:    v.deleted,
	}
}

func compareNumber(v *version, number int) int { return cmp.Compare(v.number, number) }

// referencedKey returns the key of the version to which a reference leads. If its subject names no context, it is in
// that of the schema which has the reference.
func referencedKey(context string, r schemas.Reference) versionKey {
	name := parseSubject(r.Subject)
	if name.context == DefaultContext {
		name.context = context
	}
	return versionKey{name, r.Version}
}

// store adds the schema of a version, or counts one more use if it is known with this id, and returns it.
func (c *contextView) store(value schemaValue) *storedSchema {
	schema := schemas.Schema{
		Type:       cmp.Or(value.Type, schemas.Avro),
		Text:       value.Schema,
		References: value.References,
		Metadata:   value.Metadata,
		RuleSet:    value.RuleSet,
	}
	hash := hashOf(schema)
	c.lastID = max(c.lastID, value.ID)

	stored := c.byID[value.ID]
	if stored == nil || stored.hash != hash {
		stored = &storedSchema{Schema: schema, id: value.ID, hash: hash, foreignGUID: value.GUID}
		c.byID[value.ID] = stored
		c.byHash[hash] = append(c.byHash[hash], stored)
		if value.GUID != "" {
			c.byForeignGUID[value.GUID] = append(c.byForeignGUID[value.GUID], stored)
		}
	}
	stored.versionCount++
	return stored
}

func (v *view) removeVersion(name subjectName, number int) {
	versions := v.versionsLocked(name)
	i, ok := slices.BinarySearchFunc(versions, number, compareNumber)
	if !ok {
		return
	}
	v.forget(versions[i])

	subjects := v.contexts[name.context].subjects
	switch {
	case len(versions) == 1:
		delete(subjects, name.name)
	case i < len(versions)/2: // the shorter side is moved, since a subject is deleted from its first version on
		copy(versions[1:], versions[:i])
		versions[0] = nil
		subjects[name.name] = versions[1:]
	default:
		subjects[name.name] = slices.Delete(versions, i, i+1)
	}
}

// forget removes a version from everything but the list of its subject.
func (v *view) forget(removed *version) {
	context := removed.subject.context
	for _, r := range removed.schema.References {
		key := referencedKey(context, r)
		delete(v.users[key], removed)
		if len(v.users[key]) == 0 {
			delete(v.users, key)
		}
	}

	v.contexts[context].release(removed.schema)
	v.bytes -= removed.bytes()
}

// release drops one version's use of a schema, and removes the schema when no version uses it.
func (c *contextView) release(s *storedSchema) {
	s.versionCount--
	if s.versionCount > 0 {
		return
	}
	if c.byID[s.id] == s {
		delete(c.byID, s.id)
	}
	removeFrom(c.byHash, s.hash, s)
	removeFrom(c.byForeignGUID, s.foreignGUID, s)
}

// removeFrom removes an item from the list of a key, and the key with its last item.
func removeFrom[K, V comparable](lists map[K][]V, key K, item V) {
	lists[key] = slices.DeleteFunc(lists[key], func(other V) bool { return other == item })
	if len(lists[key]) == 0 {
		delete(lists, key)
	}
}

// live returns the versions of a subject that are not deleted.
func live(versions []*version) []*version {
	var alive []*version
	for _, v := range versions {
		if !v.deleted {
			alive = append(alive, v)
		}
	}
	return alive
}

// latestLive returns the last of the versions of a subject that is not deleted, or nil.
func latestLive(versions []*version) *version {
	for _, v := range slices.Backward(versions) {
		if !v.deleted {
			return v
		}
	}
	return nil
}

// levelOf returns the level that holds for a subject: its own, that of its context, or the global one.
func (v *view) levelOf(name subjectName) Level {
	v.mu.RLock()
	defer v.mu.RUnlock()
	for _, from := range []subjectName{name, {name.context, ""}, globalSettings} {
		if level, ok := v.levels[from]; ok {
			return level
		}
	}
	return defaultLevel
}

// modeOf returns the mode that holds for a subject.
func (v *view) modeOf(name subjectName) Mode {
	v.mu.RLock()
	defer v.mu.RUnlock()
	if v.modes[globalSettings] == ReadOnlyOverride {
		return ReadOnlyOverride
	}

	for _, from := range []subjectName{name, {name.context, ""}, globalSettings} {
		if mode, ok := v.modes[from]; ok {
			return mode
		}
	}
	return ReadWrite
}

// exported returns a version in the form that callers get.
func (v *version) exported() schemas.Version {
	return schemas.Version{
		Schema:  v.schema.Schema,
		Subject: v.subject.String(),
		Version: v.number,
		ID:      v.schema.id,
		GUID:    cmp.Or(v.schema.foreignGUID, v.schema.hash.guid()),
		Deleted: v.deleted,
	}
}
