package service

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/peer"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/eventspec"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/worker/topics"
)

// openEventSession returns a session that passes rows to the task of a target for change events, on whichever worker that runs.
func (c *copiers) openEventSession(connector string) connectapi.Scanner {
	return runtime.NewEventSession(connector, func(ctx context.Context, request []byte) ([]byte, error) {
		workerURL, err := c.findSource(ctx, connector)
		switch {
		case err != nil:
			return nil, err
		case workerURL == "":
			return c.herder.RunnerOf(connector).ServeEvents(request)
		}

		message := peer.LoadMessage{PipelineID: c.pipeline.ID, Message: request}
		return c.peers.CallScheduler(ctx, workerURL, c.herder.Signer(), c.pipeline.File.Name, message)
	})
}

// addRefusals fails the tables of a target whose events its follower can't deliver.
func (s *flowSet) addRefusals(side *control.Side, config map[string]string) {
	if !runtime.WritesEvents(config) {
		return
	}
	spec, _ := eventspec.Parse(config[eventspec.Key]) // it was checked

	causes := map[string]string{}
	for _, task := range s.statuses.Tasks(spec.Follower) {
		for _, c := range task.TaskConditions() {
			if c.Severity == connectapi.SeverityError && task.State == string(runtime.Running) {
				causes[c.Subject.Topic] = c.Message
			}
		}
	}
	if len(causes) == 0 {
		return
	}

	side.Tables = maps.Clone(side.Tables)
	for topic, table := range side.Tables {
		if cause := cmp.Or(causes[spec.QueuePrefix()+table.Table], causes[table.Table]); cause != "" {
			table.State, table.Cause = connectapi.TableFailed, cause
			side.Tables[topic] = table
		}
	}
}

// describeTarget returns the status of a target, which includes that of its follower.
func (e *editor) describeTarget(p topics.Pipeline, side control.Side) api.PipelineConnector {
	target := p.File.Targets[side.Name]
	described := e.describeSide(side, pipelinefile.AddressOf(target))
	if !pipelinefile.HasFollower(target) {
		return described
	}

	name := sinkOf(p.File.Name, pipelinefile.FollowerName(side.Name))
	connector, _ := e.configs.Get(name)
	observed := e.flows.observeSide(name, connector)
	observed.Name = side.Name
	follower := e.describeSide(observed, "")

	described.Follower = name
	described.Conditions = slices.Concat(described.Conditions, labelledConditions(follower))
	if follower.IsDown() && !described.IsDown() {
		described.State, described.IsUnreachable, described.Problem = follower.State, follower.IsUnreachable, follower.Problem
	}
	return described
}

// deleteRetiredTopics deletes the queues, keys and states of removed targets. A later target with the same name would otherwise
// get no initial load, and would get the old events, which may have columns that the rules now hide. It also deletes
// the topics of removed servers.
func (e *editor) deleteRetiredTopics(ctx context.Context, p topics.Pipeline) error {
	if len(p.Retired) == 0 {
		return nil
	}
	own, err := e.topicsOf(ctx, p)
	if err != nil {
		return err
	}

	return e.deleteNamedTopics(ctx, slices.DeleteFunc(own, func(topic string) bool {
		return !slices.ContainsFunc(p.Retired, func(connector string) bool {
			target := strings.TrimPrefix(connector, sinkOf(p.File.Name, ""))
			if server, _ := pipelinefile.ServerOf(p.File, target); server != "" {
				return strings.HasPrefix(topic, control.ServerPrefix(p.File.Name, p.ID, server)+".")
			}
			isFollower := strings.Contains(target, ".")
			return !isFollower && eventspec.Spec{Prefix: control.Prefix(p.File.Name, p.ID), Target: target}.OwnsTopic(topic)
		})
	}))
}
