package doris

import (
	"context"
	"errors"
	"net"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tlsconfig"
)

// Common has the settings of both sinks.
type Common struct {
	Mode           string `connect:"converter.mode,default=normal,one_of=normal|debezium_ingestion,affects=rows" doc:"Whether each value is a row, or a change event of Debezium."`
	AppliesDeletes bool   `connect:"enable.delete,affects=rows" doc:"Whether the delete events and tombstones of debezium_ingestion delete rows. Without this setting, the sink stops at the first."`
	LabelPrefix    string `connect:"label.prefix,default=penstock,importance=low" doc:"Begins the label of each load."`
	TimeZone       string `connect:"database.time_zone,default=UTC,importance=low,affects=values" doc:"Zone in which points in time are written."`

	tlsconfig.Settings
	connectapi.RawConfig
}

// Config is the configuration of the sink for Doris.
type Config struct {
	Hosts      []string            `connect:"doris.urls,required,affects=connection" doc:"Hosts of the frontends. With https:// before them, TLS is used."`
	Port       int32               `connect:"doris.http.port,default=8030,min=1,max=65535,affects=connection" doc:"Their HTTP port."`
	User       string              `connect:"doris.user,required,affects=connection" doc:"User to log in as."`
	Password   connectapi.Password `connect:"doris.password,default=,affects=connection" doc:"Password of that user."`
	Database   string              `connect:"doris.database,default=" doc:"Database of the tables. Without it, their names must be like database.table."`
	TableNames string              `connect:"doris.topic2table.map,default=" doc:"Tables of topics, as in topic1:table1,topic2:table2. Other tables are named like their topics."`

	BufferRows    int64 `connect:"buffer.count.records,default=50000,min=1" doc:"Most records of one load."`
	BufferBytes   int64 `connect:"buffer.size.bytes,default=104857600,min=1" doc:"Most bytes of one load. A task holds at most 32 MiB for all tables."`
	BufferSeconds int32 `connect:"buffer.flush.time,default=120,min=1" doc:"Seconds that a record may wait for others."`

	OnNull    string `connect:"behavior.on.null.values,default=ignore,one_of=ignore|fail,importance=low" doc:"What happens to a tombstone that deletes no row."`
	Guarantee string `connect:"delivery.guarantee,default=at_least_once,one_of=at_least_once,importance=low" doc:"exactly_once needs the jar of Doris."`
	LoadModel string `connect:"load.model,default=stream_load,one_of=stream_load,importance=low" doc:"copy_into needs the jar of Doris."`
	Evolution string `connect:"debezium.schema.evolution,default=none,one_of=none,importance=low" doc:"basic needs the jar of Doris."`

	Common
}

// StarRocksConfig is the configuration of the sink for StarRocks.
type StarRocksConfig struct {
	Servers    []string            `connect:"starrocks.http.url,required,affects=connection" doc:"Frontends, as in host1:8030,host2:8030. With https:// before them, TLS is used."`
	User       string              `connect:"starrocks.username,required,affects=connection" doc:"User to log in as."`
	Password   connectapi.Password `connect:"starrocks.password,default=,affects=connection" doc:"Password of that user."`
	Database   string              `connect:"starrocks.database.name,required" doc:"Database of the tables."`
	TableNames string              `connect:"starrocks.topic2table.map,default=" doc:"Tables of topics, as in topic1:table1,topic2:table2. Other tables are named like their topics."`

	BufferBytes  int64         `connect:"bufferflush.maxbytes,default=67108864,min=1" doc:"Most bytes of one load. A task holds at most 32 MiB for all tables."`
	BufferLinger time.Duration `connect:"bufferflush.intervalms,default=1000,min=1" doc:"Milliseconds that a record may wait for others."`

	Common
}

// Sink is the connector doris.
var Sink = sinkOf[Config](connectapi.Info{
	Name:    "doris",
	Doc:     "Loads records into tables of Apache Doris, by Stream Load.",
	Aliases: []string{"org.apache.doris.kafka.connector.DorisSinkConnector"},
	OtherKeys: []connectapi.OtherKey{
		{Pattern: `doris\.query\.port|auto\.redirect|enable\.2pc|enable\.combine\.flush|jmx`, Ignored: "each load is one request to a frontend"},
		{Pattern: `max\.retries|retry\.interval\.ms|request\.(read|connect)\.timeout\.ms`, Ignored: retriesAdvice},
		{Pattern: `record\.tablename\.field`, Refused: "set the topic from the field with a transform"},
	},
})

// StarRocksSink is the connector starrocks.
var StarRocksSink = sinkOf[StarRocksConfig](connectapi.Info{
	Name:      "starrocks",
	Doc:       "Loads records into tables of StarRocks, by Stream Load.",
	Aliases:   []string{"com.starrocks.connector.kafka.StarRocksSinkConnector"},
	OtherKeys: []connectapi.OtherKey{{Pattern: `sink\.maxretries|connect\.timeoutms`, Ignored: retriesAdvice}},
})

const retriesAdvice = "a load is retried until errors.retry.timeout"

func sinkOf[C interface{ settings() (*settings, error) }](info connectapi.Info) connectapi.Connector {
	info.Version, info.Metrics = "1.0.0", table.TargetMetrics()
	info.OtherKeys = append(info.OtherKeys, connectapi.OtherKey{Pattern: `sink\.properties\..+`})
	info.Capabilities = &connectapi.Capabilities{
		YieldsToJar:  true,
		NeedsOrder:   connectapi.Always,
		AppendsOnly:  "converter.mode!=debezium_ingestion",
		CopySettings: map[string]string{"converter.mode": "debezium_ingestion", "enable.delete": "true"},

		Removals: &connectapi.Removals{
			AppliesDeletes:     "enable.delete=true and converter.mode=debezium_ingestion",
			LacksDeleteSetting: "enable.delete= and converter.mode=debezium_ingestion",
			DeleteChoices:      "Set enable.delete=true to delete rows, or enable.delete=false to keep them",
			TruncateAdvice:     "A load can't truncate a table, so run TRUNCATE TABLE yourself and skip the record",
			StoresEvents:       "converter.mode!=debezium_ingestion",
		},
	}

	return connectapi.Sink[C]{
		Info: info,
		Validate: func(_ context.Context, cfg C) error {
			_, err := cfg.settings()
			return err
		},
		Open: func(ctx context.Context, cfg C, host connectapi.SinkContext) (connectapi.SinkTask, error) {
			s, err := cfg.settings()
			if err != nil {
				return nil, err
			}
			return open(ctx, host, s)
		},
	}
}

func (c Config) settings() (*settings, error) {
	s := &settings{
		dialect:         dorisDialect,
		user:            c.User,
		password:        string(c.Password),
		database:        c.Database,
		maxRows:         c.BufferRows,
		maxBytes:        c.BufferBytes,
		linger:          time.Duration(c.BufferSeconds) * time.Second,
		failsTombstones: c.OnNull == "fail",
	}

	var servers []string
	for _, host := range c.Hosts {
		host, usesTLS := strings.CutPrefix(strings.TrimPrefix(host, "http://"), "https://")
		server := net.JoinHostPort(strings.Trim(host, "[]"), strconv.Itoa(int(c.Port)))
		if usesTLS {
			server = "https://" + server
		}
		servers = append(servers, server)
	}
	return s, errors.Join(s.setServers("doris.urls", servers), s.setTableNames("doris.topic2table.map", c.TableNames), s.setCommon(c.Common))
}

func (c StarRocksConfig) settings() (*settings, error) {
	s := &settings{
		dialect:  starRocksDialect,
		user:     c.User,
		password: string(c.Password),
		database: c.Database,
		maxRows:  maxBufferedBytes,
		maxBytes: c.BufferBytes,
		linger:   c.BufferLinger,
	}

	servers := strings.Split(strings.Join(c.Servers, ";"), ";")
	return s, errors.Join(
		s.setServers("starrocks.http.url", servers), s.setTableNames("starrocks.topic2table.map", c.TableNames), s.setCommon(c.Common))
}
