package registry

import (
	"context"
	"slices"

	"github.com/penstockio/penstock/runtime/kafka/table"
	"github.com/penstockio/penstock/runtime/schemas"
)

// A subject or a version is deleted in two steps. The first hides it, but records that refer to its schema can still be
// read. The second removes it permanently.

// DeleteSubject deletes all versions of a subject, and returns their numbers. With isPermanent it removes versions that
// were deleted before.
func (r *Registry) DeleteSubject(ctx context.Context, subject string, isPermanent bool) ([]int, error) {
	name := parseSubject(subject)
	var numbers []int
	err := r.change(ctx, func() ([]table.Record, error) {
		if err := r.checkDeletable(name); err != nil {
			return nil, err
		}

		all := r.view.versionsOf(name)
		alive := live(all)
		switch {
		case len(all) == 0:
			return nil, subjectNotFound(name)
		case isPermanent && len(alive) > 0:
			return nil, schemas.Errorf(schemas.SubjectNotDeleted,
				"Subject '%s' was not deleted first before being permanently deleted", name)
		case !isPermanent && len(alive) == 0:
			return nil, schemas.Errorf(schemas.SubjectDeleted, "Subject '%s' was soft deleted. "+
				"Set permanent=true to delete permanently", name)
		}

		deleted := alive
		if isPermanent {
			deleted = all
		}
		numbers = nil
		for _, v := range deleted {
			if err := r.checkUnused(v); err != nil {
				return nil, err
			}
			numbers = append(numbers, v.number)
		}
		if isPermanent {
			return r.permanentDeletion(name, numbers...), nil
		}
		return r.deletionOfSubject(name, slices.Max(numbers)), nil
	})
	return numbers, err
}

// deletionOfSubject returns the records that mark all versions of a subject as deleted, and delete its settings.
func (r *Registry) deletionOfSubject(name subjectName, lastVersion int) []table.Record {
	records := []table.Record{{
		Key:   recordKey{Type: deleteSubjectRecord, Subject: name.String()}.encode(),
		Value: encodeJSON(deleteSubjectValue{Subject: name.String(), Version: lastVersion}),
	}}
	return append(records, r.deletionOfSettings(name)...)
}

// permanentDeletion returns the records that remove versions of a subject permanently.
func (r *Registry) permanentDeletion(name subjectName, numbers ...int) []table.Record {
	records := []table.Record{newLastIDRecord(name.context, r.view.lastID(name.context))}
	for _, number := range numbers {
		records = append(records, tombstone(schemaRecord, name, number))
	}
	return records
}

// deletionOfSettings returns the records that delete the settings of a subject or a context.
func (r *Registry) deletionOfSettings(name subjectName) []table.Record {
	var records []table.Record
	if _, ok := r.view.ownLevel(name); ok {
		records = append(records, tombstone(levelRecord, name, 0))
	}
	if _, ok := r.view.ownMode(name); ok {
		records = append(records, tombstone(modeRecord, name, 0))
	}
	return records
}

func tombstone(kind string, name subjectName, version int) table.Record {
	return table.Record{Key: recordKey{Type: kind, Subject: name.String(), Version: version}.encode()}
}

// DeleteVersion deletes a version of a subject, which may be [schemas.Latest], and returns its number.
func (r *Registry) DeleteVersion(ctx context.Context, subject string, number int, isPermanent bool) (int, error) {
	name := parseSubject(subject)
	deleted := 0
	err := r.change(ctx, func() ([]table.Record, error) {
		if err := r.checkDeletable(name); err != nil {
			return nil, err
		}
		if len(live(r.view.versionsOf(name))) == 0 && !isPermanent {
			return nil, subjectNotFound(name)
		}

		v, err := r.view.version(name, number, isPermanent || number != schemas.Latest)
		if err != nil {
			return nil, err
		}
		switch {
		case isPermanent && !v.deleted:
			return nil, schemas.Errorf(schemas.VersionNotDeleted,
				"Subject '%s' Version %d was not deleted first before being permanently deleted", name, v.number)
		case !isPermanent && v.deleted:
			return nil, schemas.Errorf(schemas.VersionDeleted, "Subject '%s' Version %d was soft deleted. "+
				"Set permanent=true to delete permanently", name, v.number)
		}
		if err := r.checkUnused(v); err != nil {
			return nil, err
		}

		deleted = v.number
		if isPermanent {
			return r.permanentDeletion(name, v.number), nil
		}
		value := v.value()
		value.Deleted = true
		return []table.Record{newSchemaRecord(value)}, nil
	})
	return deleted, err
}

// DeleteContext deletes the settings of a context that has no subjects any more. The name may be written as for
// [Qualify].
func (r *Registry) DeleteContext(ctx context.Context, contextName string) error {
	name := parseSubject(Qualify(contextName, ""))
	return r.change(ctx, func() ([]table.Record, error) {
		hasSubjects := len(r.view.selected(Filter{Prefix: name.String(), Deleted: true})) > 0
		if hasSubjects || name == globalSettings {
			return nil, schemas.Errorf(schemas.ContextNotEmpty,
				"Context '%s' can't be deleted: delete its subjects for good before", name.context)
		}
		return r.deletionOfSettings(name), nil
	})
}

func (r *Registry) checkDeletable(name subjectName) error {
	if mode := r.view.modeOf(name); mode == ReadOnly || mode == ReadOnlyOverride {
		return schemas.Errorf(schemas.NotPermitted, "Subject %s is in read-only mode", name)
	}
	return nil
}

// checkUnused returns an error if another schema refers to a version.
func (r *Registry) checkUnused(v *version) error {
	if users := r.view.usersOf(v); len(users) > 0 {
		return schemas.Errorf(schemas.ReferenceExists,
			"One or more references exist to the schema {magic=1,keytype=SCHEMA,subject=%s,version=%d}: ids %v",
			v.subject, v.number, users)
	}
	return nil
}
