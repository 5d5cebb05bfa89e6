package icebergtarget

import (
	"context"
	"errors"

	"github.com/penstockio/penstock/connect-api/replica"
)

// Tags implements [replica.Tagger].
func (t *Target) Tags(ctx context.Context, table replica.Name) (map[string]string, error) {
	loaded, err := t.load(ctx, &replica.Table{Name: table})
	if err != nil {
		return nil, err
	}
	if !loaded.HasBranches() {
		return nil, errors.New("a table in Nessie has no tags of its own. Use another catalog for tags")
	}
	return loaded.Tags(), nil
}

// SetTag implements [replica.Tagger].
func (t *Target) SetTag(ctx context.Context, table replica.Name, tag replica.Tag) error {
	loaded, err := t.load(ctx, &replica.Table{Name: table})
	if err != nil {
		return err
	}

	// Overdue tags are removed here too, since a pipeline that only runs briefly gets no table maintenance.
	if err := loaded.RemoveOverdueTags(ctx); err != nil {
		return err
	}
	return loaded.SetTag(ctx, tag)
}

// TagWarning implements [replica.Tagger].
func (t *Target) TagWarning(ctx context.Context, table replica.Name) (string, error) {
	loaded, err := t.load(ctx, &replica.Table{Name: table})
	if err != nil || !loaded.IsManaged() {
		return "", err
	}
	return "Amazon S3 Tables expires no snapshots of a table while it has a tag, so deleted rows stay and storage grows. " +
		"Choose a --keep that ends well before the next tag, or remove the tag with --remove", nil
}

// RemoveTag implements [replica.Tagger].
func (t *Target) RemoveTag(ctx context.Context, table replica.Name, tag string) error {
	loaded, err := t.load(ctx, &replica.Table{Name: table})
	if err != nil {
		return err
	}
	return loaded.RemoveTag(ctx, tag)
}
