package maintenance

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/penstockio/penstock/cmd/penstock/internal/connectors"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// checkReplicas names the topics of pipelines that have fewer replicas than the workers' own.
func (d *doctor) checkReplicas(ctx context.Context, brokerCount int) {
	if brokerCount < 2 {
		return
	}

	topics, err := d.Brokers.ListTopicsWithInternal(ctx)
	if err != nil {
		d.report("replicas", connectors.SeverityWarn, "not checked: listing the topics: %v", err)
		return
	}

	// Without the workers' own topic, it is only certain that one replica is too few.
	wanted := max(topics[d.configTopic].Partitions.NumReplicas(), 2)
	d.reportReplicas("replicas of Kafka's own topics", topics, wanted, func(name string) bool {
		return name == "__consumer_offsets" || name == "__transaction_state"
	})

	for _, name := range slices.Sorted(maps.Keys(d.connectors)) {
		info := d.connectors[name].Info
		if info == nil || info.Type != "source" || info.Config[streamspec.EnabledKey] != "true" {
			continue
		}
		prefix := info.Config["topic.prefix"]
		d.reportReplicas("replicas of "+name, topics, wanted, func(topic string) bool {
			return strings.HasPrefix(topic, prefix+".") || strings.HasPrefix(topic, prefix+"-")
		})
	}
}

// reportReplicas reports on the replicas of those topics that concern a subject.
func (d *doctor) reportReplicas(subject string, topics kadm.TopicDetails, wanted int, concerns func(topic string) bool) {
	const maxNamed = 20
	names := slices.DeleteFunc(topics.Names(), func(name string) bool { return !concerns(name) })
	hasEnough := func(name string) bool { return topics[name].Partitions.NumReplicas() >= wanted }
	lacking := slices.DeleteFunc(slices.Clone(names), hasEnough)

	switch {
	case len(lacking) > 0:
		named := strings.Join(lacking[:min(len(lacking), maxNamed)], ", ")
		if len(lacking) > maxNamed {
			named += ", and more that penstock topic list shows"
		}
		d.report(subject, connectors.SeverityWarn,
			"%d of %d topics have fewer than %d replicas, so the loss of a broker can stop a pipeline: "+
				"add replicas with kafka-reassign-partitions to %s", len(lacking), len(names), wanted, named)
	case len(names) > 0:
		d.report(subject, connectors.SeverityOK, "each of %d topics has at least %d", len(names), wanted)
	}
}
