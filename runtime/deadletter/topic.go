package deadletter

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/policy"
)

// maxLetterBytes is the max.message.bytes of a new queue. A record may have failed because it is too large for its topic.
const maxLetterBytes = 16 << 20

// TopicOf returns the dead letter queue of a connector, or "" if it has none.
func TopicOf(cfg map[string]string) string { return strings.TrimSpace(cfg[policy.DeadLetterTopicKey]) }

// EnsureTopic creates the dead letter queue of a connector, if it has one that does not exist.
func EnsureTopic(ctx context.Context, cfg map[string]string, clients *kafka.Clients) error {
	if TopicOf(cfg) == "" {
		return nil
	}

	spec := kafka.TopicSpec{
		Name:               TopicOf(cfg),
		Partitions:         1,
		Replication:        3,
		AllowFewerReplicas: true,
		Settings:           map[string]string{"max.message.bytes": strconv.Itoa(maxLetterBytes), "cleanup.policy": "delete"},
	}
	if n, err := strconv.ParseInt(strings.TrimSpace(cfg[policy.DeadLetterReplicasKey]), 10, 16); err == nil {
		spec.Replication, spec.AllowFewerReplicas = int16(n), false
	}

	cluster := clients.OfProducers(kafka.Overrides(cfg, "producer"))
	admin, err := cluster.Admin("dead-letter-admin", kafka.Overrides(cfg, "admin"))
	if err != nil {
		return err
	}
	defer admin.Close()

	_, err = kafka.EnsureTopic(ctx, admin, spec)
	if errors.Is(err, kerr.PolicyViolation) || errors.Is(err, kerr.InvalidConfig) { // hosted clusters have lower limits
		spec.Settings = nil
		_, err = kafka.EnsureTopic(ctx, admin, spec)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", policy.DeadLetterTopicKey, err)
	}
	return nil
}
