package events

import (
	"context"
	"errors"
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/requests"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
	"github.com/penstockio/penstock/internal/pipeline/spec/eventspec"
)

// Config is the configuration of the sink.
type Config struct {
	Partitions int `connect:"events.partitions,default=0,min=0,max=10000" doc:"Partitions of a new topic; 0: the broker's default."`
	QueueBytes int `connect:"events.queue.bytes,default=134217728,min=1" doc:"Bytes of a table's events, before compression, that a webhook or a connector may have left to take."`

	Spec      string   `connect:"replica.events,required,group=Replica,importance=low" doc:"JSON object that describes the events. Pipelines set it."`
	IsEnabled bool     `connect:"replica.enabled,default=false,group=Replica,importance=low" doc:"Whether the topics are table streams. Pipelines set it."`
	Target    string   `connect:"replica.target,default=,group=Replica,importance=low" doc:"Name by which loads are addressed to this connector."`
	Tables    []string `connect:"replica.tables,default=,group=Replica,importance=low" doc:"Patterns of the tables to send, with * and ?; default: all."`
	Skipped   string   `connect:"replica.skipped,default=,group=Replica,importance=low" doc:"JSON object with the records that a user has given up, by topic. Pipelines set it."`
	Hiding    string   `connect:"replica.hiding,default=,group=Replica,importance=low" doc:"JSON object with the columns that the rules hide, which older records may still have. Pipelines set it."`
}

// Sink is the connector events.
var Sink = connectapi.Sink[Config]{
	Info: connectapi.Info{
		Name:    "events",
		Version: "0.1.0",
		Doc:     "Writes the changes of a pipeline's tables into topics, as Debezium's events. Only pipelines create it.",
		Capabilities: &connectapi.Capabilities{
			Endpoints: []connectapi.Endpoint{{
				Schemes:  []string{"kafka"},
				Example:  "kafka://broker:9092",
				Settings: map[string]string{eventspec.ServersKey: "{host}:{port|9092}"},
			}},
			LoadsRanges: true,
			AppendsOnly: connectapi.Always,
		},
	},
	Tasks: connectapi.OneTask[Config],
	Validate: func(_ context.Context, cfg Config) error {
		if _, err := eventspec.Parse(cfg.Spec); err != nil {
			return connectapi.ConfigError(eventspec.Key, err)
		}
		return nil
	},
	Open: func(context.Context, Config, connectapi.SinkContext) (connectapi.SinkTask, error) {
		return nil, errors.New("this worker can't write change events. Upgrade it")
	},
	OpenScanner: func(_ context.Context, cfg Config) (connectapi.Scanner, error) {
		spec, err := eventspec.Parse(cfg.Spec)
		router := requests.Router{requests.Reads: reads.Handler(refuseReads).Serve}
		plans.OfTarget.Handle(router, planner{spec, cfg.Tables}.plan)
		return router, err
	},
}

// planner names the topics of tables.
type planner struct {
	spec     eventspec.Spec
	patterns []string
}

func refuseReads(context.Context, *reads.Request, *reads.Output) (reads.Result, error) {
	return reads.Result{}, fmt.Errorf("%w: the target gets change events, and has no rows to read", tablescan.ErrNoRows)
}

func (p planner) plan(_ context.Context, r plans.Request) (plans.Target, error) {
	replicas, tableOf := map[string]plans.PlannedReplica{}, map[string]tablestream.Name{}
	for _, stream := range r.Plan.Streams {
		d := stream.Definition
		matches := func(pattern string) bool { return tablestream.Matches(pattern, d.Name) }
		if d == nil || len(p.patterns) > 0 && !slices.ContainsFunc(p.patterns, matches) {
			continue
		}

		planned := plans.PlannedReplica{Table: p.spec.NameOf(d.Name), Action: plans.ActionCreate}
		planned.Cause = "its events go to the topic " + planned.Table
		if other, isTaken := tableOf[planned.Table]; isTaken {
			planned.Action, planned.Cause = plans.ActionPause, p.spec.SharedTopicError(other).Error()
		}
		replicas[stream.Topic], tableOf[planned.Table] = planned, d.Name
	}
	return plans.Target{Replicas: replicas}, nil
}
