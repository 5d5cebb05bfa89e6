package tables

import (
	"context"
	"fmt"
	iofs "io/fs"
	"path"
	"strings"
	"uuid"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/catalog"
	iceio "github.com/apache/iceberg-go/io"
	"github.com/apache/iceberg-go/table"
)

// CanRename reports whether it is worth asking the catalog to rename a table. In a folder, the name is the location.
func (c *Catalog) CanRename() bool { return c.kind != Folder }

// PrepareRename sets properties and removes the staging branch, unless the table has changed.
func (t *Table) PrepareRename(ctx context.Context, properties iceberg.Properties) error {
	updates := []table.Update{table.NewSetPropertiesUpdate(properties)}
	if t.SnapshotByName(StagingBranch) != nil {
		updates = append(updates, table.NewRemoveSnapshotRefUpdate(StagingBranch))
	}
	return t.Update(ctx, updates, t.branchRequirements()...)
}

// Rename gives a table another name. Its files stay where they are. The error wraps [ErrUnsupported] if the catalog refuses that.
func (c *Catalog) Rename(ctx context.Context, from, to string) error {
	ctx, cancel := context.WithTimeout(c.withClients(ctx), catalogTimeout)
	defer cancel()

	defer c.forget(from)
	defer c.forget(to)

	id := catalog.ToIdentifier(to)
	_ = c.createNamespaces(ctx, id) // if they are missing, the next call says so
	_, err := c.catalog.RenameTable(ctx, catalog.ToIdentifier(from), id)
	if err == nil {
		return nil
	}

	if isUnsupported(err) {
		err = fmt.Errorf("%w by the catalog: %w", ErrUnsupported, err)
	}
	return fmt.Errorf("renaming table %s: %w", from, err)
}

// LeaveSharedFolder gives a new table a location of its own, if a renamed table still has its files in the usual one. Whoever
// purged one of the two, or removed its orphans, would otherwise destroy the other.
func (t *Table) LeaveSharedFolder(ctx context.Context) error {
	listable, canList := t.fs.(iceio.ListableIO)
	if !canList || t.IsManaged() {
		return nil
	}

	isShared := false
	_ = listable.WalkDir(t.ctx, t.Location()+"/metadata", func(name string, _ iofs.DirEntry, err error) error { // not all users may list
		name = path.Base(name)
		if isShared = strings.HasPrefix(name, filePrefix) && !strings.HasPrefix(name, t.FilePrefix()); isShared {
			return iofs.SkipAll
		}
		return err
	})
	if !isShared {
		return nil
	}
	return t.Update(ctx, []table.Update{table.NewSetLocationUpdate(t.Location() + uniqueSuffix())})
}

func uniqueSuffix() string { return "-" + uuid.New().String()[:8] }
