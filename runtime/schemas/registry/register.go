package registry

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/penstockio/penstock/runtime/kafka/table"
	"github.com/penstockio/penstock/runtime/schemas"
	"github.com/penstockio/penstock/runtime/schemas/trial"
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

	changeCtx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	for {
		registered, err := r.tryRegister(changeCtx, name, registration)
		switch {
		case err == nil:
			return registered, r.storeLastID(ctx, name, registered.ID)
		case !errors.Is(err, errOutdated):
			return schemas.Version{}, err
		}
	}
}

// errOutdated says that a schema must be examined again.
var errOutdated = errors.New("the subject has changed since the schema was examined")

// tryRegister examines a schema, and writes its version unless it returns errOutdated. Parsing and comparing can take
// long, so they are done before the right to write is taken, for which all other changes wait.
func (r *Registry) tryRegister(
	ctx context.Context, name subjectName, registration Registration,
) (schemas.Version, error) {
	if err := r.readToEnd(ctx); err != nil {
		return schemas.Version{}, err
	}
	examined, err := r.view.basisOf(name, registration)
	if err != nil {
		return schemas.Version{}, err
	}

	registration.Schema.References = examined.references
	c, err := r.newCandidate(ctx, name, registration.Schema, registration.Normalize)
	if err != nil {
		return schemas.Version{}, err
	}
	known, err := r.find(ctx, c, live(examined.versions))
	if err != nil {
		return schemas.Version{}, err
	}
	if known != nil && registration.isFulfilledBy(known) {
		return known.exported(), nil
	}
	if err := r.checkNewVersion(ctx, c, registration, examined); err != nil {
		return schemas.Version{}, err
	}
	if c.schema.Text != registration.Schema.Text { // it is the stored text that everybody parses later
		if err := trial.RunInPlace(ctx, c.schema, examined.dependencies); err != nil {
			return schemas.Version{}, err
		}
	}

	var value schemaValue
	err = r.change(ctx, func() ([]table.Record, error) {
		current, err := r.view.basisOf(name, registration)
		if err != nil || !current.equals(examined) {
			return nil, errOutdated
		}
		if value, err = r.newVersion(c, registration, current); err != nil {
			return nil, err
		}
		return []table.Record{newSchemaRecord(value)}, nil
	})
	return schemas.Version{
		Schema:  c.schema,
		Subject: value.Subject,
		Version: value.Version,
		ID:      value.ID,
		GUID:    cmp.Or(value.GUID, hashOf(c.schema).guid()),
	}, err
}

// basis is everything in the registry that decides whether a schema can become a version of a subject.
type basis struct {
	versions     []*version
	mode         Mode
	level        Level
	references   []schemas.Reference // of the schema, with numbers instead of "latest"
	dependencies []schemas.Dependency
}

func (v *view) basisOf(name subjectName, registration Registration) (b basis, err error) {
	b = basis{versions: v.versionsOf(name), mode: v.modeOf(name), level: v.levelOf(name)}
	if _, hasOwnLevel := v.ownLevel(name); registration.AcceptIncompatible && !hasOwnLevel {
		b.level = None
	}

	if b.references, err = v.resolveReferences(name.context, registration.Schema.References); err != nil {
		return b, err
	}
	b.dependencies, err = v.dependencies(name.context, schemas.Schema{References: b.references})
	return b, err
}

// equals compares versions by their addresses: the view replaces a version that changes.
func (b basis) equals(other basis) bool {
	return b.mode == other.mode && b.level == other.level && slices.Equal(b.versions, other.versions) &&
		slices.Equal(b.dependencies, other.dependencies)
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

func (r *Registry) newCandidate(
	ctx context.Context, name subjectName, s schemas.Schema, normalize bool,
) (*candidate, error) {
	references, err := r.view.resolveReferences(name.context, s.References)
	if err != nil {
		return nil, err
	}
	s.References = references

	parsed, err := r.parse(ctx, name.context, s)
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
func (r *Registry) find(ctx context.Context, c *candidate, versions []*version) (*version, error) {
	hash := hashOf(c.schema)
	for _, v := range slices.Backward(versions) {
		if v.schema.hash == hash {
			return v, nil
		}
	}

	// Another registry may have stored the same schema with other white space.
	for _, v := range slices.Backward(versions) {
		canMatch := v.schema.Type == c.schema.Type && slices.Equal(v.schema.References, c.schema.References)
		if !canMatch || ctx.Err() != nil {
			continue
		}
		stored, err := r.parse(ctx, c.subject.context, v.schema.Schema)
		if err == nil && stored.Canonical() == c.parsed.Canonical() {
			return v, nil
		}
	}
	return nil, checkTimeLeft(ctx)
}

// checkTimeLeft returns an error if ctx has ended. The work for one version is limited, but a subject can have many.
func checkTimeLeft(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return schemas.Errorf(schemas.StoreTimedOut,
			"Nothing was changed: comparing the schema with the versions of its subject has not ended: %v", err)
	}
	return nil
}

// checkNewVersion checks the subject's mode, the schema and its compatibility.
func (r *Registry) checkNewVersion(ctx context.Context, c *candidate, registration Registration, b basis) error {
	if err := checkMode(c.subject, b.mode, registration); err != nil {
		return err
	}
	if b.mode == Import { // what another registry accepted can be imported
		return nil
	}
	if err := c.parsed.Validate(); err != nil {
		return schemas.Errorf(schemas.InvalidSchema, "Invalid schema of type %s: %v", c.schema.Type, err)
	}

	problems, err := r.incompatibilities(ctx, c, b.level, live(b.versions))
	if len(problems) > 0 {
		return schemas.Errorf(schemas.Incompatible,
			"Schema being registered is incompatible with an earlier schema for subject \"%s\", details: %s, "+
				"compatibility: '%s'", c.subject, joinProblems(problems), b.level)
	}
	return err
}

// newVersion returns the value of the new version's record. It copies the metadata and rules of the latest version
// into the candidate.
func (r *Registry) newVersion(c *candidate, registration Registration, b basis) (schemaValue, error) {
	if alive := live(b.versions); len(alive) > 0 { // a new version inherits rules, such as encryption
		latest := alive[len(alive)-1].schema
		c.schema.Metadata, c.schema.RuleSet = latest.Metadata, latest.RuleSet
	}

	number := nextVersion(b.versions)
	if registration.Version > 0 {
		if registration.Version != number && b.mode != Import {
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
func checkMode(name subjectName, mode Mode, registration Registration) error {
	switch {
	case mode == ReadOnly || mode == ReadOnlyOverride:
		return schemas.Errorf(schemas.NotPermitted, "Subject %s is in read-only mode", name)
	case registration.ID > 0 && mode != Import:
		return schemas.Errorf(schemas.NotPermitted, "Subject %s is not in import mode", name)
	case registration.ID <= 0 && mode == Import:
		return schemas.Errorf(schemas.NotPermitted,
			"Subject %s is in import mode, in which every schema needs an id", name)
	}
	return nil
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
func (r *Registry) incompatibilities(
	ctx context.Context, c *candidate, level Level, versions []*version,
) ([]string, error) {
	if level == None || len(versions) == 0 {
		return nil, nil
	}
	if !level.isTransitive() {
		versions = versions[len(versions)-1:]
	}

	for _, v := range slices.Backward(versions) {
		if err := checkTimeLeft(ctx); err != nil {
			return nil, err
		}
		if v.schema.Type != c.schema.Type {
			return []string{fmt.Sprintf("version %d is a schema of type %s", v.number, v.schema.Type)}, nil
		}

		parsed, err := r.parse(ctx, c.subject.context, v.schema.Schema)
		if schemas.CodeOf(err) == schemas.StoreTimedOut {
			return nil, err
		}
		if err != nil {
			return nil, fmt.Errorf("version %d of subject %s, with which the schema must be compatible, can't be used: %w",
				v.number, c.subject, err)
		}
		if problems := level.check(c.parsed, parsed); len(problems) > 0 {
			return problems, nil
		}
	}
	return nil, nil
}

// resolveReferences checks the references of a schema that a client has sent. It returns a copy of them with numbers
// instead of the latest versions.
func (v *view) resolveReferences(context string, references []schemas.Reference) ([]schemas.Reference, error) {
	if err := schemas.CheckReferences(references); err != nil {
		return nil, err
	}

	v.mu.RLock()
	defer v.mu.RUnlock()

	references = slices.Clone(references)
	latest := map[versionKey]*version{} // to find one can mean to skip many deleted versions
	for i, reference := range references {
		if reference.Version != schemas.Latest {
			continue
		}

		key := referencedKey(context, reference)
		if latest[key] == nil {
			latest[key] = v.referenced(context, reference)
		}
		if latest[key] == nil {
			return nil, noReferenceError(reference)
		}
		references[i].Version = latest[key].number
	}
	return references, nil
}

// idFor returns the id for a candidate: the given one, that of the same schema in another subject, or a new one.
func (v *view) idFor(c *candidate, given int) (int, error) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	context := v.contexts[c.subject.context]
	if context == nil && given > 0 {
		return given, nil
	}
	if context == nil {
		return int(v.skippedIDs.Load()) + 1, nil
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
	return max(context.lastID, int(v.skippedIDs.Load())) + 1, nil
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
