package hudi

import (
	"cmp"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logsink"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
)

// Config has the settings of the connector. They are those of Apache Hudi's sink where it has one with the meaning.
type Config struct {
	BasePath        string   `connect:"hoodie.base.path,required,importance=high,example=/var/lib/lake/orders,affects=connection" doc:"Folder of the table: an absolute path, or s3://bucket/prefix."`
	TableName       string   `connect:"hoodie.table.name,importance=high,affects=topics" doc:"Name of the table for all topics. If it is not set, each topic has a table in a folder of hoodie.base.path."`
	TableType       string   `connect:"hoodie.table.type,default=COPY_ON_WRITE,one_of=COPY_ON_WRITE,importance=low" doc:"Must be COPY_ON_WRITE."`
	KeyFields       []string `connect:"hoodie.datasource.write.recordkey.field,affects=keys" doc:"Fields of the value that identify a row; default: the record's key, which also applies change events and tombstones."`
	Operation       string   `connect:"hoodie.datasource.write.operation,default=upsert,one_of=upsert|insert|bulk_insert,affects=rows" doc:"Whether a record replaces the row with its key, or each value is appended."`
	PartitionFields string   `connect:"hoodie.datasource.write.partitionpath.field,importance=low" doc:"Must be empty."`
	SyncsCatalog    bool     `connect:"hoodie.meta.sync.enable,default=false,importance=low" doc:"Must be false."`
	IntervalSeconds int32    `connect:"hoodie.kafka.commit.interval.secs,default=60,min=1" doc:"How long a change may wait for its commit."`
	RetainedHours   int32    `connect:"hoodie.cleaner.hours.retained,default=1,min=1,max=876000" doc:"How long old versions and their files are kept."`

	Freshness time.Duration `connect:"replica.freshness.ms,default=0,min=0,group=Replica,importance=low" doc:"How often replicas are committed, unless it is 0. Pipelines set it."`

	logsink.Config
}

const (
	locationKey = "hoodie.base.path"
	useJar      = "or install the jar of Hudi's connector"
)

const appliesEvents = "hoodie.datasource.write.operation!=*insert and hoodie.datasource.write.recordkey.field="

// Sink is the connector hudi.
var Sink = logsink.Sink(connectapi.Info{
	Name:    "hudi",
	Doc:     "Writes records into copy-on-write tables of Apache Hudi. Change events keep a table equal to its source.",
	Aliases: []string{"org.apache.hudi.connect.HoodieSinkConnector"},
	OtherKeys: []connectapi.OtherKey{
		{Pattern: `bootstrap\.servers|hoodie\.kafka\.(control\.topic|coordinator\..*)`, Ignored: "tasks commit without a coordinator"},
		{Pattern: `hoodie\.((delta)?streamer\.)?schemaprovider\..*`, Ignored: "schemas come from value.converter, which must not be StringConverter"},
		{Pattern: `hoodie\.metadata\..*|hoodie\.index\..*`, Ignored: "the sink has an index of its own, see index.dir"},
		{Pattern: `hoodie\.kafka\.compaction\..*`, Ignored: "a copy-on-write table has no log files"},
		{Pattern: `hoodie\.meta\.sync\.classes|hoodie\.datasource\.hive_sync\..*|hive\..*`, Ignored: "the sink writes to no catalog"},
		{
			Pattern: `hoodie\.(datasource\.write|table)\.precombine\.field`,
			Refused: "of two records with one key, the later one in its partition counts. Remove the setting, " + useJar,
		},
	},
	Capabilities: &connectapi.Capabilities{
		URLSchemes:  []string{"hudi", "hudi+s3"},
		Endpoints:   logsink.Endpoints("hudi", locationKey, map[string]string{"hoodie.kafka.commit.interval.secs": "10"}),
		YieldsToJar: true,
		AppendsOnly: "hoodie.datasource.write.operation=*insert",
		NeedsOrder:  connectapi.Always,
		Removals: &connectapi.Removals{
			AppliesDeletes: appliesEvents,
			CanTruncate:    appliesEvents,
			StoresEvents:   "hoodie.datasource.write.operation=*insert or hoodie.datasource.write.recordkey.field!=",
			TableName:      connectapi.Derived{"{hoodie.table.name}"},
		},

		PaysForRequests:       locationKey + "=s3://*",
		CommitIntervalSetting: "hoodie.kafka.commit.interval.secs",
		WritesPerCommit:       7,
	},
}, Config.options)

func (c Config) options() (logsink.Options, error) {
	o := logsink.Options{
		Config:      c.Config,
		Format:      Format(c.TableName, time.Duration(c.RetainedHours)*time.Hour),
		LocationKey: locationKey,
		Location:    c.BasePath,
		Interval:    time.Duration(c.IntervalSeconds) * time.Second,
		IsOneTable:  c.TableName != "",
		OnlyAppends: c.Operation != "upsert",
	}
	if c.IsEnabled && c.Freshness > 0 {
		o.Interval = c.Freshness
	}
	if !o.OnlyAppends {
		o.KeyFields = c.KeyFields
	}

	switch {
	case c.PartitionFields != "":
		return o, connectapi.ConfigErrorf("hoodie.datasource.write.partitionpath.field",
			"partitioned tables are not supported. Remove the setting, %s", useJar)
	case c.SyncsCatalog:
		return o, connectapi.ConfigErrorf("hoodie.meta.sync.enable", "the sink writes to no catalog. Register the table yourself, %s", useJar)
	}
	return o, nil
}

// Format returns the table format. Without a name, tables are named after their folders.
func Format(name string, retention time.Duration) logtables.Format {
	return logtables.Format{
		ColumnName: avroName,
		Origin:     metaColumns[:2],
		OpenLog: func(folder filestore.Store, folderName string) logtables.Log {
			return &tableLog{folder: folder, log: folder.Sub(logFolder), name: cmp.Or(name, folderName), retention: retention}
		},
	}
}
