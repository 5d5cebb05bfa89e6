package icebergtarget

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/tableformats/internal/housekeeping"
	"github.com/penstockio/penstock/connectors/tableformats/internal/keyindex"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

// Options configure a [Target].
type Options struct {
	Namespace   string            // of all tables; empty: that of the source
	Properties  map[string]string // of new tables
	LowersNames bool              // of the source's namespaces and tables

	IndexFolder, Connector string // see keyindex.Open

	BatchBytes int
	Linger     time.Duration

	Layouts     *replica.Layouts
	PartitionBy func(table string) string // for the tables whose layouts have no partitions; see rows.ParsePartitionFields

	Housekeeper *housekeeping.Housekeeper // nil in a session. The target stops it
}

// Target is a [replica.Target]. It closes its catalog.
type Target struct {
	options Options
	catalog *tables.Catalog
	losses  sync.Map // by table, the location of the metadata for which isFirstLoss was called last
	damaged sync.Map // the names of the tables for which isFirstDamage has returned true

	inspections *lru.Cache[replica.Name, inspection]

	indexing sync.Mutex
	indexes  *keyindex.Store // nil until it is needed
}

// The engine finds these interfaces at run time, so it would silently do without one whose methods no longer match.
var _ interface {
	replica.Loader
	replica.RangeCommitter
	replica.Spooler
	replica.Scanner
	replica.ScopeScanner
	replica.RangeScanner
	replica.ComparisonChecker
	replica.Adopter
	replica.PreparedChecker
	replica.OwnColumnChecker
	replica.Purger
	replica.Rewriter
	replica.Tagger
	replica.Maintainer
} = (*Target)(nil)

// New returns the target for a catalog.
func New(catalog *tables.Catalog, options Options) *Target {
	const maxInspections = 20_000
	inspections, _ := lru.New[replica.Name, inspection](maxInspections) // fails only for a size below 1
	return &Target{options: options, catalog: catalog, inspections: inspections}
}

// Close closes the index and the catalog.
func (t *Target) Close(ctx context.Context) error {
	if t.options.Housekeeper != nil {
		t.options.Housekeeper.Stop(ctx)
	}
	return errors.Join(t.closeIndexes(), t.catalog.Close())
}

// Traits says that names ignore case, since they do in Spark.
func (t *Target) Traits() replica.Traits {
	return replica.Traits{
		MaxNameBytes: 200, IgnoresCase: true, HasAtomicWrites: true, HasAtomicDDL: true, FillsColumns: true,
		ErasesColumns: true,
		Stamping:      replica.StampsNulls,
		HasScopes:     true,
		Concurrency:   32, // a small commit mostly waits for its files
		Traffic:       t.catalog.Traffic(),
		BatchBytes:    t.options.BatchBytes, Linger: t.options.Linger, Layouts: t.options.Layouts,
	}
}

var (
	notInNames         = regexp.MustCompile(`[^\w$-]`)
	notInS3TablesNames = regexp.MustCompile(`[^a-z0-9_]`)
)

// TableName returns a name that the catalog and all file systems take.
func (t *Target) TableName(source replica.Name) replica.Name {
	if t.catalog.IsS3Tables() {
		return replica.Name{
			Namespace: cmp.Or(fitS3Tables(cmp.Or(t.options.Namespace, source.Namespace)), "default"),
			Table:     cmp.Or(fitS3Tables(source.Table), "table"),
		}
	}

	if t.options.LowersNames {
		source = replica.Name{Namespace: strings.ToLower(source.Namespace), Table: strings.ToLower(source.Table)}
	}
	namespace := cmp.Or(t.options.Namespace, notInNames.ReplaceAllString(source.Namespace, "_"), "default")
	return replica.Name{Namespace: namespace, Table: notInNames.ReplaceAllString(source.Table, "_")}
}

// fitS3Tables returns a name of lower-case letters and digits, with underscores only between them.
func fitS3Tables(name string) string {
	return strings.Trim(notInS3TablesNames.ReplaceAllString(strings.ToLower(name), "_"), "_")
}

// metadataColumns are Iceberg's own. Spark reads no table that has such a column.
var metadataColumns = strings.Fields(`_file _pos _deleted _spec_id _partition _row_id _last_updated_sequence_number
	_change_type _change_ordinal _commit_snapshot_id`)

// ColumnName returns the name, unless Iceberg has reserved it. In Amazon S3 Tables, a capital in the name of a column hides its
// table from Glue and Athena.
func (t *Target) ColumnName(source string) string {
	if t.catalog.IsS3Tables() {
		source = strings.ToLower(source)
	}
	if slices.Contains(metadataColumns, source) {
		return source + "_"
	}
	return source
}

// ColumnType returns the type that rows.ExactType chooses.
func (*Target) ColumnType(c replica.Column) (string, table.Limits) {
	return rows.ExactType(c.Type, func() int { return 0 }).String(), rows.ExactLimits(c.Type)
}

// Maintenance implements [replica.Maintainer].
func (t *Target) Maintenance(name replica.Name) (replica.Maintenance, bool) {
	totals := t.catalog.Totals(name.String())
	if totals == nil || t.options.Housekeeper == nil {
		return replica.Maintenance{}, false
	}

	return replica.Maintenance{
		DataFiles:    totals.DataFiles,
		DeleteFiles:  totals.DeleteFiles,
		Rows:         totals.Rows,
		DeletedRows:  totals.DeletedRows,
		MaintainedAt: t.options.Housekeeper.MaintainedAt(name.String()),
	}, true
}

// explain marks the errors that all tables would get.
func explain(err error) error {
	if connectapi.IsUnreachable(err) || errors.Is(err, context.DeadlineExceeded) || tables.IsTransient(err) {
		return connectapi.Retry(err, 0)
	}
	return err
}

func (t *Target) closeIndexes() error {
	defer func() { t.indexes = nil }()
	return t.indexes.Close()
}
