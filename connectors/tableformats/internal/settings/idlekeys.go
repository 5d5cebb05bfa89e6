package settings

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/idlekeys"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rowops"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/internal/objstore"
	"github.com/penstockio/penstock/internal/settingname"
)

// KeyConditions lists the keys whose effect depends on other keys. Those for catalogs and storage are in WhyIdle.
func (s *Settings) KeyConditions() []idlekeys.Condition {
	const (
		all         = "iceberg.tables."
		typeChange  = all + "on-type-change"
		dropColumns = all + "drop-columns-enabled"
		notCreated  = "without iceberg.tables.auto-create-enabled=true"
		overridden  = "while each table in iceberg.tables has its own"
		rest        = "iceberg.catalog.rest."
	)
	when := idlekeys.When
	unwrapsAll := s.Shape.Unwrapped == connectapi.AllRecords
	sharesTables := len(s.Tables) > 0 && s.RouteField == "" && strings.Contains(strings.Trim(s.Raw["topics"], ", "), ",")
	idColumns := append(s.keysLike("iceberg.table.", ".id-columns"), all+"default-id-columns")
	signs := strings.EqualFold(s.Catalog.Properties["rest.sigv4-enabled"], "true")

	return []idlekeys.Condition{
		when(s.Mode == rowops.AppendMode, "on records that are appended; it is for iceberg.tables.write-mode=upsert",
			typeChange, dropColumns, all+"delete-mode", "unavailable.value.placeholder"),
		when(s.Mode == rowops.AppendMode && !s.CreatesTables,
			"on records that are appended; it is for iceberg.tables.write-mode=upsert",
			idColumns...),
		when(unwrapsAll,
			"after ExtractNewRecordState; leave that transform out, since the sink reads envelopes", typeChange, dropColumns),
		when(s.CDCField != "", "with iceberg.tables.cdc-field, where no envelopes are read", typeChange, dropColumns),
		when(sharesTables, "on tables that several topics fill", typeChange, dropColumns),
		when(s.Shape.Schemaless, idlekeys.WithoutSchemas, dropColumns, all+"time-type"),

		when(!s.Evolves, "without iceberg.tables.evolve-schema-enabled=true", typeChange, dropColumns),
		when(!s.CreatesTables, notCreated, all+"default-partition-by"),
		when(!s.CreatesTables, notCreated, s.keysLike("iceberg.table.", ".partition-by")...),
		when(!s.CreatesTables, notCreated, s.keysLike(all+"auto-create-props.", "")...),
		when(!s.CreatesTables && !s.Evolves, notCreated+" or iceberg.tables.evolve-schema-enabled=true",
			all+"schema-force-optional", all+"time-type"),

		when(len(s.Tables) == 0, "without iceberg.tables", s.keysLike("iceberg.table.", ".route-regex")...),
		when(s.isSetForEachTable("commit-branch"), overridden, all+"default-commit-branch"),
		when(s.isSetForEachTable("id-columns"), overridden, all+"default-id-columns"),
		when(s.isSetForEachTable("partition-by"), overridden, all+"default-partition-by"),

		when(s.UpkeepInterval <= 0, "while iceberg.upkeep.interval-ms turns table maintenance off",
			"iceberg.upkeep.max-bytes", "iceberg.upkeep.orphan-interval-ms"),
		when(s.CatalogKind != "", "beside iceberg.catalog.type", "iceberg.catalog.catalog-impl"),
		when(s.Catalog.Kind != tables.SQL, "with a "+s.Catalog.Kind+" catalog", "iceberg.catalog"),
		when(s.Catalog.Kind == tables.REST && !signs, "without "+rest+"sigv4-enabled=true",
			rest+"signing-region", rest+"signing-name", rest+"access-key-id", rest+"secret-access-key", rest+"session-token"),
		when(s.Catalog.Kind != tables.REST, "with a "+s.Catalog.Kind+" catalog, which has a warehouse", all+"location"),
		when(!s.CreatesTables, notCreated, all+"location"),
		when(!s.Router.NamesAfterTopics(), "on tables that are not named after their topic", all+"lower-case-names"),
	}
}

// keysLike returns the keys of the configuration that have a prefix and a suffix.
func (s *Settings) keysLike(prefix, suffix string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Raw)), func(key string) bool {
		return !strings.HasPrefix(key, prefix) || !strings.HasSuffix(key, suffix)
	})
}

// isSetForEachTable reports whether the tables are listed, and each has its own value of a setting.
func (s *Settings) isSetForEachTable(setting string) bool {
	lacks := func(table string) bool { return strings.TrimSpace(s.Raw["iceberg.table."+table+"."+setting]) == "" }
	return len(s.Tables) > 0 && !slices.ContainsFunc(s.Tables, lacks)
}

// WarnOfIdleKeys warns of keys that have no effect with the connector's other keys, topics and transforms.
func (s *Settings) WarnOfIdleKeys() error {
	var tablesOfTopics []string
	if s.Router.NamesAfterTopics() && s.Raw["topics"] != "" {
		for topic := range strings.SplitSeq(s.Raw["topics"], ",") {
			tablesOfTopics = append(tablesOfTopics, s.Router.TableOfTopic(strings.TrimSpace(topic)))
		}
	}

	warnings := []error{idlekeys.Warnings[Config](s.Raw, s.KeyConditions())}

	const formatKey = "iceberg.tables.auto-create-props.write.format.default"
	if format := s.Raw[formatKey]; format != "" && !strings.EqualFold(format, "parquet") {
		warnings = append(warnings, &connectapi.ConfigWarning{Key: formatKey, Text: "this sink always writes Parquet"})
	}

	for _, key := range slices.Sorted(maps.Keys(s.Raw)) {
		match := keyOfTable.FindStringSubmatch(key)
		if match != nil && tablesOfTopics != nil && !slices.Contains(tablesOfTopics, match[1]) {
			text := fmt.Sprintf("none of the topics leads to table %s, so this setting has no effect unless a transform renames one",
				match[1])
			warnings = append(warnings, &connectapi.ConfigWarning{Key: key, Text: text})
		}
	}

	if key := s.Shape.DeletesDroppedBy.Setting; key != "" && s.Mode != rowops.AppendMode {
		const text = "the transform drops deletes, so deleted rows stay in the tables; set this key to tombstone to delete them"
		warnings = append(warnings, &connectapi.ConfigWarning{Key: key, Text: text})
	}
	return errors.Join(warnings...)
}

var (
	keyOfS3         = regexp.MustCompile(`^iceberg\.catalog\.(s3\..+|client\.region)$`)
	keyOfGCS        = regexp.MustCompile(`^iceberg\.catalog\.gcs\..+$`)
	keyOfAzure      = regexp.MustCompile(`^iceberg\.catalog\.azure\..+$`)
	keyOfPostgreSQL = regexp.MustCompile(`^iceberg\.catalog\.jdbc\.(user|password)$`)
	keyOfOAuth      = regexp.MustCompile(`^iceberg\.catalog\.(credential|scope|audience|resource|oauth2-server-uri)$`)
	keyOfREST       = regexp.MustCompile(`^iceberg\.catalog\.(token|prefix|header\..+|rest\..+)$`)
)

// warnOfIdleAccessKeys warns of keys that are for another kind of catalog or storage.
func (s *Settings) warnOfIdleAccessKeys() error {
	var warnings []error
	for _, key := range slices.Sorted(maps.Keys(s.Raw)) {
		if reason := s.WhyIdle(key); reason != "" && strings.TrimSpace(s.Raw[key]) != "" {
			warnings = append(warnings, &connectapi.ConfigWarning{Key: key, Text: "this setting has no effect " + reason})
		}
	}
	return errors.Join(warnings...)
}

// WhyIdle returns the end of the warning for a key that the catalog and the storage do not use, and otherwise "".
func (s *Settings) WhyIdle(key string) string {
	isREST, cloud := s.Catalog.Kind == tables.REST, cloudOf(s.Warehouse)
	isPostgreSQL := s.Catalog.Kind == tables.SQL && strings.HasPrefix(strings.TrimPrefix(s.CatalogURI, "jdbc:"), "postgres")

	switch {
	case keyOfS3.MatchString(key) && !isREST && tables.LocalFolder(s.Warehouse) != "":
		return fmt.Sprintf("on tables in the local folder %s; for S3, set %s to an address that "+
			"begins with s3://",
			s.Warehouse, settingname.Of("iceberg.catalog.warehouse"))
	case keyOfS3.MatchString(key) && !isREST && cloud != objstore.S3,
		keyOfGCS.MatchString(key) && !isREST && cloud != objstore.GCS,
		keyOfAzure.MatchString(key) && !isREST && cloud != objstore.Azure:
		return "on tables in " + s.Warehouse
	case keyOfPostgreSQL.MatchString(key) && !isPostgreSQL:
		return "unless " + settingname.Of("iceberg.catalog.uri") + " is the address of a PostgreSQL"
	case (keyOfREST.MatchString(key) || keyOfOAuth.MatchString(key)) && !isREST:
		return fmt.Sprintf("with a %s catalog; for a REST catalog, set %s to its address",
			s.Catalog.Kind, settingname.Of("iceberg.catalog.uri"))
	case keyOfOAuth.MatchString(key) && s.Token != "":
		return "beside iceberg.catalog.token, which is used instead; remove one of them"
	case keyOfOAuth.MatchString(key) && s.Credential == "":
		return "without iceberg.catalog.credential"
	}
	return ""
}
