package iceberg

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/tableformats/internal/housekeeping"
	"github.com/penstockio/penstock/connectors/tableformats/internal/progress"
	"github.com/penstockio/penstock/connectors/tableformats/internal/settings"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/upkeep"
)

// TableInfo describes a table for penstock lake.
type TableInfo struct {
	Name        string `json:"name"`
	Rows        int64  `json:"rows"` // also those that only equality deletes have removed
	DataFiles   int    `json:"data_files"`
	DeleteFiles int    `json:"delete_files"`
	Bytes       int64  `json:"bytes"`
	Snapshots   int    `json:"snapshots"`
	Metadata    string `json:"metadata"`          // the file from which a reader without the catalog can begin
	Upkeep      string `json:"upkeep,omitempty"`  // what was done
	Refusal     string `json:"refusal,omitempty"` // why the table was left out; then only Name is set
}

// RunCommand does the work of penstock lake. args are "tables", "upkeep" or "drop", and perhaps the names of tables. It reads a
// connector's configuration as JSON, and writes a list of [TableInfo], which is empty for "drop".
func RunCommand(ctx context.Context, args []string, in io.Reader, out io.Writer) error {
	command, names := args[0], args[1:]
	if command != "tables" && command != "upkeep" && command != "drop" {
		return fmt.Errorf("%q is not a command. This program is a plugin, and is started by a worker or by penstock lake", command)
	}

	s, err := readSettings(in)
	if err != nil {
		return err
	}
	s.Catalog.CreatesNothing = command != "upkeep" // the others must also work without the right, or the room, to write
	catalog, err := tables.Open(ctx, s.Catalog)
	if err != nil {
		return err
	}
	defer func() { _ = catalog.Close() }()

	if command == "drop" {
		for _, name := range names {
			if err := dropTable(ctx, catalog, s, name); err != nil {
				return err
			}
		}
		return json.NewEncoder(out).Encode([]TableInfo{})
	}

	var refused []TableInfo
	if len(names) == 0 {
		if names, refused, err = writtenTables(ctx, catalog, s); err != nil {
			return err
		}
	}

	infos := make([]TableInfo, len(names))
	for i, name := range names {
		t, err := catalog.Load(ctx, name, s.OfTable(name).Branch)
		if err == nil && command == "upkeep" {
			var result upkeep.Result
			options := upkeep.Options{MaxBytes: math.MaxInt64, OrphanAge: s.OrphanAge}
			if result, err = housekeeping.RunUpkeep(ctx, t, s, options); err == nil {
				infos[i].Upkeep = result.String()
				t, err = t.Reload(ctx)
			}
		}
		if err == nil {
			err = infos[i].describe(ctx, t)
		}
		if err != nil {
			return err
		}
	}
	return json.NewEncoder(out).Encode(append(infos, refused...))
}

// dropTable drops a table that the connector has written, or that is still empty.
func dropTable(ctx context.Context, catalog *tables.Catalog, s *settings.Settings, name string) error {
	if err := tables.CheckName(name); err != nil {
		return err
	}
	t, err := catalog.Load(ctx, name, s.OfTable(name).Branch)
	if err != nil {
		return err
	}

	switch {
	case t.Branch != "main":
		return fmt.Errorf("connector %s writes only the branch %s of table %s. Drop the branch or the table with a query engine",
			s.Connector, t.Branch, name)
	case len(t.Metadata().Snapshots()) > 0 && t.Properties()[progress.PropertyName("offsets", s.Connector, t.Branch)] == "":
		return fmt.Errorf("connector %s has not written table %s. penstock lake tables %[1]s lists its tables", s.Connector, name)
	}
	return catalog.Drop(ctx, name)
}

func readSettings(in io.Reader) (*settings.Settings, error) {
	var values map[string]string
	if err := json.NewDecoder(in).Decode(&values); err != nil {
		return nil, fmt.Errorf("reading the configuration: %w", err)
	}

	definition, err := connectapi.ConfigOf[settings.Config]()
	if err != nil {
		return nil, err
	}
	cfg, err := connectapi.DecodeConfig[settings.Config](definition, values)
	if err != nil {
		return nil, err
	}
	return settings.New(cfg, connectapi.RecordShape{})
}

// writtenTables returns the names of the tables that have offsets of the connector. It also returns the tables that
// can't be opened. These are no error, since the catalog may have tables of others.
func writtenTables(
	ctx context.Context, catalog *tables.Catalog, s *settings.Settings,
) (written []string, refused []TableInfo, err error) {
	names := s.Tables
	if len(names) == 0 {
		if names, err = catalog.Names(ctx); err != nil {
			return nil, nil, err
		}
	}

	var misplaced error
	for _, name := range names {
		t, err := catalog.Load(ctx, name, s.OfTable(name).Branch)
		if errors.Is(err, tables.ErrMisplaced) {
			misplaced = err
		}

		switch {
		case tables.IsRefusal(err):
			refused = append(refused, TableInfo{Name: name, Refusal: err.Error()})
		case errors.Is(err, tables.ErrNoSuchTable):
		case err != nil:
			return nil, nil, err
		case t.Properties()[progress.PropertyName("offsets", s.Connector, t.Branch)] != "":
			written = append(written, name)
		}
	}

	if len(written) == 0 && misplaced != nil {
		return nil, nil, misplaced // which explains why there are none
	}
	return written, refused, nil
}

func (info *TableInfo) describe(ctx context.Context, t *tables.Table) error {
	contents, err := t.Contents(ctx)
	if err != nil {
		return err
	}

	info.Name, info.Metadata, info.Snapshots = t.Name, t.MetadataLocation(), len(t.Metadata().Snapshots())
	info.Rows, info.DataFiles = contents.Rows(), len(contents.Data)
	info.DeleteFiles = len(contents.PositionDeletes) + len(contents.EqualityDeletes)
	for _, f := range contents.All() {
		info.Bytes += tables.SizeOf(f)
	}
	return nil
}
