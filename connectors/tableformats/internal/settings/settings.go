package settings

import (
	"cmp"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/tableformats/internal/keyindex"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rowops"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/targetrows"
	"github.com/penstockio/penstock/internal/pipeline/columntypes"
)

// Settings is a configuration that was checked, with all defaults applied.
type Settings struct {
	Config
	Shape        connectapi.RecordShape
	Connector    string
	Catalog      tables.Options
	Router       *router
	TableLayouts *replica.Layouts

	CreatesTables, Evolves bool
	SkipsFailures          bool // the worker goes on after a record that has failed
	AppendsByDefault       bool // only because of Apache's class name
	HasIDColumns           bool // for at least one table
}

// New returns the settings of a configuration, and everything that is wrong with it.
func New(cfg Config, shape connectapi.RecordShape) (*Settings, error) {
	s := &Settings{Config: cfg, Shape: shape, Connector: cfg.Raw["name"]}
	s.applyDefaults()

	var catalogErr, routerErr, layoutsErr error
	s.Catalog, catalogErr = s.catalogOptions()
	s.Router, routerErr = newRouter(&s.Config)
	s.TableLayouts, layoutsErr = replica.NewLayouts(s.Layouts, targetrows.CanUse)
	typesErr := s.UseTypes(s.Types, columntypes.LakeDigits)
	return s, errors.Join(catalogErr, routerErr, layoutsErr, typesErr,
		s.checkPartitions(), s.checkKeysOfTables(), s.checkCodec(), checkMode(cfg))
}

func (s *Settings) applyDefaults() {
	// A configuration that was written for a Java connector must do what it did there.
	mode, isEnabled := rowops.AutoMode, "true"
	if strings.HasSuffix(strings.TrimSpace(s.Raw["connector.class"]), "IcebergSinkConnector") {
		mode, isEnabled = rowops.AppendMode, "false"
	}
	s.CreatesTables, s.Evolves = cmp.Or(s.AutoCreate, isEnabled) == "true", cmp.Or(s.EvolveSchema, isEnabled) == "true"

	s.SkipsFailures = strings.EqualFold(strings.TrimSpace(s.Raw["errors.tolerance"]), "all")

	isModeChosen := s.Mode != "" || s.Raw["iceberg.tables.upsert-mode-enabled"] != ""
	s.Mode = cmp.Or(s.Mode, mode)
	if s.IsUpsert || s.CDCField != "" {
		s.Mode = rowops.UpsertMode
	}
	s.AppendsByDefault = s.Mode == rowops.AppendMode && !isModeChosen

	for key, value := range WithPrefix(s.Raw, "iceberg.table") {
		s.HasIDColumns = s.HasIDColumns || strings.HasSuffix(key, "id-columns") && value != ""
	}

	if s.IsEnabled {
		s.CommitInterval = cmp.Or(s.Freshness, s.CommitInterval)
	}
	if s.IndexFolder == "" {
		s.IndexFolder = keyindex.DefaultFolder()
	}
}

func (s *Settings) checkPartitions() error {
	var errs []error
	for _, key := range slices.Sorted(maps.Keys(s.Raw)) {
		if strings.HasPrefix(key, "iceberg.table") && strings.HasSuffix(key, "partition-by") {
			if _, err := rows.ParsePartitionFields(s.Raw[key]); err != nil {
				errs = append(errs, connectapi.ConfigError(key, err))
			}
		}
	}
	return errors.Join(errs...)
}

var keyOfTable = regexp.MustCompile(`^iceberg\.table\.(.+)\.(commit-branch|id-columns|partition-by|route-regex)$`)

// checkKeysOfTables refuses keys for a table that can't get records.
func (s *Settings) checkKeysOfTables() error {
	var errs []error
	for _, key := range slices.Sorted(maps.Keys(s.Raw)) {
		match := keyOfTable.FindStringSubmatch(key)
		if match == nil {
			continue
		}

		switch name := match[1]; {
		case len(s.Tables) > 0 && !slices.Contains(s.Tables, name):
			errs = append(errs, connectapi.ConfigErrorf(key,
				"table %s is not in iceberg.tables, which has %s", name, strings.Join(s.Tables, ", ")))
		case tables.CheckName(name) != nil:
			errs = append(errs, connectapi.ConfigError(key, tables.CheckName(name)))
		case s.Namespace != "" && !strings.HasPrefix(name, s.Namespace+"."):
			errs = append(errs, connectapi.ConfigErrorf(key,
				"table %s is not in the namespace %s, as all tables are", name, s.Namespace))
		}
	}
	return errors.Join(errs...)
}

const writePropsPrefix = "iceberg.tables.write-props."

func (s *Settings) checkCodec() error {
	const property = "write.parquet.compression-codec"
	codec, isSet := s.Catalog.WriteProperties[property]
	if _, isKnown := rows.Codecs[strings.ToLower(codec)]; isSet && !isKnown {
		return connectapi.ConfigErrorf(writePropsPrefix+property,
			"%q can't be written: use zstd, snappy, gzip or uncompressed", codec)
	}
	return nil
}

func checkMode(cfg Config) error {
	if cfg.Mode == rowops.AppendMode && (cfg.IsUpsert || cfg.CDCField != "") {
		return connectapi.ConfigErrorf("iceberg.tables.write-mode",
			"append contradicts iceberg.tables.upsert-mode-enabled and iceberg.tables.cdc-field: leave one out")
	}
	return nil
}

// Table are the settings that can differ between tables.
type Table struct {
	Branch     string
	IDColumns  []string
	Partitions string
}

// OfTable returns the settings of one table.
func (s *Settings) OfTable(name string) Table {
	own := WithPrefix(s.Raw, "iceberg.table."+name+".")
	t := Table{cmp.Or(own["commit-branch"], s.Branch, "main"), s.IDColumns, cmp.Or(own["partition-by"], s.Partitions)}

	if list := own["id-columns"]; list != "" {
		t.IDColumns = strings.Split(list, ",")
		for i, column := range t.IDColumns {
			t.IDColumns[i] = strings.TrimSpace(column)
		}
	}
	return t
}

// WithPrefix returns the keys that have a prefix, without it.
func WithPrefix(values map[string]string, prefix string) map[string]string {
	found := map[string]string{}
	for key, value := range values {
		if rest, ok := strings.CutPrefix(key, prefix); ok {
			found[rest] = strings.TrimSpace(value)
		}
	}
	return found
}

// MayLeaveOut reports whether the configuration is meant to keep records of a topic from a table that gets others of it.
// Records that errors.tolerance skips do not count, since the table does lack them.
func (s *Settings) MayLeaveOut() bool {
	return s.RouteField != "" || s.Shape.MayDrop || s.Shape.MaySplit()
}

// NamedTables returns the sorted names of the tables that have keys of their own.
func (s *Settings) NamedTables() []string {
	var names []string
	for key := range s.Raw {
		if match := keyOfTable.FindStringSubmatch(key); match != nil {
			names = append(names, match[1])
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}
