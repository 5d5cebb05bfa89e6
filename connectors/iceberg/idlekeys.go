package iceberg

import (
	"maps"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/iceberg/internal/tables"
	"github.com/penstockio/penstock/connectors/internal/idlekeys"
)

// keyConditions lists the keys whose effect depends on other keys. Those for catalogs and storage are in whyIdle.
func (s *settings) keyConditions() []idlekeys.Condition {
	const (
		all         = "iceberg.tables."
		typeChange  = all + "on-type-change"
		dropColumns = all + "drop-columns-enabled"
		notCreated  = "without iceberg.tables.auto-create-enabled=true"
		overridden  = "while each table in iceberg.tables has its own"
		rest        = "iceberg.catalog.rest."
	)
	when := idlekeys.When
	unwrapsAll := s.shape.Unwrapped == connectapi.AllRecords
	sharesTables := len(s.Tables) > 0 && s.RouteField == "" && strings.Contains(strings.Trim(s.Raw["topics"], ", "), ",")
	idColumns := append(s.keysLike("iceberg.table.", ".id-columns"), all+"default-id-columns")
	signs := strings.EqualFold(s.catalog.Properties["rest.sigv4-enabled"], "true")

	return []idlekeys.Condition{
		when(s.Mode == appendMode, "on records that are appended; it is for iceberg.tables.write-mode=upsert",
			typeChange, dropColumns, all+"delete-mode", "unavailable.value.placeholder"),
		when(s.Mode == appendMode && !s.createsTables, "on records that are appended; it is for iceberg.tables.write-mode=upsert",
			idColumns...),
		when(unwrapsAll, "after ExtractNewRecordState; leave that transform out, since the sink reads envelopes", typeChange, dropColumns),
		when(s.CDCField != "", "with iceberg.tables.cdc-field, where no envelopes are read", typeChange, dropColumns),
		when(sharesTables, "on tables that several topics fill", typeChange, dropColumns),
		when(s.shape.Schemaless, idlekeys.WithoutSchemas, dropColumns, all+"time-type"),

		when(!s.evolves, "without iceberg.tables.evolve-schema-enabled=true", typeChange, dropColumns),
		when(!s.createsTables, notCreated, all+"default-partition-by"),
		when(!s.createsTables, notCreated, s.keysLike("iceberg.table.", ".partition-by")...),
		when(!s.createsTables, notCreated, s.keysLike(all+"auto-create-props.", "")...),
		when(!s.createsTables && !s.evolves, notCreated+" or iceberg.tables.evolve-schema-enabled=true",
			all+"schema-force-optional", all+"time-type"),

		when(len(s.Tables) == 0, "without iceberg.tables", s.keysLike("iceberg.table.", ".route-regex")...),
		when(s.isSetForEachTable("commit-branch"), overridden, all+"default-commit-branch"),
		when(s.isSetForEachTable("id-columns"), overridden, all+"default-id-columns"),
		when(s.isSetForEachTable("partition-by"), overridden, all+"default-partition-by"),

		when(s.UpkeepInterval <= 0, "while iceberg.upkeep.interval-ms turns the upkeep off", "iceberg.upkeep.max-bytes"),
		when(s.CatalogKind != "", "beside iceberg.catalog.type", "iceberg.catalog.catalog-impl"),
		when(s.catalog.Kind != tables.SQL, "with a "+s.catalog.Kind+" catalog", "iceberg.catalog"),
		when(s.catalog.Kind == tables.REST && !signs, "without "+rest+"sigv4-enabled=true", rest+"signing-region", rest+"signing-name"),
	}
}

// keysLike returns the keys of the configuration that have a prefix and a suffix.
func (s *settings) keysLike(prefix, suffix string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Raw)), func(key string) bool {
		return !strings.HasPrefix(key, prefix) || !strings.HasSuffix(key, suffix)
	})
}

// isSetForEachTable reports whether the tables are listed, and each has its own value of a setting.
func (s *settings) isSetForEachTable(setting string) bool {
	lacks := func(table string) bool { return strings.TrimSpace(s.Raw["iceberg.table."+table+"."+setting]) == "" }
	return len(s.Tables) > 0 && !slices.ContainsFunc(s.Tables, lacks)
}
