package replicator

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/backoff"
)

// Version is the version of the connectors.
const Version = "0.1.0"

// parts says what a connector does.
type parts struct{ records, checkpoints, heartbeats bool }

// The connectors.
var (
	// Replicator does the work of the other three.
	Replicator = newConnector("replicator", "", parts{records: true, checkpoints: true, heartbeats: true},
		"Copies topics, their settings and the offsets of consumer groups from another Kafka cluster.")

	// Source stands in for MirrorSourceConnector.
	Source = newConnector("replicator-source", "MirrorSourceConnector", parts{records: true},
		"Copies topics and their settings from another Kafka cluster.")

	// Checkpoint stands in for MirrorCheckpointConnector.
	Checkpoint = newConnector("replicator-checkpoint", "MirrorCheckpointConnector", parts{checkpoints: true},
		"Translates the offsets of another Kafka cluster's consumer groups for the copies of their topics.")

	// Heartbeat stands in for MirrorHeartbeatConnector.
	Heartbeat = newConnector("replicator-heartbeat", "MirrorHeartbeatConnector", parts{heartbeats: true},
		"Writes heartbeats, whose copies show that replication works.")
)

func newConnector(name, javaClass string, p parts, doc string) connectapi.Source[Config] {
	s := connectapi.Source[Config]{
		Info: connectapi.Info{
			Name:         name,
			Version:      Version,
			Doc:          doc,
			OtherKeys:    otherKeys,
			Capabilities: &connectapi.Capabilities{YieldsToJar: javaClass != "", SendsBytes: true},
		},
		Validate: p.validate,
		Open:     p.open,
	}
	if javaClass != "" {
		s.Aliases = []string{"org.apache.kafka.connect.mirror." + javaClass, javaClass}
	}

	if p.records {
		s.Metrics, s.Tasks, s.Watch, s.AlterOffsets = metrics, dividePartitions, watchTopics, checkOffsets
		s.ExactlyOnce = func(cfg Config) bool { return cfg.Isolation == "read_committed" }
	}
	return s
}

func (p parts) validate(ctx context.Context, cfg Config) error {
	f, err := p.newFlow(cfg)
	if err != nil {
		return err
	}
	defer f.close()

	ctx, cancel := context.WithTimeout(ctx, 8*time.Second)
	defer cancel()
	targetErr := make(chan error, 1)
	go func() { targetErr <- f.target.check(ctx) }()
	if f.source != nil {
		err = f.source.check(ctx)
	}
	return errors.Join(err, <-targetErr)
}

// flow is what all parts of a connector work with.
type flow struct {
	cfg            Config
	policy         *policy
	source, target *cluster // source is nil for heartbeats alone
}

// newFlow checks a configuration, and does not connect.
func (p parts) newFlow(cfg Config) (f *flow, err error) {
	f = &flow{cfg: cfg}
	if f.policy, err = newPolicy(cfg); err != nil {
		return nil, err
	}
	if f.target, err = newCluster("target", cfg.TargetServers, cfg.Raw); err != nil {
		return nil, err
	}
	if !p.records && !p.checkpoints {
		return f, nil
	}

	if f.source, err = newCluster("source", cfg.SourceServers, cfg.Raw); err != nil {
		f.close()
		return nil, err
	}
	return f, nil
}

func (f *flow) close() {
	f.target.client.Close()
	if f.source != nil {
		f.source.client.Close()
	}
}

// syncsTopic returns where the offset syncs are. Their topic is named after the other cluster.
func (f *flow) syncsTopic() (*cluster, string) {
	if f.cfg.SyncsLocation == "target" {
		return f.target, f.policy.syncsTopic(f.cfg.SourceAlias)
	}
	return f.source, f.policy.syncsTopic(f.cfg.TargetAlias)
}

// dividePartitions deals the partitions to the tasks. Without any there is one task, for the other parts.
func dividePartitions(ctx context.Context, cfg Config, maxTasks int) ([]Config, error) {
	f, err := parts{records: true}.newFlow(cfg)
	if err != nil {
		return nil, err
	}
	defer f.close()

	partitions, err := f.listPartitions(ctx)
	if err != nil {
		return nil, connectapi.Retry(err, 0)
	}

	cfg.Partitions = nil
	tasks := slices.Repeat([]Config{cfg}, max(min(maxTasks, len(partitions)), 1))
	for i, partition := range partitions {
		task := &tasks[i%len(tasks)]
		task.Task, task.Partitions = i%len(tasks), append(task.Partitions, partition)
	}
	return tasks, nil
}

// listPartitions returns the partitions to copy as TOPIC-NUMBER, in a stable order.
func (f *flow) listPartitions(ctx context.Context) (partitions []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, f.cfg.AdminTimeout)
	defer cancel()
	metadata, err := f.source.describe(ctx)
	if err != nil {
		return nil, err
	}
	target, err := f.target.admin.BrokerMetadata(ctx)
	if err != nil {
		return nil, fmt.Errorf("describing the target cluster: %w", err)
	}

	// Within one cluster, copies would be copied without end. Ids alone can be equal, as after a restore.
	isOneCluster := metadata.Cluster == target.Cluster && reflect.DeepEqual(metadata.Brokers, target.Brokers)
	for _, topic := range keysOf(metadata.Topics) {
		isOwnCopy := isOneCluster && strings.HasPrefix(topic, f.cfg.SourceAlias+f.cfg.Separator)
		if isOwnCopy || !f.policy.copiesTopic(topic) {
			continue
		}
		for number := range len(metadata.Topics[topic].Partitions) {
			partitions = append(partitions, fmt.Sprintf("%s-%d", topic, number))
		}
	}
	return partitions, nil
}

func parsePartition(text string) (connectapi.TopicPartition, error) {
	dash := strings.LastIndexByte(text, '-')
	number, err := strconv.ParseUint(text[dash+1:], 10, 31)
	if dash < 1 || err != nil {
		return connectapi.TopicPartition{}, connectapi.ConfigErrorf("task.assigned.partitions", "%q is not TOPIC-NUMBER", text)
	}
	return connectapi.TopicPartition{Topic: text[:dash], Partition: int32(number)}, nil
}

// watchTopics has the partitions divided again at each interval. The worker restarts tasks only if the result differs.
func watchTopics(ctx context.Context, cfg Config, changed func()) error {
	every := interval(cfg.RefreshTopics, cfg.TopicsSeconds)
	for every > 0 && backoff.Sleep(ctx, every) == nil {
		changed()
	}
	return nil
}

func checkOffsets(_ context.Context, _ Config, to []connectapi.Position, _ bool) (isComplete bool, _ error) {
	for _, position := range to {
		if offset, err := position.Offset.Int64(offsetField); position.Offset != "" && (err != nil || offset < -1) {
			return false, fmt.Errorf(`the offset %s must be {"offset": N}, where N is the last record that was copied`, position.Offset)
		}
	}
	return true, nil
}
