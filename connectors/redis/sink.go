package redis

import (
	"context"
	"slices"
	"strings"
	"time"

	goredis "github.com/redis/go-redis/v9"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
)

// The values of redis.type.
const (
	typeStream = "STREAM"
	typeHash   = "HASH"
	typeString = "STRING"
	typeJSON   = "JSON"
	typeList   = "LIST"
	typeSet    = "SET"
	typeZSet   = "ZSET"
)

// ttlKey names both a setting and a header.
const ttlKey = "redis.key.ttl"

// SinkConfig is the configuration of the sink.
type SinkConfig struct {
	connectapi.RawConfig
	Connection
	replica.Config

	Type      string `connect:"redis.type,default=STREAM,one_of=STREAM|HASH|STRING|JSON|LIST|SET|ZSET,importance=high,affects=values" doc:"What records become. JSON needs the server's JSON module, while STRING stores a struct as JSON text."`
	Keyspace  string `connect:"redis.keyspace,default=${topic},affects=keys" doc:"The key of a stream, list or set, and the prefix of other keys. ${topic} stands for the topic."`
	Separator string `connect:"redis.separator,default=:,affects=keys" doc:"What follows the keyspace, and separates the fields of a record's key."`
	TTL       int64  `connect:"redis.key.ttl,default=-1,min=-1,max=4000000000" doc:"Seconds after its last write at which a key expires; -1: never. A header with this name overrides it."`
	IsAtomic  bool   `connect:"redis.multiexec,default=false,importance=low" doc:"Whether each batch is one transaction."`

	WaitReplicas int32         `connect:"redis.wait.replicas,default=0,min=0,importance=low" doc:"Replicas that must have a batch before its offsets are committed."`
	WaitTimeout  time.Duration `connect:"redis.wait.timeout,default=1000,min=1,importance=low" doc:"Milliseconds after which a batch that too few replicas have is written again."`

	Prefix string `connect:"redis.replica.prefix,default=,group=Replica,importance=low" doc:"What precedes the table's name in the keys of a pipeline."`
	Format string `connect:"redis.replica.format,default=hash,one_of=hash|json,group=Replica,importance=low" doc:"Whether a pipeline stores a row as a hash, or as a string with JSON."`
}

// Sink is the connector redis-sink.
var Sink = connectapi.Sink[SinkConfig]{
	Info: connectapi.Info{
		Name:    "redis-sink",
		Version: Version,
		Doc:     "Writes records into Redis or Valkey: a cache that follows a table as hashes or JSON, or streams, lists and sets.",
		Aliases: []string{"com.redis.kafka.connect.RedisSinkConnector", "RedisSinkConnector"},
		Metrics: slices.Concat(sinkMetrics, replica.Metrics()),
		OtherKeys: slices.Concat(otherKeys, []connectapi.OtherKey{
			{Pattern: `redis\.charset`, Ignored: "text is always UTF-8"},
			{Pattern: `redis\.command`, Refused: "use redis.type"},
		}),
		Capabilities: &connectapi.Capabilities{
			URLSchemes:   []string{"redis", "rediss", "valkey", "valkeys"},
			Endpoints:    []connectapi.Endpoint{endpoint("", "redis", "valkey"), endpoint("true", "rediss", "valkeys")},
			LoadsRanges:  true,
			RemovesRows:  true,
			YieldsToJar:  true,
			AppendsOnly:  "redis.type=|stream and replica.enabled!=true",
			NeedsOrder:   connectapi.Always,
			CopySettings: map[string]string{"redis.type": typeHash},

			Removals: &connectapi.Removals{
				AppliesDeletes: "redis.type!=|stream and redis.keyspace=|*${topic}*", // other keys may share a fixed prefix
				CanTruncate:    "redis.type=list|set|zset or redis.type=hash|string|json and redis.separator=|:",
				StoresEvents:   "redis.type=|stream",
				TableName:      connectapi.Derived{"{redis.keyspace}"},
			},
		},
	},
	Validate: func(ctx context.Context, cfg SinkConfig) error {
		if err := cfg.check(); err != nil {
			return err
		}
		return cfg.validate(ctx, cfg.checkServer)
	},
	Open: openSink,
	OpenScanner: func(_ context.Context, cfg SinkConfig) (connectapi.Scanner, error) {
		client, err := cfg.newClient()
		if err != nil {
			return nil, err
		}
		return replica.NewSession(cfg.Config, newTarget(client, cfg)), nil
	},
}

func endpoint(usesTLS string, schemes ...string) connectapi.Endpoint {
	return connectapi.Endpoint{
		Schemes: schemes,
		Example: schemes[0] + "://user:password@localhost:6379/0",
		Needs:   []string{"host"},
		Settings: map[string]string{
			"redis.host":           "{host}",
			"redis.port":           "{port}",
			"redis.database":       "{database}",
			"redis.username":       "{user}",
			"redis.password":       "{password}",
			"redis.tls":            usesTLS,
			"redis.cacert":         "{query.cacert}",
			"redis.replica.prefix": "{query.prefix}",
			"redis.replica.format": "{query.format}",
		},
	}
}

func openSink(ctx context.Context, cfg SinkConfig, host connectapi.SinkContext) (connectapi.SinkTask, error) {
	if err := cfg.check(); err != nil {
		return nil, err
	}
	client, err := cfg.newClient()
	if err != nil {
		return nil, err
	}

	if cfg.IsEnabled {
		return replica.Open(ctx, host, cfg.Config, newTarget(client, cfg))
	}
	return openWriter(ctx, cfg, host, client)
}

// hasKeyPerRecord reports whether each key of a record has its own key in the server.
func (c SinkConfig) hasKeyPerRecord() bool {
	return c.Type == typeHash || c.Type == typeString || c.Type == typeJSON
}

func (c SinkConfig) check() error {
	switch {
	case c.IsCluster && (c.IsEnabled || c.IsAtomic || c.WaitReplicas > 0):
		return connectapi.ConfigErrorf("redis.cluster", "pipelines, redis.multiexec and redis.wait.replicas need all keys on one "+
			"server, so they do not work with redis.cluster")
	case c.Keyspace == "" && !c.hasKeyPerRecord():
		return connectapi.ConfigErrorf("redis.keyspace", "redis.type=%s needs a redis.keyspace, which is its key", c.Type)
	case !c.IsEnabled:
		return nil
	case c.Copy != "" && len(c.Adopted) > 0:
		return connectapi.ConfigErrorf("redis.replica.prefix", "Redis can't swap new keys in for old ones, so --replace does not work "+
			"with it. Copy with another prefix, or delete the old keys first")
	case strings.HasPrefix(c.Prefix, ownPrefix):
		return connectapi.ConfigErrorf("redis.replica.prefix", "keys that begin with %s are reserved; choose another prefix", ownPrefix)
	}

	for _, key := range []string{"redis.type", "redis.keyspace", "redis.separator", ttlKey, "redis.wait.replicas"} {
		if c.Raw[key] != "" {
			return connectapi.ConfigErrorf(key, "%s does not apply to a pipeline (replica.enabled); remove it", key)
		}
	}
	return nil
}

// checkServer refuses a server that can't do what the settings ask for. One that hides its facts gets the benefit of the doubt.
func (c SinkConfig) checkServer(ctx context.Context, client goredis.UniversalClient) error {
	if !c.IsEnabled {
		if c.Type == typeJSON && hasCode(client.Do(ctx, "JSON.TYPE", ownPrefix+"probe").Err(), "ERR unknown command") {
			return connectapi.ConfigErrorf("redis.type", "the server lacks the JSON module; use STRING for JSON text")
		}
		return nil
	}

	info := client.Info(ctx).Val()
	switch {
	case strings.Contains(info, "cluster_enabled:1"):
		return connectapi.ConfigErrorf(c.addressKey(), "the server is part of a cluster, and a pipeline needs all keys on one server")
	case strings.Contains(info, "maxmemory_policy:allkeys") && !strings.Contains(info, "\nmaxmemory:0\r"):
		return connectapi.ConfigErrorf(c.addressKey(), "the server may evict any key, so it can't keep a replica. Run "+
			"CONFIG SET maxmemory-policy volatile-lru, or use a connector redis-sink without a pipeline")
	}
	return nil
}
