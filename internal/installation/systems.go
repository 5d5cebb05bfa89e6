package installation

import (
	"slices"
	"strings"
)

// System is a database, a lake or another store that the URL of a pipeline can name.
type System struct {
	Name    string   // as users know it
	Schemes []string // the usual one first

	// These name the bundled plugins that read from the system and write to it, if any do.
	Source, Target string

	Kind    Kind
	Dialect string // of the queries that commands print for it; may be empty
	Port    string // the usual one, if it is a DatabaseServer
}

// Kind groups the systems that the command line and pipeline files treat alike. Most systems need none.
type Kind int

// These are the kinds of systems.
const (
	DatabaseServer Kind = iota + 1 // it has a change log and is also a SQL target, so a cutover from it can have a way back
	Lake                           // its tables can only be targets
	Bucket                         // it has files as objects
	Folder                         // it has files in folders
)

// These are the dialects.
const (
	PostgreSQLDialect = "postgres"
	MySQLDialect      = "mysql"
	SQLiteDialect     = "sqlite"
	ClickHouseDialect = "clickhouse"
)

// The core has code of its own for these systems, such as for the TLS settings of their clients.
var (
	PostgreSQL = &System{
		Name: "PostgreSQL", Schemes: []string{"postgres", "postgresql"}, Source: "postgres", Target: "jdbc",
		Kind: DatabaseServer, Dialect: PostgreSQLDialect, Port: "5432",
	}
	MySQL = &System{
		Name: "MySQL", Schemes: []string{"mysql"}, Source: "mysql", Target: "jdbc",
		Kind: DatabaseServer, Dialect: MySQLDialect, Port: "3306",
	}
	MariaDB = &System{
		Name: "MariaDB", Schemes: []string{"mariadb"}, Source: "mysql", Target: "jdbc",
		Kind: DatabaseServer, Dialect: MySQLDialect, Port: "3306",
	}
	SQLite  = &System{Name: "SQLite", Schemes: []string{"sqlite"}, Source: "jdbc", Target: "jdbc", Dialect: SQLiteDialect}
	Parquet = &System{Name: "Parquet", Schemes: over("parquet", "", "azure", "gs", "s3"), Target: "lake"}
	Iceberg = &System{
		Name: "Iceberg", Schemes: over("iceberg", "", "azure", "glue", "gs", "rest+http", "rest+https", "s3"),
		Target: icebergName, Kind: Lake,
	}
)

// Systems is the one table of the systems that bundled plugins serve. The command line, pipeline files and the worker take their
// lists of schemes from it. What a connector can do with a system is not here, since its plugin declares that.
var Systems = []*System{
	PostgreSQL, MySQL, MariaDB, SQLite, Parquet, Iceberg,
	{Name: "Amazon S3", Schemes: []string{"s3"}, Source: "files", Kind: Bucket},
	{Name: "Azure Blob Storage", Schemes: []string{"azure"}, Source: "files", Kind: Bucket},
	{Name: "ClickHouse", Schemes: over("clickhouse", "http", "https"), Target: "clickhouse", Dialect: ClickHouseDialect},
	{Name: "Delta Lake", Schemes: over("delta", "", "azure", "gs", "s3"), Target: icebergName, Kind: Lake},
	{Name: "Elasticsearch", Schemes: over("elasticsearch", "http", "https"), Target: "elasticsearch"},
	{Name: "file", Schemes: []string{"file"}, Source: "files", Kind: Folder},
	{Name: "Google Cloud Storage", Schemes: []string{"gs"}, Source: "files", Kind: Bucket},
	{Name: "Hudi", Schemes: over("hudi", "", "s3"), Target: icebergName, Kind: Lake},
	{Name: "Kafka", Schemes: []string{"kafka"}, Source: "events", Target: "events"},
	{Name: "Meilisearch", Schemes: over("meilisearch", "http", "https"), Target: "meilisearch"},
	{Name: "MongoDB", Schemes: over("mongodb", "", "srv"), Source: "mongodb", Target: "mongodb"},
	{Name: "OceanBase", Schemes: []string{"oceanbase"}, Target: "jdbc", Dialect: MySQLDialect},
	{Name: "OpenSearch", Schemes: over("opensearch", "http", "https"), Target: "elasticsearch"},
	{Name: "Redis", Schemes: []string{"redis", "rediss"}, Target: "redis"},
	{Name: "SFTP", Schemes: []string{"sftp"}, Source: "files", Kind: Folder},
	{Name: "Valkey", Schemes: []string{"valkey", "valkeys"}, Target: "redis"},
	{Name: "Webhook", Schemes: over("webhook", "http", "https"), Target: "http"},
}

// over returns the schemes of a system that is reached in several ways, such as iceberg+s3. The way "" is the bare name.
func over(name string, ways ...string) (schemes []string) {
	for _, way := range ways {
		schemes = append(schemes, strings.TrimSuffix(name+"+"+way, "+"))
	}
	return schemes
}

// Scheme returns the system's usual scheme.
func (s *System) Scheme() string { return s.Schemes[0] }

// IsSQL reports whether the system is both a source and a SQL target.
func (s *System) IsSQL() bool { return s.Kind == DatabaseServer || s == SQLite }

// SystemOf returns the system that has a scheme. If no bundled plugin takes the scheme, all fields of the system are empty.
func SystemOf(scheme string) *System {
	for _, s := range Systems {
		if slices.Contains(s.Schemes, scheme) {
			return s
		}
	}
	return &System{}
}

// FamilyOf is like [SystemOf], but only goes by the part of the scheme before a plus sign. The system of a third party's plugin
// gets that part as its name.
func FamilyOf(scheme string) *System {
	first, _, _ := strings.Cut(scheme, "+")
	for _, s := range Systems {
		if slices.Contains(s.Schemes, first) || strings.HasPrefix(s.Scheme(), first+"+") {
			return s
		}
	}
	return &System{Name: first}
}

// PluginForScheme returns the name of the bundled plugin that has the "source" or "sink" for a kind of URL, or "".
func PluginForScheme(classType, scheme string) string {
	if classType == "source" {
		return SystemOf(scheme).Source
	}
	return SystemOf(scheme).Target
}
