package sink

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/internal/dial"
	"github.com/penstockio/penstock/connectors/mongodb/internal/server"
)

// Config is the configuration of the sink.
type Config struct {
	connectapi.RawConfig
	replica.Config

	URI      connectapi.Password `connect:"connection.uri,default=mongodb://localhost:27017,importance=high,affects=connection" doc:"Connection string, with any options of TLS and of the write concern."`
	User     string              `connect:"connection.user,default=,affects=connection" doc:"User, in place of one in the connection string."`
	Password connectapi.Password `connect:"connection.password,default=,affects=connection" doc:"Password of that user."`

	Database   string `connect:"database,required" doc:"Database to write to."`
	Collection string `connect:"collection,default=" doc:"Collection to write to; default: one named like the topic."`
	Handler    string `connect:"change.data.capture.handler,default=,affects=values" doc:"For Debezium's events, the class RdbmsHandler, MysqlHandler or PostgresHandler, or debezium.mongodb.MongoDbHandler or ChangeStreamHandler. The strategies then do not apply."`

	IDStrategy   string   `connect:"document.id.strategy,default=BsonOidStrategy,affects=keys" doc:"Where _id comes from: the class BsonOidStrategy, UuidStrategy, KafkaMetaDataStrategy, FullKeyStrategy, ProvidedInKeyStrategy, ProvidedInValueStrategy, PartialKeyStrategy or PartialValueStrategy. The package may be left out."`
	OverwritesID bool     `connect:"document.id.strategy.overwrite.existing,default=false,importance=low,affects=keys" doc:"Whether the strategy replaces an _id that the value has."`
	KeyFields    []string `connect:"document.id.strategy.partial.key.projection.list,default=,importance=low,affects=keys" doc:"Top-level fields for PartialKeyStrategy."`
	KeyList      string   `connect:"document.id.strategy.partial.key.projection.type,default=AllowList,one_of=AllowList|BlockList,importance=low,affects=keys" doc:"Whether it takes those fields, or the others."`
	ValueFields  []string `connect:"document.id.strategy.partial.value.projection.list,default=,importance=low,affects=keys" doc:"Top-level fields for PartialValueStrategy."`
	ValueList    string   `connect:"document.id.strategy.partial.value.projection.type,default=AllowList,one_of=AllowList|BlockList,importance=low,affects=keys" doc:"Whether it takes those fields, or the others."`

	WriteModel   string `connect:"writemodel.strategy,default=DefaultWriteModelStrategy" doc:"How a document is written: the class DefaultWriteModelStrategy, ReplaceOneDefaultStrategy, InsertOneDefaultStrategy, UpdateOneDefaultStrategy, UpdateOneTimestampsStrategy or ReplaceOneBusinessKeyStrategy."`
	DeleteModel  string `connect:"delete.writemodel.strategy,default=DeleteOneDefaultStrategy,importance=low" doc:"How one is deleted: the class DeleteOneDefaultStrategy or DeleteOneBusinessKeyStrategy."`
	DeletesNulls bool   `connect:"delete.on.null.values,affects=rows" doc:"Whether a tombstone deletes its document. It needs a strategy that takes _id from the key. Without this setting, a sink that takes _id from records stops at its first tombstone."`
	IsOrdered    bool   `connect:"bulk.write.ordered,default=true,importance=low" doc:"Whether the server keeps the order within a batch. Turn it off only if no two records have the same _id."`
	MaxBatch     int32  `connect:"max.batch.size,default=0,min=0,importance=low" doc:"Most writes in a request; 0: all of a batch."`

	dial.SSHConfig
}

const overridePrefix = "topic.override."

// Sink is the connector mongodb-sink.
var Sink = connectapi.Sink[Config]{
	Info: connectapi.Info{
		Name:    "mongodb-sink",
		Version: server.Version,
		Doc:     "Writes records as documents into MongoDB, and applies Debezium's change events.",
		Aliases: []string{"com.mongodb.kafka.connect.MongoSinkConnector", "MongoSinkConnector"},
		Metrics: append(replica.Metrics(), connectapi.Metric{Name: writesMetric, Counter: true, Help: "Writes that the server has accepted."}),
		OtherKeys: []connectapi.OtherKey{
			{Pattern: `topic\.override\..+\.document\.id\.strategy\.partial\..*`},
			{
				Pattern: `(topic\.override\..+\.)?(post\.processor\.chain|(key|value)\.projection\..*|field\.(renamer|value)\..*|namespace\.mapper.*)`,
				Refused: "use transforms, such as ReplaceField and RegexRouter",
			},
			{
				Pattern: `(topic\.override\..+\.)?(timeseries\..*|document\.id\.strategy\.uuid\.format|mongo\.errors\.tolerance)|` +
					`connection\.ssl\..*|mongo\.custom\.auth\..*|csfle\..*`,
				Refused: "this connector does not have it. TLS is set in connection.uri, and errors.tolerance covers refused writes",
			},
			{Pattern: `(topic\.override\..+\.)?(rate\.limiting\..*|mongo\.errors\.log\.enable)|server\.api\..*`, Ignored: "this connector does not have it"},
			{Pattern: `topic\.override\..+`},
		},
		Capabilities: &connectapi.Capabilities{
			URLSchemes: []string{"mongodb", "mongodb+srv"},
			Endpoints: server.Endpoints("connection.uri", map[string]string{
				"connection.user":     "{user}",
				"connection.password": "{password}",
				"database":            "{database}",
			}),
			LoadsRanges:         true,
			RemovesRows:         true,
			YieldsToJar:         true,
			NeedsOrder:          connectapi.Always,
			DeletesOnTombstones: "delete.on.null.values=true and change.data.capture.handler=",
			CopySettings:        map[string]string{"change.data.capture.handler": "RdbmsHandler"},

			Removals: &connectapi.Removals{
				AppliesDeletes: "change.data.capture.handler!= or delete.on.null.values=true",
				LacksDeleteSetting: "delete.on.null.values= and change.data.capture.handler= and " +
					"document.id.strategy=*KeyStrategy|*ValueStrategy",
				DeleteChoices: "Set delete.on.null.values=true to delete documents, which needs an _id from the key, or " +
					"delete.on.null.values=false to keep them",
				CanTruncate:  connectapi.Always,
				StoresEvents: "change.data.capture.handler= and document.id.strategy!=*KeyStrategy|*ValueStrategy",
				TableName:    connectapi.Derived{"{topic.override.TOPIC.collection|collection}"},
			},
		},
	},
	Validate: validate,
	Open:     open,
	OpenScanner: func(_ context.Context, cfg Config) (connectapi.Scanner, error) {
		conn, err := cfg.connect()
		if err != nil {
			return nil, err
		}
		return replica.NewSession(cfg.Config, &target{connection: conn}), nil
	},
}

func (c Config) address() server.Address {
	return server.Address{
		Setting:  "connection.uri",
		URI:      string(c.URI),
		User:     c.User,
		Password: string(c.Password),
		Tunnel:   c.SSHConfig,
	}
}

func validate(ctx context.Context, cfg Config) error {
	if err := cfg.check(); err != nil {
		return err
	}
	return cfg.address().Validate(ctx, func(ctx context.Context, client *mongo.Client) error {
		ownOnly := options.ListCollections().SetAuthorizedCollections(!cfg.IsEnabled)
		_, err := client.Database(cfg.Database).ListCollectionNames(ctx, bson.D{}, ownOnly)
		return err
	})
}

func open(ctx context.Context, cfg Config, host connectapi.SinkContext) (connectapi.SinkTask, error) {
	if err := cfg.check(); err != nil {
		return nil, err
	}
	conn, err := cfg.connect()
	if err != nil {
		return nil, err
	}

	if cfg.IsEnabled {
		return replica.Open(ctx, host, cfg.Config, &target{connection: conn})
	}
	return openWriter(ctx, cfg, host, conn)
}

// check checks the settings of all topics.
func (c Config) check() error {
	def, err := connectapi.ConfigOf[Config]()
	if err != nil {
		return err
	}
	_, err = c.forTopic("")

	for key := range c.Raw {
		rest, isOverride := strings.CutPrefix(key, overridePrefix)
		isOfPlainSink := isOverride || key == "collection" || strings.Contains(key, ".strategy") || key == "change.data.capture.handler"
		if c.IsEnabled && isOfPlainSink {
			return connectapi.ConfigErrorf(key, "%s does not apply to a pipeline (replica.enabled); remove it", key)
		}

		for _, known := range def.Keys() {
			if topic, isThatKey := strings.CutSuffix(rest, "."+known.Name); isOverride && isThatKey && err == nil {
				_, err = c.forTopic(topic)
			}
		}
	}
	return err
}

// forTopic returns the configuration with a topic's overrides, and with the simple names of its classes.
func (c Config) forTopic(topic string) (Config, error) {
	def, err := connectapi.ConfigOf[Config]()
	if err != nil {
		return c, err
	}
	values := maps.Clone(c.Raw)
	for key, value := range c.Raw {
		if name, isOverride := strings.CutPrefix(key, overridePrefix+topic+"."); isOverride {
			values[name] = value
		}
	}
	if c, err = connectapi.DecodeConfig[Config](def, values); err != nil {
		return c, err
	}

	isOfOthers := strings.Contains(c.Handler, ".qlik.") || strings.HasSuffix(c.Handler, ".cdc.mongodb.ChangeStreamHandler")
	err = errors.Join(
		simplify("change.data.capture.handler", &c.Handler, slices.Concat([]string{""}, rowHandlers, documentHandlers)),
		simplify("document.id.strategy", &c.IDStrategy, slices.Concat(keyStrategies, otherStrategies)),
		simplify("writemodel.strategy", &c.WriteModel, writeModels),
		simplify("delete.writemodel.strategy", &c.DeleteModel, []string{deleteByID, deleteByFields}),
	)
	isNested := func(field string) bool { return strings.ContainsAny(field, ".*") }

	switch {
	case err != nil:
		return c, err
	case isOfOthers:
		return c, connectapi.ConfigErrorf("change.data.capture.handler", "only the handlers for Debezium's events are supported")
	case c.DeletesNulls && c.Handler == "" && !slices.Contains(keyStrategies, c.IDStrategy):
		return c, connectapi.ConfigErrorf("delete.on.null.values", "a tombstone has only a key, so document.id.strategy must be one of %s",
			strings.Join(keyStrategies, ", "))
	case slices.ContainsFunc(slices.Concat(c.KeyFields, c.ValueFields), isNested):
		return c, connectapi.ConfigErrorf("document.id.strategy", "its projection may only name top-level fields; use the transform Flatten")
	case c.IDStrategy == partialKey && len(c.KeyFields) == 0, c.IDStrategy == partialValue && len(c.ValueFields) == 0:
		return c, connectapi.ConfigErrorf("document.id.strategy", "%s needs fields in its projection.list", c.IDStrategy)
	}
	return c, nil
}

// simplify removes the package from the name of a class, which must be one of some.
func simplify(key string, class *string, known []string) error {
	name := (*class)[strings.LastIndexByte(*class, '.')+1:]
	if !slices.Contains(known, name) {
		return connectapi.ConfigError(key, fmt.Errorf("the class %s is not supported; use one of %s", *class, strings.Join(known, " ")))
	}
	*class = name
	return nil
}
