package datagen

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/idlekeys"
)

// Config is the configuration of datagen. Except for records.per.second, the keys are those of DatagenConnector.
type Config struct {
	connectapi.RawConfig

	Topic       string        `connect:"kafka.topic,required,affects=topics" doc:"Topic the records go to."`
	Quickstart  string        `connect:"quickstart,one_of=inventory|orders|pageviews|product|ratings|stock_trades|users,importance=high,affects=values" doc:"A built-in data set. Set this or schema.string."`
	Schema      string        `connect:"schema.string,affects=values" doc:"The Avro schema of a record, whose arg.properties say which values the fields get."`
	KeyField    string        `connect:"schema.keyfield,affects=keys" doc:"Field whose value is the key. If it is not set, a quickstart has its usual key, and other records have none."`
	MaxInterval time.Duration `connect:"max.interval,default=500,min=0,max=86400000" doc:"Longest pause (ms) before a record of a task. The pauses are random. With 0 records are made as fast as they can be written."`
	Rate        float64       `connect:"records.per.second,default=0,min=0" doc:"Records that all tasks together make in a second, evenly. With 0, max.interval sets the pace."`
	Iterations  int64         `connect:"iterations,default=-1" doc:"Records after which each task stays idle. Below 1 there is no end."`
	Seed        int64         `connect:"random.seed" doc:"The same seed gives the same records. If it is not set, each task chooses one and keeps it in its offset."`

	TaskID    int32 `connect:"task.id,internal,default=0,min=0" doc:"Number of the task."`
	TaskCount int32 `connect:"task.count,internal,default=1,min=1" doc:"Number of tasks."`
}

var otherKeys = []connectapi.OtherKey{{
	Pattern: `schema\.filename`,
	Refused: "put the text of the file into schema.string, so that all workers have it",
}}

// quickstarts has a schema for each value of the key quickstart.
//
//go:embed quickstarts
var quickstarts embed.FS

var quickstartKeyFields = map[string]string{
	"inventory":    "id",
	"orders":       "orderid",
	"pageviews":    "viewtime",
	"product":      "id",
	"ratings":      "rating_id",
	"stock_trades": "symbol",
	"users":        "userid",
}

func validate(_ context.Context, cfg Config) error {
	_, err := newDataSet(cfg)
	if cfg.Topic == "" {
		err = errors.Join(err, connectapi.ConfigError("kafka.topic", errors.New("it is empty: name a topic")))
	}
	return errors.Join(err, idlekeys.Warnings[Config](cfg.Raw, idleKeys(cfg)))
}

func idleKeys(cfg Config) []idlekeys.Condition {
	return []idlekeys.Condition{idlekeys.When(cfg.Rate > 0, "with records.per.second", "max.interval")}
}

func (c Config) hasSeed() bool { return strings.TrimSpace(c.Raw["random.seed"]) != "" }

// dataSet makes the records of a configuration.
type dataSet struct {
	route    *connectapi.Route
	value    generator
	keyField int // -1: records have no key
}

func newDataSet(cfg Config) (*dataSet, error) {
	if (cfg.Quickstart == "") == (cfg.Schema == "") {
		return nil, connectapi.ConfigError("quickstart",
			errors.New("set either quickstart or schema.string, for example quickstart=users"))
	}

	text, keyField := []byte(cfg.Schema), cfg.KeyField
	if cfg.Quickstart != "" {
		var err error
		if text, err = quickstarts.ReadFile("quickstarts/" + cfg.Quickstart + ".json"); err != nil {
			return nil, err
		}
		if keyField == "" {
			keyField = quickstartKeyFields[cfg.Quickstart]
		}
	}

	value, err := parseSchema(text)
	if err != nil {
		return nil, connectapi.ConfigError("schema.string", err)
	}
	if keyField == "" {
		return &dataSet{connectapi.NewRoute(cfg.Topic, connectapi.OptionalStringSchema, value.schema), value, -1}, nil
	}

	key, ok := value.schema.Field(keyField)
	if !ok {
		var names []string
		for _, field := range value.schema.Fields() {
			names = append(names, field.Name)
		}
		return nil, connectapi.ConfigError("schema.keyfield",
			fmt.Errorf("the records have no field %q: name one of %s", keyField, strings.Join(names, ", ")))
	}
	return &dataSet{connectapi.NewRoute(cfg.Topic, key.Schema, value.schema), value, key.Index}, nil
}
