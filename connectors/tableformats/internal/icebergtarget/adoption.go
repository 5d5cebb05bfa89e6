package icebergtarget

import (
	"context"
	"errors"
	"fmt"

	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/targetrows"
)

// Survey implements [replica.Adopter].
func (t *Target) Survey(ctx context.Context, name replica.Name) (replica.Survey, error) {
	loaded, err := t.load(ctx, &replica.Table{Name: name})
	if err != nil {
		return replica.Survey{}, err
	}
	return targetrows.Survey(loaded.Schema().Fields(), loaded.Head() != nil), nil
}

// CheckPrepared implements [replica.PreparedChecker].
func (t *Target) CheckPrepared(ctx context.Context, of *replica.Table) (emptied []string, _ error) {
	loaded, err := t.load(ctx, of)
	if err != nil {
		return nil, err
	}

	s := &replica.Step{Table: of}
	if err := checkPrepared(s, loaded); err != nil {
		return nil, err
	}
	return t.namesWithValues(ctx, loaded, ownColumns(loaded, s))
}

// checkPrepared returns the error of [replica.Misfit] if a prepared table does not fit a step. The table may have optional columns
// of the user's own, unless it is partitioned by one.
func checkPrepared(s *replica.Step, t *tables.Table) error {
	typeOf := func(c replica.Column) iceberg.Type { return rows.ExactType(c.Type, func() int { return 0 }) }

	return targetrows.CheckPrepared(s, t.Schema().Fields(), typeOf, func(own iceberg.NestedField) string {
		switch spec := t.Spec(); {
		case own.Required:
			return "is required"
		case len(spec.FieldsBySourceID(own.ID)) > 0:
			return "is a partition column"
		}
		return ""
	})
}

// WhyNotCompared implements [replica.ComparisonChecker]. A comparison has to see exactly the rows that other engines see.
func (t *Target) WhyNotCompared(ctx context.Context, of *replica.Table) (string, error) {
	loaded, err := t.load(ctx, of)
	if err != nil {
		return "", err
	}
	if err := checkPrepared(&replica.Step{Table: of}, loaded); err != nil {
		return "", err
	}

	contents, err := loaded.Contents(ctx)
	if err == nil {
		err = loaded.CheckImportedFiles(ctx, contents)
	}
	switch {
	case errors.Is(err, rows.ErrNoFieldIDs):
		return "it has files without field ids, as from add_files", nil
	case isUnreadable(err):
		return "it has files that Penstock can't read", nil
	case err != nil:
		return "", explain(fmt.Errorf("checking the files of table %s: %w", loaded.Name, err))
	case len(contents.EqualityDeletes) > 0:
		return "it has equality deletes", nil
	}
	return "", nil
}

// isUnreadable reports whether an error is about the form of a file, so that no later attempt can read it.
func isUnreadable(err error) bool {
	_, hasOtherForm := errors.AsType[rows.FormError](err)
	return hasOtherForm || errors.Is(err, tables.ErrUnsupported)
}
