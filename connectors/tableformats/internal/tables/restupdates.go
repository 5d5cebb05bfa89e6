package tables

import (
	"context"
	"encoding/json"

	"github.com/apache/iceberg-go/table"
)

// committer returns what commits changes of the catalog's tables.
func (c *Catalog) committer() table.CatalogIO {
	if c.kind == REST {
		return restCommitter{c.catalog}
	}
	return c.catalog
}

// NewTransaction begins a transaction of the library, whose updates all catalogs accept.
func (t *Table) NewTransaction() *table.Transaction {
	return table.New(t.Identifier(), t.Metadata(), t.MetadataLocation(), t.FS, t.catalog.committer()).NewTransaction()
}

// restCommitter sends one update for each snapshot that a commit removes. Catalogs that are built on Iceberg's Java
// library before 1.9 respond with 500 to an update that has several.
type restCommitter struct{ table.CatalogIO }

func (c restCommitter) CommitTable(
	ctx context.Context, id table.Identifier, requirements []table.Requirement, updates []table.Update,
) (table.Metadata, string, error) {
	var sent []table.Update
	for _, update := range updates {
		if update.Action() != table.UpdateRemoveSnapshots {
			sent = append(sent, update)
			continue
		}

		snapshots, err := removedBy(update)
		if err != nil {
			return nil, "", err
		}
		for _, snapshot := range snapshots {
			sent = append(sent, table.NewRemoveSnapshotsUpdate([]int64{snapshot}, false))
		}
	}
	return c.CatalogIO.CommitTable(ctx, id, requirements, sent)
}

// removedBy returns the snapshots that an update removes. The library does not export the update's type.
func removedBy(update table.Update) ([]int64, error) {
	var removal struct {
		IDs []int64 `json:"snapshot-ids"`
	}
	text, err := json.Marshal(update)
	if err == nil {
		err = json.Unmarshal(text, &removal)
	}
	return removal.IDs, err
}
