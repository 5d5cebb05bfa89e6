package rocketmq

import (
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/penstockio/penstock/access"
)

// consumerSession is what a session has if its client is a consumer.
type consumerSession struct{}

// consumerSettings fills in the settings that the server decides for a consumer. They are a copy of the client's, and
// have a subscription. An error ends the telemetry stream.
func (s *Server) consumerSettings(_ *caller, settings *v2.Settings) error {
	subscription := settings.GetSubscription()
	subscription.Fifo = new(false)
	subscription.ReceiveBatchSize = new(int32(32))
	subscription.LongPollingTimeout = durationpb.New(15 * time.Second)
	settings.BackoffPolicy = &v2.RetryPolicy{
		MaxAttempts: 17,
		Strategy: &v2.RetryPolicy_ExponentialBackoff{ExponentialBackoff: &v2.ExponentialBackoff{
			Initial:    durationpb.New(time.Second),
			Max:        durationpb.New(2 * time.Hour),
			Multiplier: 2,
		}},
	}
	return nil
}

// consumerIsAlive is called for each heartbeat of a consumer, and for its settings before they are answered. After a
// restart of the broker, heartbeats may come while the session has no settings.
func (s *Server) consumerIsAlive(c *caller, _ *session, group *v2.Resource) error {
	name, err := c.groupName(group)
	if err != nil {
		return err
	}
	return c.require(access.Read, access.Group, name)
}

// consumerEnded is called once when any session has ended, but not when the server drains. No lock is held.
func (s *Server) consumerEnded(*session) {}
