package settings

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rowops"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

const validationTimeout = 20 * time.Second

// Validate checks a configuration, and that the catalog and the storage can be used with it.
func Validate(ctx context.Context, cfg Config) error {
	s, err := New(cfg, connectapi.ShapeOf(ctx))
	if err != nil {
		return err
	}

	const versionKey = "iceberg.tables.auto-create-props.format-version"
	if version := strings.TrimSpace(s.Raw[versionKey]); version != "" && version != "2" && version != "3" && s.CreatesTables {
		return connectapi.ConfigError(versionKey, errors.New("this sink writes only tables of the versions 2 and 3"))
	}
	return errors.Join(s.checkAccess(ctx), s.WarnOfIdleKeys(), s.warnOfIdleAccessKeys(), s.WarnOfFrequentCommits())
}

// WarnOfFrequentCommits warns if tables in Amazon S3 Tables would get more snapshots than Glue can serve.
func (s *Settings) WarnOfFrequentCommits() error {
	if !tables.IsS3Tables(s.Catalog.Properties) || s.CommitInterval >= time.Minute {
		return nil
	}

	key, remedy := "iceberg.control.commit.interval-ms", "Raise this setting to a minute or more"
	if s.IsEnabled {
		remedy = "Set the target's freshness to 1m or more"
	}
	return &connectapi.ConfigWarning{Key: key, Text: fmt.Sprintf("S3 Tables keeps snapshots for five days by default, so a commit "+
		"every %s can make a table's metadata too large for Glue. %s, or let S3 Tables expire snapshots sooner", s.CommitInterval, remedy)}
}

func (s *Settings) checkAccess(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, validationTimeout)
	defer cancel()

	if err := s.checkFolders(ctx); err != nil {
		return err
	}

	// A validation creates no catalog.
	folder := tables.LocalFolder(s.Warehouse)
	if _, err := os.Stat(folder); err != nil && folder != "" && s.CatalogURI == "" {
		if len(s.Tables) > 0 && !s.CreatesTables {
			return missingTableError(s.Tables[0])
		}
		return nil
	}

	options := s.Catalog
	options.CreatesNothing = s.ReplicaConfig.IsEnabled // the plan of a pipeline includes its validation
	catalog, err := tables.Open(ctx, options)
	if err != nil {
		return connectapi.ConfigErrorf(s.keyOfCatalogError(err), "%w", err)
	}
	defer func() { _ = catalog.Close() }()
	return s.checkTables(ctx, catalog)
}

// checkFolders checks that files can be written in the warehouse and for the index.
func (s *Settings) checkFolders(ctx context.Context) error {
	var errs []error
	if s.Catalog.Kind != tables.REST { // which may give out credentials only with a table
		err := tables.CheckStorage(ctx, s.Warehouse, s.Catalog.Properties)
		if err == nil {
			err = tables.CheckCommits(ctx, s.Catalog)
		}
		if err != nil {
			errs = append(errs, connectapi.ConfigErrorf("iceberg.catalog.warehouse", "%w", err))
		}
	}

	if s.Mode != rowops.AppendMode && s.DeleteMode == "position" {
		if tables.LocalFolder(s.IndexFolder) == "" {
			errs = append(errs, connectapi.ConfigErrorf("iceberg.index.dir",
				"%q is not an absolute path", s.IndexFolder))
		} else if err := tables.CheckStorage(ctx, s.IndexFolder, nil); err != nil {
			errs = append(errs, connectapi.ConfigErrorf("iceberg.index.dir", "%w", err))
		}
	}
	return errors.Join(errs...)
}

func (s *Settings) keyOfCatalogError(err error) string {
	isRefused := tables.IsRefusal(err) || strings.Contains(err.Error(), "oauth")
	switch {
	case isRefused && s.Credential != "":
		return "iceberg.catalog.credential"
	case isRefused && s.Catalog.Kind == tables.REST:
		return "iceberg.catalog.token"
	case isRefused && s.User != "":
		return "iceberg.catalog.jdbc.password"
	case s.CatalogURI == "":
		return "iceberg.catalog.warehouse"
	}
	return "iceberg.catalog.uri"
}

func (s *Settings) checkTables(ctx context.Context, catalog *tables.Catalog) error {
	var errs []error
	for _, name := range s.Tables {
		t, err := catalog.Load(ctx, name, s.OfTable(name).Branch)
		if err == nil {
			err = t.CheckStorage()
		}

		switch {
		case errors.Is(err, tables.ErrNoSuchTable) && !s.CreatesTables:
			errs = append(errs, missingTableError(name))
		case errors.Is(err, tables.ErrMisplaced):
			errs = append(errs, connectapi.ConfigErrorf("iceberg.catalog.warehouse", "%w", err))
		case err != nil && !errors.Is(err, tables.ErrNoSuchTable):
			errs = append(errs, connectapi.ConfigErrorf("iceberg.tables", "%w", err))
		}
	}
	return errors.Join(errs...)
}

func missingTableError(name string) error {
	return connectapi.ConfigErrorf("iceberg.tables",
		"table %s does not exist. Create it, or set iceberg.tables.auto-create-enabled=true", name)
}
