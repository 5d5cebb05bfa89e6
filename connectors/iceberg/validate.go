package iceberg

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/iceberg/internal/tables"
	"github.com/penstockio/penstock/connectors/internal/idlekeys"
)

const validationTimeout = 20 * time.Second

// validate checks a configuration, and that the catalog and the storage can be used with it.
func validate(ctx context.Context, cfg Config) error {
	s, err := newSettings(cfg, connectapi.ShapeOf(ctx))
	if err != nil {
		return err
	}

	const versionKey = "iceberg.tables.auto-create-props.format-version"
	if version := strings.TrimSpace(s.Raw[versionKey]); version != "" && version != "2" && s.createsTables {
		return connectapi.ConfigError(versionKey, errors.New("this sink only writes tables of version 2: remove the key"))
	}
	return errors.Join(s.checkAccess(ctx), s.warnOfIdleKeys(), s.warnOfIdleAccessKeys())
}

// warnOfIdleKeys warns of keys that have no effect with the connector's other keys, topics and transforms.
func (s *settings) warnOfIdleKeys() error {
	var tablesOfTopics []string
	if s.router.namesAfterTopics() && s.Raw["topics"] != "" {
		for topic := range strings.SplitSeq(s.Raw["topics"], ",") {
			tablesOfTopics = append(tablesOfTopics, s.router.tableOfTopic(strings.TrimSpace(topic)))
		}
	}

	warnings := []error{idlekeys.Warnings[Config](s.Raw, s.keyConditions())}

	const formatKey = "iceberg.tables.auto-create-props.write.format.default"
	if format := s.Raw[formatKey]; format != "" && !strings.EqualFold(format, "parquet") {
		warnings = append(warnings, &connectapi.ConfigWarning{Key: formatKey, Text: "this sink always writes Parquet"})
	}

	for _, key := range slices.Sorted(maps.Keys(s.Raw)) {
		match := keyOfTable.FindStringSubmatch(key)
		if match != nil && tablesOfTopics != nil && !slices.Contains(tablesOfTopics, match[1]) {
			text := fmt.Sprintf("none of the topics leads to table %s, so this key has no effect unless a transform renames one", match[1])
			warnings = append(warnings, &connectapi.ConfigWarning{Key: key, Text: text})
		}
	}

	if key := s.shape.DeletesDroppedBy.Setting; key != "" && s.Mode != appendMode {
		const text = "the transform drops deletes, so deleted rows stay in the tables; set this key to tombstone to delete them"
		warnings = append(warnings, &connectapi.ConfigWarning{Key: key, Text: text})
	}
	return errors.Join(warnings...)
}

var (
	keyOfS3         = regexp.MustCompile(`^iceberg\.catalog\.(s3\..+|client\.region)$`)
	keyOfPostgreSQL = regexp.MustCompile(`^iceberg\.catalog\.jdbc\.(user|password)$`)
	keyOfOAuth      = regexp.MustCompile(`^iceberg\.catalog\.(credential|scope|audience|resource|oauth2-server-uri)$`)
	keyOfREST       = regexp.MustCompile(`^iceberg\.catalog\.(token|prefix|header\..+|rest\..+)$`)
)

// warnOfIdleAccessKeys warns of keys that are for another kind of catalog or storage.
func (s *settings) warnOfIdleAccessKeys() error {
	var warnings []error
	for _, key := range slices.Sorted(maps.Keys(s.Raw)) {
		if reason := s.whyIdle(key); reason != "" && strings.TrimSpace(s.Raw[key]) != "" {
			warnings = append(warnings, &connectapi.ConfigWarning{Key: key, Text: "this key has no effect " + reason})
		}
	}
	return errors.Join(warnings...)
}

// whyIdle returns the end of the warning for a key that the catalog and the storage do not use, and otherwise "".
func (s *settings) whyIdle(key string) string {
	isREST := s.catalog.Kind == tables.REST
	isPostgreSQL := s.catalog.Kind == tables.SQL && strings.HasPrefix(strings.TrimPrefix(s.CatalogURI, "jdbc:"), "postgres")

	switch {
	case keyOfS3.MatchString(key) && !isREST && tables.LocalFolder(s.Warehouse) != "":
		return fmt.Sprintf("on tables in the local folder %s; for S3, set iceberg.catalog.warehouse to an address that begins with s3://",
			s.Warehouse)
	case keyOfPostgreSQL.MatchString(key) && !isPostgreSQL:
		return "unless iceberg.catalog.uri is the address of a PostgreSQL"
	case (keyOfREST.MatchString(key) || keyOfOAuth.MatchString(key)) && !isREST:
		return fmt.Sprintf("with a %s catalog; for a REST catalog, set iceberg.catalog.uri to its address", s.catalog.Kind)
	case keyOfOAuth.MatchString(key) && s.Token != "":
		return "beside iceberg.catalog.token, which is used instead; remove one of them"
	case keyOfOAuth.MatchString(key) && s.Credential == "":
		return "without iceberg.catalog.credential"
	}
	return ""
}

func (s *settings) checkAccess(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, validationTimeout)
	defer cancel()

	if err := s.checkFolders(ctx); err != nil {
		return err
	}

	// A validation creates no catalog.
	folder := tables.LocalFolder(s.Warehouse)
	if _, err := os.Stat(folder); err != nil && folder != "" && s.CatalogURI == "" {
		if len(s.Tables) > 0 && !s.createsTables {
			return missingTableError(s.Tables[0])
		}
		return nil
	}

	catalog, err := tables.Open(ctx, s.catalog)
	if err != nil {
		return connectapi.ConfigErrorf(s.keyOfCatalogError(err), "%w", err)
	}
	defer func() { _ = catalog.Close() }()
	return s.checkTables(ctx, catalog)
}

// checkFolders checks that files can be written in the warehouse and for the index.
func (s *settings) checkFolders(ctx context.Context) error {
	var errs []error
	if s.catalog.Kind != tables.REST { // which may give out credentials only with a table
		if err := tables.CheckStorage(ctx, s.Warehouse, s.catalog.Properties); err != nil {
			errs = append(errs, connectapi.ConfigErrorf("iceberg.catalog.warehouse", "%w", err))
		}
	}

	if s.Mode != appendMode && s.DeleteMode == "position" {
		if tables.LocalFolder(s.IndexFolder) == "" {
			errs = append(errs, connectapi.ConfigErrorf("iceberg.index.dir",
				"%q is not an absolute path", s.IndexFolder))
		} else if err := tables.CheckStorage(ctx, s.IndexFolder, nil); err != nil {
			errs = append(errs, connectapi.ConfigErrorf("iceberg.index.dir", "%w", err))
		}
	}
	return errors.Join(errs...)
}

func (s *settings) keyOfCatalogError(err error) string {
	isRefused := tables.IsRefusal(err) || strings.Contains(err.Error(), "oauth")
	switch {
	case isRefused && s.Credential != "":
		return "iceberg.catalog.credential"
	case isRefused && s.catalog.Kind == tables.REST:
		return "iceberg.catalog.token"
	case isRefused && s.User != "":
		return "iceberg.catalog.jdbc.password"
	case s.CatalogURI == "":
		return "iceberg.catalog.warehouse"
	}
	return "iceberg.catalog.uri"
}

func (s *settings) checkTables(ctx context.Context, catalog *tables.Catalog) error {
	var errs []error
	for _, name := range s.Tables {
		t, err := catalog.Load(ctx, name, s.ofTable(name).branch)
		if err == nil {
			err = t.CheckStorage()
		}

		switch {
		case errors.Is(err, tables.ErrNoSuchTable) && !s.createsTables:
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
