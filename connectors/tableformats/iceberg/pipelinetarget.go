package iceberg

import (
	"cmp"
	"context"
	"maps"

	icebergtable "github.com/apache/iceberg-go/table"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/internal/gctune"
	"github.com/penstockio/penstock/connectors/tableformats/internal/housekeeping"
	"github.com/penstockio/penstock/connectors/tableformats/internal/icebergtarget"
	"github.com/penstockio/penstock/connectors/tableformats/internal/schemas"
	"github.com/penstockio/penstock/connectors/tableformats/internal/settings"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

// openReplicas returns the task for table streams.
func openReplicas(ctx context.Context, s *settings.Settings, catalog *tables.Catalog, host connectapi.SinkContext) (connectapi.SinkTask, error) {
	gctune.ForScannedHeap()

	properties := maps.Clone(schemas.DefaultProperties)
	properties[icebergtable.MaxSnapshotAgeMsKey] = "3600000" // each commit writes the list of all snapshots, and commits are frequent
	maps.Copy(properties, settings.WithPrefix(s.Raw, "iceberg.tables.auto-create-props."))

	return replica.Open(ctx, host, s.ReplicaConfig, icebergtarget.New(catalog, icebergtarget.Options{
		Namespace:   s.Namespace,
		Properties:  properties,
		LowersNames: s.LowersNames,
		IndexFolder: s.IndexFolder,
		Connector:   s.Connector,
		BatchBytes:  int(s.BufferBytes / 2), // the rows are converted before they are written
		Linger:      s.CommitInterval,
		Layouts:     s.TableLayouts,
		PartitionBy: func(table string) string { return cmp.Or(s.Raw["iceberg.table."+table+".partition-by"], s.Partitions) },
		Housekeeper: housekeeping.Start(s, catalog, host.Log()),
	}))
}

func openScanner(ctx context.Context, cfg Config) (connectapi.Scanner, error) {
	gctune.ForScannedHeap()

	s, err := settings.New(settings.Config(cfg), connectapi.ShapeOf(ctx))
	if err != nil {
		return nil, err
	}
	s.Catalog.CreatesNothing = true // a session only writes to tables that exist, and a plan changes nothing
	catalog, err := tables.Open(ctx, s.Catalog)
	if err != nil {
		return nil, err
	}
	options := icebergtarget.Options{Namespace: s.Namespace, LowersNames: s.LowersNames, Layouts: s.TableLayouts}
	return replica.NewSession(s.ReplicaConfig, icebergtarget.New(catalog, options)), nil
}
