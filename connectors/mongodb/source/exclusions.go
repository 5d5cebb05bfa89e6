package source

import (
	"context"
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// The entries of field.exclude.list go by the names of collections, and the task keeps no former names. So it stops at a rename
// that would uncover a field. Where it has not read the renames, as before a first snapshot, each entry must find its collection.

const exclusionsKey = "field.exclude.list"

// exclusion is an entry of field.exclude.list.
type exclusion struct {
	text     string
	database *regexp.Regexp

	// The name of a collection may have dots, so the entry does not say where that name ends. Each reading applies.
	readings []excludedField
}

// excludedField is a field in the collections that match a pattern.
type excludedField struct {
	collection *regexp.Regexp
	path       []string
}

func (s *settings) readExclusions() error {
	pattern := func(parts ...string) *regexp.Regexp {
		text := regexp.QuoteMeta(strings.ToValidUTF8(strings.Join(parts, "."), ""))
		return regexp.MustCompile("(?is)^" + strings.ReplaceAll(text, `\*`, ".*") + "$")
	}

	for _, text := range s.ExcludedFields {
		parts := strings.Split(text, ".")
		if len(parts) < 3 || slices.Contains(parts, "") || parts[2] == "_id" {
			return cdc.InvalidValue(exclusionsKey, text, "the form is database.collection.field, and keys need _id")
		}

		e := exclusion{text: text, database: pattern(parts[0])}
		if s.database != "" && !e.database.MatchString(s.database) {
			return cdc.InvalidValue(exclusionsKey, text, "the form is database.collection.field, and the database is "+s.database)
		}
		for i := 2; i < len(parts); i++ {
			if parts[i] != "_id" {
				e.readings = append(e.readings, excludedField{pattern(parts[1:i]...), parts[i:]})
			}
		}
		s.exclusions = append(s.exclusions, e)
	}
	return nil
}

// pathsIn returns the fields that the entry names in a collection.
func (e exclusion) pathsIn(id sourcedb.TableID) (excluded paths) {
	for _, field := range e.readings {
		if e.database.MatchString(id.Namespace) && field.collection.MatchString(id.Name) {
			excluded = append(excluded, field.path)
		}
	}
	return excluded
}

// excludedIn returns the paths of the fields that are not sent of a collection.
func (s *settings) excludedIn(id sourcedb.TableID) (excluded paths) {
	for _, e := range s.exclusions {
		excluded = append(excluded, e.pathsIn(id)...)
	}
	return excluded
}

// covers reports whether a field, or one that contains it, is among the paths.
func (p paths) covers(field []string) bool {
	return slices.ContainsFunc(p, func(path []string) bool { return len(path) <= len(field) && slices.Equal(path, field[:len(path)]) })
}

// digest identifies a set of paths. It is empty for none.
func (p paths) digest() string {
	if len(p) == 0 {
		return ""
	}

	sorted := slices.CompactFunc(slices.SortedFunc(slices.Values(p), slices.Compare), slices.Equal)
	return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendf(nil, "%q", sorted)))
}

// followExclusions redefines the collections whose excluded fields have changed since the task last ran, which resyncs them.
// The targets would otherwise keep a newly excluded field in each document that does not change.
func (t *task) followExclusions() error {
	if t.replicas == nil {
		return nil
	}

	var changed []sourcedb.TableID
	for id := range t.replicas.Tables() {
		known, _ := t.replicas.Known(id, 0)
		if t.captures(id) && known.Note != timeSeriesNote && known.Note != t.excludedIn(id).digest() {
			changed = append(changed, id)
		}
	}
	return t.defineAll(changed)
}

// checkRename returns an error if a field is excluded under the old name of a collection, and not under its new one.
func (s *settings) checkRename(from, to sourcedb.TableID) error {
	var missing []string
	kept := s.excludedIn(to)
	for _, path := range s.excludedIn(from) {
		if !kept.covers(path) {
			missing = append(missing, to.String()+"."+strings.Join(path, "."))
		}
	}

	if len(missing) == 0 || workCollection.MatchString(from.Name) {
		return nil
	}
	return connectapi.ConfigErrorf(exclusionsKey, "it was renamed to %s, where its excluded fields would be sent in clear. Add %s to %s, "+
		"and keep the old entries until the task has read past the rename", to, strings.Join(missing, ","), exclusionsKey)
}

// nameRule says which entries of field.exclude.list may match no collection.
type nameRule int

const (
	onlyPresentNames nameRule = iota

	// formerNamesAllowed accepts an entry whose field another entry excludes from an existing collection. The stream may still
	// have changes under the former name of that collection.
	formerNamesAllowed
)

// checkExclusions returns an error if an entry matches no collection, although there are some.
func (d deployment) checkExclusions(ctx context.Context, rule nameRule) error {
	if len(d.exclusions) == 0 {
		return nil
	}
	existing, err := d.listWhere(ctx, collectionType, func(id sourcedb.TableID) bool { return !workCollection.MatchString(id.Name) })
	if err != nil || len(existing) == 0 {
		return err
	}

	var excluded paths
	for _, id := range existing {
		excluded = append(excluded, d.excludedIn(id)...)
	}
	isExcluded := func(field excludedField) bool { return excluded.covers(field.path) }

	for _, e := range d.exclusions {
		isUsed := slices.ContainsFunc(existing, func(id sourcedb.TableID) bool { return len(e.pathsIn(id)) > 0 })
		mayBeFormer := rule == formerNamesAllowed && slices.ContainsFunc(e.readings, isExcluded)
		if !isUsed && !mayBeFormer {
			return connectapi.ConfigErrorf(exclusionsKey, "%s: %s matches no collection; the form is database.collection.field. "+
				"If the collection was renamed, the list needs its new name. For a collection that does not exist yet, create it, "+
				"or write * for its name", exclusionsKey, e.text)
		}
	}
	return nil
}
