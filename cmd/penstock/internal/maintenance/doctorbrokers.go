package maintenance

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/connectors"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/rest/api"
)

func (d *doctor) checkBrokers(ctx context.Context) {
	err := d.ConnectToBrokers(ctx)
	if errors.Is(err, client.ErrUnknownBrokers) {
		d.report("brokers", connectors.SeverityWarn, "not checked: %v", client.ErrUnknownBrokers)
		return
	}
	if err != nil {
		d.report("brokers", connectors.SeverityFail, "%v", err)
		return
	}
	defer d.Brokers.Close()

	cluster, err := d.Brokers.BrokerMetadata(ctx)
	if err != nil {
		d.report("brokers", connectors.SeverityFail, "asking for their addresses: %v", err)
		return
	}
	if id := d.server.KafkaClusterID; id != "" && id != cluster.Cluster {
		d.report("brokers", connectors.SeverityFail, "%s belongs to cluster %s, but the worker uses %s: give its --bootstrap-servers",
			d.Target.Brokers, cluster.Cluster, id)
		return
	}
	if !d.checkBrokerAddresses(ctx, cluster.Brokers) {
		return // further requests would wait for the timeout
	}

	d.checkTransactions(ctx, cluster)
	for _, topic := range []string{d.configTopic, d.offsetTopic, d.statusTopic} {
		d.checkInternalTopic(ctx, topic, len(cluster.Brokers))
	}
	d.checkReplicas(ctx, len(cluster.Brokers))
	for _, name := range slices.Sorted(maps.Keys(d.connectors)) {
		if info := d.connectors[name].Info; info.Type == "sink" {
			d.checkSinkOffsets(ctx, info)
		}
	}
}

// checkBrokerAddresses reports whether all brokers can be reached at their advertised addresses.
func (d *doctor) checkBrokerAddresses(ctx context.Context, brokers kadm.BrokerDetails) bool {
	reachesAll := true
	for _, broker := range brokers {
		address := net.JoinHostPort(broker.Host, strconv.Itoa(int(broker.Port)))
		if err := tryAddress(ctx, address); err != nil {
			d.report("broker "+address, connectors.SeverityFail, "%v: set its advertised.listeners to an address that clients reach", err)
			reachesAll = false
		} else {
			d.report("broker "+address, connectors.SeverityOK, "is reached at its advertised address")
		}
	}
	return reachesAll
}

// checkTransactions checks that a small Kafka cluster can have transactions. Penstock's workers need them, while Kafka
// Connect does without. Trying one would create a topic, so the settings of a broker are read instead.
func (d *doctor) checkTransactions(ctx context.Context, cluster kadm.Metadata) {
	if len(cluster.Brokers) == 0 {
		return
	}
	if _, err := d.Brokers.Topic(ctx, "__transaction_state"); err == nil {
		return
	}

	resources, _ := d.Brokers.DescribeBrokerConfigs(ctx, cluster.Brokers[0].NodeID) // the user may lack the right
	for _, resource := range resources {
		for _, setting := range resource.Configs {
			needed, _ := strconv.Atoi(setting.MaybeValue())
			isForTransactions := setting.Key == "transaction.state.log.replication.factor" ||
				setting.Key == "transaction.state.log.min.isr"
			if isForTransactions && needed > len(cluster.Brokers) {
				d.report("transactions", connectors.SeverityFail, "%s is %d, which is more than the number of brokers, so Penstock's "+
					"workers can't use this cluster: set it to %d", setting.Key, needed, len(cluster.Brokers))
			}
		}
	}
}

func (d *doctor) checkInternalTopic(ctx context.Context, name string, brokerCount int) {
	subject := "topic " + name
	topic, err := d.Brokers.Topic(ctx, name)
	var config map[string]string
	if err == nil {
		config, err = d.Brokers.TopicConfig(ctx, name)
	}

	switch policy := config["cleanup.policy"]; {
	case exit.CodeOf(err) == exit.NotFound && !d.hasTopicNames:
		d.report(subject, connectors.SeverityOK, "is not used: to check the workers' own topics, give --config-topic, --offset-topic "+
			"and --status-topic")
	case exit.CodeOf(err) == exit.NotFound:
		d.report(subject, connectors.SeverityWarn, "does not exist: give the names in the workers' configuration")
	case err != nil:
		d.report(subject, connectors.SeverityFail, "%v", err)
	case policy != "compact":
		d.report(subject, connectors.SeverityFail, "has cleanup.policy=%s and loses records that are needed: set it to compact", policy)
	case name == d.configTopic && len(topic.Partitions) != 1:
		d.report(subject, connectors.SeverityFail, "has %d partitions, so workers will not start: export the connectors, and apply them "+
			"to workers with a new config.storage.topic", len(topic.Partitions))
	case brokerCount > 1 && topic.Partitions.NumReplicas() == 1:
		d.report(subject, connectors.SeverityWarn, "has one replica, although there are %d brokers: add replicas", brokerCount)
	default:
		d.report(subject, connectors.SeverityOK, "is compacted")
	}
}

// checkSinkOffsets checks that the coordinator of a sink's group answers, and that retention has not overtaken the sink.
func (d *doctor) checkSinkOffsets(ctx context.Context, sink *api.ConnectorInfo) {
	name := cmp.Or(sink.Config["consumer.override.group.id"], "connect-"+sink.Name)
	subject := "group " + name
	group, err := d.Brokers.Group(ctx, name)
	if exit.CodeOf(err) == exit.NotFound {
		return // the sink has not run yet, or reads another cluster
	}
	if err != nil {
		d.report(subject, connectors.SeverityFail, "%v", err)
		return
	}

	for _, p := range group.Partitions {
		if missed := p.LogStart - int64(p.Committed); p.Committed >= 0 && missed > 0 {
			d.report(subject, connectors.SeverityFail, "%d records of %s, partition %d, were removed before %s stored them: "+
				"raise the topic's retention, and resync the data", missed, p.Topic, p.Partition, sink.Name)
			return
		}
	}
	if len(group.Partitions) > 0 {
		d.report(subject, connectors.SeverityOK, "has a lag of %d", group.Lag)
	}
}
