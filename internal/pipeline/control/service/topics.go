package service

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/topicspec"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/topics"
)

func sourceConnectorOf(p topics.Pipeline) string {
	return pipelinefile.ConnectorName(p.File.Name, pipelinefile.SourceConnectorName)
}

// addSourceConnector adds the status of the connector under source.connector to that of the source.
func (e *editor) addSourceConnector(source *api.PipelineConnector, p topics.Pipeline) {
	if !pipelinefile.KindOf(p.File).HasConnector() {
		return
	}

	connector, _ := e.configs.Get(sourceConnectorOf(p))
	own := e.describeSide(e.flows.observeSide(sourceConnectorOf(p), connector), "")
	source.URL, source.Conditions = pipelinefile.SourceAddress(p.File), slices.Concat(source.Conditions, labelledConditions(own))
	if own.IsDown() && !source.IsDown() {
		source.State, source.Problem = own.State, own.Problem
		source.IsUnreachable, source.IsStalled = own.IsUnreachable, own.IsStalled
	}
}

// mustWait reports whether a connector has to be paused for a target or for the budget. A source connector is paused in
// the place of the task that reads its topics, since only that task can empty them.
func (e *editor) mustWait(p topics.Pipeline, connector string) bool {
	if pipelinefile.KindOf(p.File).HasConnector() {
		return connector == sourceConnectorOf(p) && e.flows.isThrottled(sourceOf(p.File.Name))
	}
	return e.flows.isThrottled(connector)
}

// measureConnector returns what the bundled broker has of the topics of a flow's source connector.
func (s *flowSet) measureConnector(ctx context.Context, flow control.Flow) (c control.ConnectorTopics, _ error) {
	if !flow.HasConnector || !s.hasBundledBroker {
		return c, nil
	}

	listed, err := s.admin.ListTopics(ctx)
	names := slices.DeleteFunc(listed.Names(), func(topic string) bool {
		return !strings.HasPrefix(topic, topicspec.ConnectorPrefix(flow.Prefix))
	})
	if err != nil || len(names) == 0 {
		return c, err
	}

	read, err := s.admin.FetchOffsets(ctx, groupOf(flow.Source.Connector))
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return c, err
	}
	c.Read = map[string]int64{}
	read.Each(func(o kadm.OffsetResponse) { c.Read[o.Topic] = o.At })

	measured, err := s.measureTopics(ctx, control.Backlogs{Topics: map[string]control.Topic{}}, names)
	c.Topics = measured.Topics
	return c, err
}
