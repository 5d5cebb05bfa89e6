package registry

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/penstockio/penstock/runtime/kafka/table"
	"github.com/penstockio/penstock/runtime/schemas"
)

// Registration is a schema that is to become a version of a subject.
type Registration struct {
	Subject string
	Schema  schemas.Schema
	schemas.RegisterOptions

	// ID is only set for an import. Version is optional; except in an import, it must be the next version number.
	ID      int
	Version int
}

// Register implements [schemas.Registry].
func (r *Registry) Register(
	ctx context.Context, subject string, s schemas.Schema, options schemas.RegisterOptions,
) (schemas.Version, error) {
	return r.RegisterVersion(ctx, Registration{Subject: subject, Schema: s, RegisterOptions: options})
}

// RegisterVersion registers a schema. If the subject has it already, nothing is changed.
func (r *Registry) RegisterVersion(ctx context.Context, registration Registration) (schemas.Version, error) {
	name, err := checkSubject(registration.Subject)
	if err != nil {
		return schemas.Version{}, err
	}
	if registration.ID > math.MaxInt32 || registration.Version > math.MaxInt32 {
		return schemas.Version{}, schemas.Errorf(schemas.InvalidSchema, "Ids and versions are at most %d", math.MaxInt32)
	}

	var registered schemas.Version
	err = r.change(ctx, func() ([]table.Record, error) {
		c, err := r.newCandidate(name, registration.Schema, registration.Normalize)
		if err != nil {
			return nil, err
		}

		versions := r.view.versionsOf(name)
		if known := r.find(c, live(versions)); known != nil && registration.isFulfilledBy(known) {
			registered = known.exported()
			return nil, nil
		}

		value, err := r.newVersion(c, registration, versions)
		if err != nil {
			return nil, err
		}
		registered = schemas.Version{
			Schema:  c.schema,
			Subject: value.Subject,
			Version: value.Version,
			ID:      value.ID,
			GUID:    cmp.Or(value.GUID, hashOf(c.schema).guid()),
		}
		return []table.Record{newSchemaRecord(value)}, nil
	})
	if err != nil {
		return schemas.Version{}, err
	}
	return registered, r.storeLastID(ctx, name, registered.ID)
}

// isFulfilledBy reports whether an existing version with the same schema makes the registration unnecessary. An import
// can ask for another id or version.
func (r Registration) isFulfilledBy(v *version) bool {
	if r.ID == 0 {
		return true
	}
	return r.ID == v.schema.id && (r.Version == 0 || r.Version == v.number)
}

// candidate is a schema that is compared with the versions of a subject.
type candidate struct {
	subject subjectName
	schema  schemas.Schema // in the form in which it would be stored
	parsed  schemas.Parsed
}

func (r *Registry) newCandidate(name subjectName, s schemas.Schema, normalize bool) (*candidate, error) {
	s.References = slices.Clone(s.References)
	for i := range s.References {
		if err := r.view.resolveLatest(name.context, &s.References[i]); err != nil {
			return nil, err
		}
	}

	parsed, err := r.parse(name.context, s)
	if err != nil {
		return nil, err
	}
	s.Text = parsed.Canonical()
	if normalize {
		s.Text = parsed.Normalized()
	}
	return &candidate{subject: name, schema: s, parsed: parsed}, nil
}

// find returns the latest of some versions that has the candidate's schema, or nil.
func (r *Registry) find(c *candidate, versions []*version) *version {
	hash := hashOf(c.schema)
	for _, v := range slices.Backward(versions) {
		if v.schema.hash == hash {
			return v
		}
	}

	// Another registry may have stored the same schema with other white space.
	for _, v := range slices.Backward(versions) {
		canMatch := v.schema.Type == c.schema.Type && slices.Equal(v.schema.References, c.schema.References)
		if !canMatch {
			continue
		}
		stored, err := r.parse(c.subject.context, v.schema.Schema)
		if err == nil && stored.Canonical() == c.parsed.Canonical() {
			return v
		}
	}
	return nil
}

// newVersion checks the subject's mode, the schema and its compatibility, and returns the value of the new version's
// record. It copies the metadata and rules of the latest version into the candidate.
func (r *Registry) newVersion(c *candidate, registration Registration, versions []*version) (schemaValue, error) {
	isImport, err := r.checkMode(c.subject, registration)
	if err != nil {
		return schemaValue{}, err
	}
	if err := c.parsed.Validate(); err != nil && !isImport { // what another registry accepted can be imported
		return schemaValue{}, schemas.Errorf(schemas.InvalidSchema, "Invalid schema of type %s: %v", c.schema.Type, err)
	}

	level := r.view.levelOf(c.subject)
	if _, hasOwnLevel := r.view.ownLevel(c.subject); registration.AcceptIncompatible && !hasOwnLevel {
		level = None
	}
	if !isImport {
		problems, err := r.incompatibilities(c, level, live(versions))
		if err != nil {
			return schemaValue{}, err
		}
		if len(problems) > 0 {
			return schemaValue{}, schemas.Errorf(schemas.Incompatible,
				"Schema being registered is incompatible with an earlier schema for subject \"%s\", details: %s, "+
					"compatibility: '%s'", c.subject, joinProblems(problems), level)
		}
	}

	if alive := live(versions); len(alive) > 0 { // a new version inherits rules, such as encryption
		latest := alive[len(alive)-1].schema
		c.schema.Metadata, c.schema.RuleSet = latest.Metadata, latest.RuleSet
	}

	number := nextVersion(versions)
	if registration.Version > 0 {
		if registration.Version != number && !isImport {
			return schemaValue{}, schemas.Errorf(schemas.InvalidSchema,
				"Version %d of subject %s can't be registered: the next one is %d",
				registration.Version, c.subject, number)
		}
		number = registration.Version
	}
	if number > math.MaxInt32 {
		return schemaValue{}, schemas.Errorf(schemas.InvalidSchema,
			"Subject %s has no version left: the last one is %d", c.subject, math.MaxInt32)
	}

	id, err := r.view.idFor(c, registration.ID)
	if err != nil {
		return schemaValue{}, err
	}

	return schemaValue{
		Subject:    c.subject.String(),
		Version:    number,
		ID:         id,
		GUID:       r.view.foreignGUID(c.subject.context, id),
		Type:       c.schema.Type,
		References: c.schema.References,
		Metadata:   c.schema.Metadata,
		RuleSet:    c.schema.RuleSet,
		Schema:     c.schema.Text,
	}, nil
}

// checkMode returns an error if the subject's mode forbids a registration.
func (r *Registry) checkMode(name subjectName, registration Registration) (isImport bool, err error) {
	mode := r.view.modeOf(name)
	switch {
	case mode == ReadOnly || mode == ReadOnlyOverride:
		return false, schemas.Errorf(schemas.NotPermitted, "Subject %s is in read-only mode", name)
	case registration.ID > 0 && mode != Import:
		return false, schemas.Errorf(schemas.NotPermitted, "Subject %s is not in import mode", name)
	case registration.ID <= 0 && mode == Import:
		return false, schemas.Errorf(schemas.NotPermitted,
			"Subject %s is in import mode, in which every schema needs an id", name)
	}
	return mode == Import, nil
}

// nextVersion returns the number after the last one, which may belong to a deleted version.
func nextVersion(versions []*version) int {
	if len(versions) == 0 {
		return 1
	}
	return versions[len(versions)-1].number + 1
}

// incompatibilities returns why the candidate is not compatible with versions, which are sorted from the first to the
// latest.
func (r *Registry) incompatibilities(c *candidate, level Level, versions []*version) (problems []string, err error) {
	if level == None || len(versions) == 0 {
		return nil, nil
	}
	if !level.isTransitive() {
		versions = versions[len(versions)-1:]
	}

	var earlier []schemas.Parsed
	for _, v := range slices.Backward(versions) {
		if v.schema.Type != c.schema.Type {
			return []string{fmt.Sprintf("version %d is a schema of type %s", v.number, v.schema.Type)}, nil
		}

		parsed, err := r.parse(c.subject.context, v.schema.Schema)
		if err != nil {
			return nil, fmt.Errorf("version %d of subject %s, with which the schema must be compatible, can't be used: %w",
				v.number, c.subject, err)
		}
		earlier = append(earlier, parsed)
	}
	return level.check(c.parsed, earlier), nil
}

// resolveLatest replaces the latest version in a reference by its number.
func (v *view) resolveLatest(context string, reference *schemas.Reference) error {
	if reference.Version != schemas.Latest {
		return nil
	}

	v.mu.RLock()
	defer v.mu.RUnlock()
	latest := v.referenced(context, *reference)
	if latest == nil {
		return noReferenceError(*reference)
	}
	reference.Version = latest.number
	return nil
}

// idFor returns the id for a candidate: the given one, that of the same schema in another subject, or a new one.
func (v *view) idFor(c *candidate, given int) (int, error) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	context := v.contexts[c.subject.context]
	if context == nil {
		return max(given, 1), nil
	}

	hash := hashOf(c.schema)
	if given > 0 {
		if owner := context.byID[given]; owner != nil && owner.hash != hash {
			return 0, schemas.Errorf(schemas.DifferentID,
				"Overwrite new schema with id %d is not permitted: the id belongs to another schema", given)
		}
		return given, nil
	}
	if known := context.byHash[hash]; known != nil {
		return known[0].id, nil
	}
	if context.lastID == math.MaxInt32 {
		return 0, schemas.Errorf(schemas.StoreFailed,
			"The context has no ids left: the highest one, %d, was given to a schema", math.MaxInt32)
	}
	return context.lastID + 1, nil
}

// foreignGUID returns the GUID that another registry has given to the schema with an id, or "" if there is none. Our
// own GUIDs follow from their schemas, and are not stored.
func (v *view) foreignGUID(context string, id int) string {
	v.mu.RLock()
	defer v.mu.RUnlock()

	if stored := v.schemaByID(context, id); stored != nil {
		return stored.foreignGUID
	}
	return ""
}
