package installation

import (
	"cmp"
	"strings"
)

var systems = map[string]string{
	"azure":         "Azure Blob Storage",
	"clickhouse":    "ClickHouse",
	"delta":         "Delta Lake",
	"elasticsearch": "Elasticsearch",
	"gs":            "Google Cloud Storage",
	"hudi":          "Hudi",
	"iceberg":       "Iceberg",
	"kafka":         "Kafka",
	"mariadb":       "MariaDB",
	"meilisearch":   "Meilisearch",
	"mongodb":       "MongoDB",
	"mysql":         "MySQL",
	"oceanbase":     "OceanBase",
	"opensearch":    "OpenSearch",
	"parquet":       "Parquet",
	"postgres":      "PostgreSQL",
	"postgresql":    "PostgreSQL",
	"redis":         "Redis",
	"rediss":        "Redis",
	"s3":            "Amazon S3",
	"sftp":          "SFTP",
	"sqlite":        "SQLite",
	"valkey":        "Valkey",
	"valkeys":       "Valkey",
	"webhook":       "Webhook",
}

// SystemOf returns the name of the system behind the scheme of a URL, such as Iceberg for iceberg+s3. The system of a third
// party's plugin is named by the first part of its scheme.
func SystemOf(scheme string) string {
	first, _, _ := strings.Cut(scheme, "+")
	return cmp.Or(systems[first], first)
}
