package rocketmq

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/queue"
	"github.com/penstockio/penstock/connect-api/tlsconfig"
	"github.com/penstockio/penstock/connectors/internal/rocketproxy"
)

// Version is the version of the connectors.
const Version = "1.0.0"

// The headers that the source adds to a message's properties. The sink reads the first two.
const (
	headerPrefix = "rocketmq."
	tagHeader    = headerPrefix + "tag"
	groupHeader  = headerPrefix + "message.group"
	topicHeader  = headerPrefix + "topic"
	idHeader     = headerPrefix + "message.id"
)

// routeLifetime is how long a task takes to learn of a topic's new brokers.
const routeLifetime = 30 * time.Second

// Connection has the settings with which both connectors reach the proxy.
type Connection struct {
	connectapi.RawConfig

	Endpoint    string              `connect:"rocketmq.endpoint,required,affects=connection" doc:"host:port of the gRPC proxy, whose usual port is 8081."`
	Namespace   string              `connect:"rocketmq.namespace,default=,importance=low,affects=connection" doc:"Namespace of the topics and groups, as cloud services have it."`
	AccessKey   string              `connect:"rocketmq.access.key,default=,affects=connection" doc:"Name of the user."`
	SecretKey   connectapi.Password `connect:"rocketmq.secret.key,default=,affects=connection" doc:"Password of that user."`
	Timeout     time.Duration       `connect:"rocketmq.timeout.ms,default=30000,min=1000,importance=low" doc:"Time that the proxy may take to respond."`
	MaxInFlight int32               `connect:"max.in.flight.messages,default=2000,min=1,max=100000,importance=low" doc:"Most messages of a task that are not acknowledged."`

	tlsconfig.Settings
}

var otherKeys = []connectapi.OtherKey{
	{Pattern: `namesrvAddr`, Refused: "the connector does not use the name server; set rocketmq.endpoint to a proxy"},
	{Pattern: `accessKey(Id|Secret)`, Refused: "use rocketmq.access.key and rocketmq.secret.key"},
}

func (c Connection) options() queue.Options {
	return queue.Options{Broker: "RocketMQ at " + c.Endpoint, MaxInFlight: int(c.MaxInFlight), Timeout: c.Timeout}
}

func (c Connection) newClient(connection *queue.Connection) (*rocketproxy.Client, error) {
	tls, err := c.TLSConfig()
	if err != nil {
		return nil, err
	}

	client, err := rocketproxy.New(connection.Context(), rocketproxy.Options{
		Address:   c.Endpoint,
		TLS:       tls,
		Namespace: c.Namespace,
		AccessKey: c.AccessKey,
		SecretKey: string(c.SecretKey),
	})
	if err != nil {
		return nil, connectapi.ConfigErrorf("rocketmq.endpoint", "rocketmq.endpoint must be like host:8081")
	}
	return client, nil
}

// route returns the queues of a topic's master brokers that have a permission. setting is the one that names the topic.
func (c Connection) route(
	ctx context.Context, client *rocketproxy.Client, setting, topic string, permission pb.Permission,
) ([]*pb.MessageQueue, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	queues, err := client.Route(ctx, topic)
	if code := rocketproxy.CodeOf(err); code == pb.Code_TOPIC_NOT_FOUND || code == pb.Code_ILLEGAL_TOPIC {
		return nil, queue.Missing(setting, fmt.Errorf("create the topic %s, or correct %s: %w", topic, setting, err))
	} else if err != nil {
		return nil, explain(err)
	}

	queues = slices.DeleteFunc(queues, func(q *pb.MessageQueue) bool {
		return q.GetBroker().GetId() != 0 || q.Permission != permission && q.Permission != pb.Permission_READ_WRITE
	})
	if len(queues) == 0 {
		return nil, fmt.Errorf("the topic %s has no queue with the permission %s on a master", topic, permission)
	}
	return queues, nil
}

// explain attributes the error of a call to a setting, if one is its cause.
func explain(err error) error {
	switch rocketproxy.CodeOf(err) {
	case pb.Code_UNAUTHORIZED, pb.Code_FORBIDDEN: // the latter also while a broker is read-only, so a task waits
		return queue.Missing("rocketmq.secret.key",
			fmt.Errorf("check rocketmq.access.key, rocketmq.secret.key and the ACLs: %w", err))
	case pb.Code_ILLEGAL_FILTER_EXPRESSION:
		return connectapi.ConfigError("rocketmq.filter", err)
	case pb.Code_ILLEGAL_INVISIBLE_TIME:
		return connectapi.ConfigError("rocketmq.invisible.ms", err)
	case pb.Code_ILLEGAL_CONSUMER_GROUP, pb.Code_CONSUMER_GROUP_NOT_FOUND:
		return queue.Missing("rocketmq.consumer.group", err)
	}

	if err != nil && strings.Contains(err.Error(), "handshake failed") {
		return errors.Join(err,
			errors.New("set tls.ca, or tls.mode=require for the certificate that a proxy makes for itself"))
	}
	return err
}
