package registry

import (
	"context"

	"github.com/penstockio/penstock/runtime/kafka/table"
	"github.com/penstockio/penstock/runtime/schemas"
)

// Settings belong to a subject, to a context such as ":.name:", or to everything if the subject is "".

// Level returns the level that was set for a subject. If there is none, the error has the code SubjectHasNoLevel, but
// with orInherited it returns the level of the context, or else the global one.
func (r *Registry) Level(ctx context.Context, subject string, orInherited bool) (Level, error) {
	if err := r.readToEnd(ctx); err != nil {
		return "", err
	}

	name := parseSubject(subject)
	level, ok := r.view.ownLevel(name)
	switch {
	case ok:
		return level, nil
	case orInherited || name == globalSettings:
		return r.view.levelOf(name), nil
	}
	return "", schemas.Errorf(schemas.SubjectHasNoLevel,
		"Subject '%s' does not have subject-level compatibility configured", name)
}

func (v *view) ownLevel(name subjectName) (Level, bool) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	level, ok := v.levels[name]
	return level, ok
}

// SetLevel sets the level of a subject. The text may be in lower case.
func (r *Registry) SetLevel(ctx context.Context, subject, text string) (Level, error) {
	level, err := parseLevel(text)
	if err != nil {
		return "", err
	}

	name := parseSubject(subject)
	err = r.change(ctx, func() ([]table.Record, error) {
		return []table.Record{{
			Key:   recordKey{Type: levelRecord, Subject: name.String()}.encode(),
			Value: encodeJSON(levelValue{Subject: name.String(), Level: level}),
		}}, nil
	})
	return level, err
}

// DeleteLevel removes the level of a subject, so that a more general one holds, and returns it.
func (r *Registry) DeleteLevel(ctx context.Context, subject string) (Level, error) {
	var deleted Level
	name := parseSubject(subject)
	err := r.change(ctx, func() ([]table.Record, error) {
		level, ok := r.view.ownLevel(name)
		if !ok && name != globalSettings {
			return nil, subjectNotFound(name)
		}

		deleted = level
		if !ok {
			deleted = defaultLevel
			return nil, nil
		}
		return []table.Record{tombstone(levelRecord, name, 0)}, nil
	})
	return deleted, err
}

// Mode returns the mode that was set for a subject. If there is none, the error has the code SubjectHasNoMode, but with
// orInherited it returns the mode of the context, or else the global one.
func (r *Registry) Mode(ctx context.Context, subject string, orInherited bool) (Mode, error) {
	if err := r.readToEnd(ctx); err != nil {
		return "", err
	}

	name := parseSubject(subject)
	mode, ok := r.view.ownMode(name)
	switch {
	case ok:
		return mode, nil
	case orInherited || name == globalSettings:
		return r.view.modeOf(name), nil
	}
	return "", schemas.Errorf(schemas.SubjectHasNoMode, "Subject '%s' does not have subject-level mode configured", name)
}

func (v *view) ownMode(name subjectName) (Mode, bool) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	mode, ok := v.modes[name]
	return mode, ok
}

// SetMode sets the mode of a subject. The text may be in lower case. Import mode is refused if there are schemas, unless
// it is forced: their ids could clash with those of imported ones.
func (r *Registry) SetMode(ctx context.Context, subject, text string, isForced bool) (Mode, error) {
	mode, err := parseMode(text)
	if err != nil {
		return "", err
	}

	name := parseSubject(subject)
	err = r.change(ctx, func() ([]table.Record, error) {
		if mode == Import && !isForced && r.view.hasSchemas(name) {
			return nil, schemas.Errorf(schemas.NotPermitted,
				"Cannot import since found existing subjects; use force=true")
		}
		return []table.Record{{
			Key:   recordKey{Type: modeRecord, Subject: name.String()}.encode(),
			Value: encodeJSON(modeValue{Subject: name.String(), Mode: mode}),
		}}, nil
	})
	return mode, err
}

// hasSchemas reports whether a subject, a context or the whole registry has any version that is not deleted.
func (v *view) hasSchemas(name subjectName) bool {
	if name == globalSettings {
		return len(v.selected(Filter{Prefix: EveryContext})) > 0
	}
	if name.isContext() {
		return len(v.selected(Filter{Prefix: name.String()})) > 0
	}
	return len(live(v.versionsOf(name))) > 0
}

// DeleteMode removes the mode of a subject, so that a more general one holds, and returns it. Unlike DeleteLevel, it
// also fails for the global setting if that was never set.
func (r *Registry) DeleteMode(ctx context.Context, subject string) (Mode, error) {
	var deleted Mode
	name := parseSubject(subject)
	err := r.change(ctx, func() ([]table.Record, error) {
		mode, ok := r.view.ownMode(name)
		if !ok {
			return nil, subjectNotFound(name)
		}
		deleted = mode
		return []table.Record{tombstone(modeRecord, name, 0)}, nil
	})
	return deleted, err
}
