package delta

import (
	"cmp"
	"fmt"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/internal/buckets"
	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logsink"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/targetrows"
)

// Config has the settings of the connector.
type Config struct {
	Warehouse   string        `connect:"delta.warehouse,required,importance=high,example=/var/lib/lake,affects=connection" doc:"Folder of the tables: an absolute path, s3://bucket/prefix, gs://bucket/prefix or azure://account/container/prefix. Each topic has a table in it."`
	Mode        string        `connect:"delta.write.mode,default=upsert,one_of=upsert|append,affects=rows" doc:"Whether a record replaces or deletes the row with its key, or each value is appended."`
	Interval    time.Duration `connect:"delta.commit.interval.ms,default=60000,min=1" doc:"How long a change may wait for its commit."`
	UsesVectors bool          `connect:"delta.deletion.vectors,default=false,affects=creation" doc:"Whether new tables get deletion vectors. Updates of large tables are much faster with them, but not all programs read them."`
	Retention   time.Duration `connect:"delta.retention.ms,default=3600000,min=3600000,affects=creation" doc:"How long new tables keep old versions and their files."`

	TimestampType string `connect:"delta.timestamp.type,default=timestamp_ntz,one_of=timestamp_ntz|timestamp,importance=low,affects=creation" doc:"Type of new columns for timestamps without a zone. With timestamp, their values count as UTC. BigQuery can't read timestamp_ntz."`

	Layouts   string        `connect:"replica.layouts,default=,group=Replica,importance=low" doc:"JSON array of the rules by which tables are partitioned and sorted. Pipelines set it."`
	Freshness time.Duration `connect:"replica.freshness.ms,default=0,min=0,group=Replica,importance=low" doc:"How often replicas are committed, unless it is 0. Pipelines set it."`

	logsink.Config
	CloudConfig
}

// CloudConfig is an alias, since two embedded fields can't have the same name.
type CloudConfig = buckets.Config

const locationKey = "delta.warehouse"

// urlSettings are what all URLs of pipelines set.
var urlSettings = map[string]string{
	"delta.commit.interval.ms": "10000",
	"delta.deletion.vectors":   "{query.deletion_vectors}",
	"delta.timestamp.type":     "{query.timestamp_type}",
}

// Sink is the connector delta.
var Sink = logsink.Sink(connectapi.Info{
	Name: "delta",
	Doc:  "Writes records into Delta Lake tables. Change events keep a table equal to its source.",
	Capabilities: &connectapi.Capabilities{
		URLSchemes: []string{"delta", "delta+s3", "delta+gs", "delta+azure"},
		Endpoints: append(logsink.Endpoints("delta", locationKey, urlSettings),
			buckets.URLs{SchemePrefix: "delta+", LocationKey: locationKey, Settings: urlSettings}.Endpoints()...),
		AppendsOnly: "delta.write.mode=append",
		NeedsOrder:  connectapi.Always,
		Removals: &connectapi.Removals{
			AppliesDeletes: "delta.write.mode!=append",
			CanTruncate:    "delta.write.mode!=append",
			StoresEvents:   "delta.write.mode=append",
		},

		PaysForRequests:       locationKey + "=s3://*|gs://*|azure://*",
		CommitIntervalSetting: "delta.commit.interval.ms",
		WritesPerCommit:       2,
		Advice: []connectapi.Advice{{
			On:   connectapi.OnRewrites,
			When: "delta.deletion.vectors!=true",
			Text: "With deletion_vectors=true in the target's URL, new tables write only their changed rows. " +
				"Check first that your query engines read deletion vectors",
		}},
	},
}, Config.options)

func (c Config) options() (logsink.Options, error) {
	layouts, err := Layouts(c.Layouts)
	if c.IsEnabled {
		c.Interval = cmp.Or(c.Freshness, c.Interval)
	}

	format := Format(c.Retention, c.UsesVectors)
	format.ZonesTimestamps = c.TimestampType == "timestamp"

	return logsink.Options{
		Config:      c.Config,
		Format:      format,
		LocationKey: locationKey,
		Location:    c.Warehouse,
		Clouds:      &c.CloudConfig,
		Interval:    c.Interval,
		Layouts:     layouts,
		OnlyAppends: c.Mode == "append",
	}, err
}

// Layouts returns the layouts for the setting replica.layouts. Delta's partitions can only be whole columns, unless a table has
// generated columns, which few writers support. So the sink sorts by the fields of the partitions, and readers skip files by
// their statistics.
func Layouts(setting string) (*replica.Layouts, error) {
	layouts, err := replica.NewLayouts(setting, targetrows.CanUse)
	if err == nil {
		layouts.SortsPartitions = true
	}
	return layouts, err
}

// Format returns the table format. The arguments apply to new tables.
func Format(retention time.Duration, usesVectors bool) logtables.Format {
	interval := fmt.Sprintf("interval %d seconds", retention/time.Second)
	properties := map[string]string{fileRetentionProperty: interval, logRetentionProperty: interval}
	if usesVectors {
		properties[vectorsProperty] = "true"
	}

	return logtables.Format{
		ColumnName: columnName,
		OpenLog: func(folder filestore.Store, _ string) logtables.Log {
			return &tableLog{folder: folder, log: folder.Sub(logFolder), properties: properties}
		},
	}
}
