package registry

import (
	"context"
	"maps"
	"slices"
	"strings"
	"uuid"

	"github.com/penstockio/penstock/runtime/schemas"
)

// lookup calls find, which searches the view. If find fails, lookup reads the topic to its end and calls it once more,
// because another worker may just have written what is missing.
func (r *Registry) lookup(ctx context.Context, find func() error) error {
	if _, err := r.topic(ctx); err != nil {
		return err
	}
	if find() == nil {
		return nil
	}
	if err := r.readToEnd(ctx); err != nil {
		return err
	}
	return find()
}

// Locate returns the name of a subject with its context. If the name has none, Locate searches the default context and
// then the others in alphabetical order. If id is not 0, the subject must have a version with that id. If nothing
// matches, it returns the name unchanged.
func (r *Registry) Locate(ctx context.Context, subject string, id int) string {
	name := parseSubject(subject)
	if name.context != DefaultContext || name.name == "" {
		return subject
	}

	_ = r.lookup(ctx, func() error { // without an answer the name stays as it is, and the next call fails
		r.view.mu.RLock()
		defer r.view.mu.RUnlock()

		matches := func(context string) bool {
			return slices.ContainsFunc(r.view.versionsLocked(subjectName{context, name.name}), func(v *version) bool {
				return id == 0 || v.schema.id == id
			})
		}
		if matches(DefaultContext) {
			subject = name.String()
			return nil
		}

		first := ""
		for context := range r.view.contexts {
			if (first == "" || context < first) && matches(context) {
				first = context
			}
		}
		if first == "" {
			return subjectNotFound(name)
		}
		subject = subjectName{first, name.name}.String()
		return nil
	})
	return subject
}

// ByID implements [schemas.Registry]. It looks in the context in which the subject has the id.
func (r *Registry) ByID(ctx context.Context, id int, subject string) (schemas.Schema, error) {
	subject = r.Locate(ctx, subject, id)
	found, err := r.FindByID(ctx, id, subject)
	return qualified(found, parseSubject(subject).context), err
}

// qualified returns a schema whose references name their context, so that a converter can follow them.
func qualified(s schemas.Schema, context string) schemas.Schema {
	s.References = slices.Clone(s.References)
	for i := range s.References {
		s.References[i].Subject = Qualify(context, s.References[i].Subject)
	}
	return s
}

// FindByID returns the schema with an id in the context that the subject names.
func (r *Registry) FindByID(ctx context.Context, id int, subject string) (schemas.Schema, error) {
	var found schemas.Schema
	err := r.lookup(ctx, func() error {
		r.view.mu.RLock()
		defer r.view.mu.RUnlock()
		stored := r.view.schemaByID(parseSubject(subject).context, id)
		if stored == nil {
			return schemas.Errorf(schemas.SchemaNotFound, "Schema %d not found", id)
		}
		found = stored.Schema
		return nil
	})
	return found, err
}

// schemaByID returns the schema with an id, or nil. The caller holds the lock.
func (v *view) schemaByID(context string, id int) *storedSchema {
	if c := v.contexts[context]; c != nil {
		return c.byID[id]
	}
	return nil
}

// LastID returns the highest id that was given in the context of a subject.
func (r *Registry) LastID(subject string) int { return r.view.lastID(parseSubject(subject).context) }

// ByGUID implements [schemas.Registry].
func (r *Registry) ByGUID(ctx context.Context, guid string) (schemas.Schema, error) {
	var found schemas.Schema
	err := r.lookup(ctx, func() error {
		all := r.view.schemasByGUID(guid)
		if len(all) > 0 {
			first := slices.Min(slices.Collect(maps.Keys(all))) // the default context, if that has it
			found = qualified(all[first].Schema, first)
			return nil
		}
		return schemas.Errorf(schemas.SchemaNotFound, "Schema %s not found", guid)
	})
	return found, err
}

// IDsOfGUID returns the id of a schema in each context that has it.
func (r *Registry) IDsOfGUID(ctx context.Context, guid string) (map[string]int, error) {
	var ids map[string]int
	err := r.lookup(ctx, func() error {
		ids = map[string]int{}
		for context, stored := range r.view.schemasByGUID(guid) {
			ids[context] = stored.id
		}
		if len(ids) == 0 {
			return schemas.Errorf(schemas.SchemaNotFound, "Schema %s not found", guid)
		}
		return nil
	})
	return ids, err
}

// schemasByGUID returns the schema with a GUID in each context that has it.
func (v *view) schemasByGUID(guid string) map[string]*storedSchema {
	v.mu.RLock()
	defer v.mu.RUnlock()

	hash, _ := uuid.Parse(guid) // an invalid GUID matches no hash
	found := map[string]*storedSchema{}
	for name, context := range v.contexts {
		if stored := slices.Concat(context.byForeignGUID[guid], context.byHash[schemaHash(hash)]); len(stored) > 0 {
			found[name] = stored[0]
		}
	}
	return found
}

// VersionsWithID returns the versions that have the schema with an id.
func (r *Registry) VersionsWithID(ctx context.Context, id int, subject string, withDeleted bool) ([]schemas.Version, error) {
	if _, err := r.FindByID(ctx, id, subject); err != nil {
		return nil, err
	}

	context := parseSubject(subject).context
	filter := Filter{Prefix: subjectName{context, ""}.String(), Deleted: withDeleted}
	return r.Versions(ctx, filter, func(v schemas.Version) bool {
		return v.ID == id
	})
}

// ByVersion implements [schemas.Registry].
func (r *Registry) ByVersion(ctx context.Context, subject string, number int) (schemas.Version, error) {
	found, err := r.FindVersion(ctx, subject, number, false)
	found.Schema = qualified(found.Schema, parseSubject(subject).context)
	return found, err
}

// FindVersion returns a version of a subject, which may be [schemas.Latest].
func (r *Registry) FindVersion(
	ctx context.Context, subject string, number int, withDeleted bool,
) (found schemas.Version, err error) {
	if number == schemas.Latest { // another worker may have registered a later one than is known here
		if err := r.readToEnd(ctx); err != nil {
			return found, err
		}
	}

	name := parseSubject(subject)
	err = r.lookup(ctx, func() error {
		v, err := r.view.version(name, number, withDeleted)
		if err == nil {
			found = v.exported()
		}
		return err
	})
	return found, err
}

// version returns a version of a subject, which may be [schemas.Latest].
func (v *view) version(name subjectName, number int, withDeleted bool) (*version, error) {
	v.mu.RLock()
	defer v.mu.RUnlock()

	versions := v.versionsLocked(name)
	i, exists := slices.BinarySearchFunc(versions, number, compareNumber)
	if exists && (withDeleted || !versions[i].deleted) {
		return versions[i], nil
	}

	latest := latestLive(versions)
	if withDeleted && len(versions) > 0 {
		latest = versions[len(versions)-1]
	}
	switch {
	case latest == nil:
		return nil, subjectNotFound(name)
	case number != schemas.Latest:
		return nil, schemas.Errorf(schemas.VersionNotFound, "Version %d not found.", number)
	}
	return latest, nil
}

// VersionNumbers returns the numbers of a subject's versions.
func (r *Registry) VersionNumbers(ctx context.Context, subject string, filter Filter) (numbers []int, err error) {
	if err := r.readToEnd(ctx); err != nil {
		return nil, err
	}

	name := parseSubject(subject)
	for _, v := range r.view.versionsOf(name) {
		if filter.selects(v) {
			numbers = append(numbers, v.number)
		}
	}
	if numbers == nil {
		return nil, subjectNotFound(name)
	}
	return numbers, nil
}

// Format returns the text of a stored schema in a form that clients can ask for, see [schemas.Parsed]. An empty name
// stands for the text as it is stored.
func (r *Registry) Format(ctx context.Context, subject string, s schemas.Schema, name string) (string, error) {
	if name == "" {
		return s.Text, nil
	}
	parsed, err := r.parse(ctx, parseSubject(subject).context, s)
	if err != nil {
		return "", err
	}
	return parsed.Format(name)
}

func subjectNotFound(name subjectName) error {
	return schemas.Errorf(schemas.SubjectNotFound, "Subject '%s' not found.", name)
}

// Lookup implements [schemas.Registry].
func (r *Registry) Lookup(
	ctx context.Context, subject string, s schemas.Schema, normalize bool,
) (schemas.Version, error) {
	return r.FindSchema(ctx, subject, s, LookupOptions{Normalize: normalize})
}

// LookupOptions changes how [Registry.FindSchema] compares.
type LookupOptions struct {
	Normalize bool // normalize the schema before comparing
	Deleted   bool // include deleted versions
}

// FindSchema returns the subject's version that has a schema.
func (r *Registry) FindSchema(
	ctx context.Context, subject string, s schemas.Schema, options LookupOptions,
) (found schemas.Version, err error) {
	name := parseSubject(subject)
	err = r.lookup(ctx, func() error {
		versions := r.view.versionsOf(name)
		if !options.Deleted {
			versions = live(versions)
		}
		if len(versions) == 0 {
			return subjectNotFound(name)
		}

		c, err := r.newCandidate(ctx, name, s, options.Normalize)
		if err != nil {
			return err
		}
		v, err := r.find(ctx, c, versions)
		if err != nil {
			return err
		}
		if v == nil {
			return schemas.Errorf(schemas.SchemaNotFound, "Schema not found")
		}
		found = v.exported()
		return nil
	})
	return found, err
}

// CheckCompatibility returns the reasons why a schema is incompatible with a subject, or nil. If number is not nil, it
// checks only that version. Otherwise the subject's level decides which versions are checked.
func (r *Registry) CheckCompatibility(
	ctx context.Context, subject string, number *int, s schemas.Schema, normalize bool,
) (problems []string, err error) {
	if err := r.readToEnd(ctx); err != nil {
		return nil, err
	}

	name := parseSubject(subject)
	c, err := r.newCandidate(ctx, name, s, normalize)
	if err != nil {
		return nil, err
	}

	versions := live(r.view.versionsOf(name))
	switch {
	case number == nil:
	case *number == schemas.Latest: // a subject that does not exist yet accepts any schema
		versions = versions[max(0, len(versions)-1):]
	default:
		v, err := r.view.version(name, *number, false)
		if schemas.CodeOf(err) == schemas.SubjectNotFound {
			err = schemas.Errorf(schemas.VersionNotFound, "Version %d not found.", *number)
		}
		if err != nil {
			return nil, err
		}
		versions = []*version{v}
	}
	return r.incompatibilities(ctx, c, r.view.levelOf(name), versions)
}

// ReferencedBy returns the ids of the schemas that refer to a version of a subject.
func (r *Registry) ReferencedBy(ctx context.Context, subject string, number int) (ids []int, err error) {
	name := parseSubject(subject)
	err = r.lookup(ctx, func() error {
		v, err := r.view.version(name, number, false)
		if err == nil {
			ids = r.view.usersOf(v)
		}
		return err
	})
	return ids, err
}

// usersOf returns the ids of the schemas that refer to a version, sorted.
func (v *view) usersOf(used *version) []int {
	v.mu.RLock()
	defer v.mu.RUnlock()
	ids := []int{}
	for user := range v.users[versionKey{used.subject, used.number}] {
		if !user.deleted {
			ids = append(ids, user.schema.id)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// Filter selects subjects.
type Filter struct {
	Prefix      string // of their names. It may begin with a context like ":.name:", or with [EveryContext]
	Deleted     bool   // include what is deleted
	DeletedOnly bool
}

// selects reports whether a version is selected, if its subject is.
func (f Filter) selects(v *version) bool {
	if f.DeletedOnly {
		return v.deleted
	}
	return f.Deleted || !v.deleted
}

// Subjects returns the names of the selected subjects, sorted.
func (r *Registry) Subjects(ctx context.Context, filter Filter) ([]string, error) {
	if err := r.readToEnd(ctx); err != nil {
		return nil, err
	}

	names := []string{}
	for _, versions := range r.view.selected(filter) {
		names = append(names, versions[0].subject.String())
	}
	return names, nil
}

// Versions returns the selected versions for which isWanted returns true, sorted by subject and number.
func (r *Registry) Versions(
	ctx context.Context, filter Filter, isWanted func(schemas.Version) bool,
) ([]schemas.Version, error) {
	if err := r.readToEnd(ctx); err != nil {
		return nil, err
	}

	found := []schemas.Version{}
	for _, versions := range r.view.selected(filter) {
		for _, v := range versions {
			if exported := v.exported(); isWanted(exported) {
				found = append(found, exported)
			}
		}
	}
	return found, nil
}

// selected returns the versions that a filter selects, by subject.
func (v *view) selected(filter Filter) [][]*version {
	v.mu.RLock()
	defer v.mu.RUnlock()

	prefix, isEveryContext := strings.CutPrefix(filter.Prefix, EveryContext)
	wanted := parseSubject(prefix)
	var contextNames []string
	if isEveryContext {
		contextNames = slices.Sorted(maps.Keys(v.contexts))
	} else if v.contexts[wanted.context] != nil {
		contextNames = []string{wanted.context}
	}

	var found [][]*version
	for _, contextName := range contextNames {
		subjects := v.contexts[contextName].subjects
		for _, name := range slices.Sorted(maps.Keys(subjects)) {
			if !strings.HasPrefix(name, wanted.name) {
				continue
			}
			var selected []*version
			for _, version := range subjects[name] {
				if filter.selects(version) {
					selected = append(selected, version)
				}
			}
			if len(selected) > 0 {
				found = append(found, selected)
			}
		}
	}
	return found
}

// Contexts returns the names of the default context and of those that have subjects, sorted.
func (r *Registry) Contexts(ctx context.Context) ([]string, error) {
	if err := r.readToEnd(ctx); err != nil {
		return nil, err
	}

	r.view.mu.RLock()
	defer r.view.mu.RUnlock()
	names := []string{DefaultContext}
	for name, context := range r.view.contexts {
		if name != DefaultContext && len(context.subjects) > 0 {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, nil
}
