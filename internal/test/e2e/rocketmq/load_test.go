package rocketmq

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
)

// loadClient is a lean client for one topic and group. Its requests wait while the server is away.
type loadClient struct {
	v2.MessagingServiceClient
	ctx          context.Context
	topic, group *v2.Resource
}

func newLoadClient(t testing.TB, ctx context.Context, endpoint, topic, group string) *loadClient {
	conn, err := grpc.NewClient(endpoint,
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.WaitForReady(true)),
		grpc.WithWriteBufferSize(256<<10),
		grpc.WithStaticStreamWindowSize(1<<20),
		grpc.WithStaticConnWindowSize(16<<20),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: 10 * time.Millisecond, Multiplier: 1, MaxDelay: 10 * time.Millisecond},
			MinConnectTimeout: patience,
		}))
	must(t, err)
	t.Cleanup(func() { conn.Close() })

	return &loadClient{
		MessagingServiceClient: v2.NewMessagingServiceClient(conn),
		ctx:                    metadata.AppendToOutgoingContext(ctx, "x-mq-client-id", rand.Text(), "x-mq-language", "GO", "x-mq-client-version", "5.0.0"),
		topic:                  &v2.Resource{Name: topic},
		group:                  &v2.Resource{Name: group},
	}
}

// refusal is a status other than OK.
type refusal struct{ *v2.Status }

func (r refusal) Error() string { return fmt.Sprint(r.Code, ": ", r.Message) }

func errorOf[R interface{ GetStatus() *v2.Status }](resp R, err error) error {
	if err == nil && resp.GetStatus().GetCode() != v2.Code_OK {
		return refusal{resp.GetStatus()}
	}
	return err
}

// subscribe sends the settings of a simple consumer, and waits for the answer.
func (c *loadClient) subscribe() error {
	stream, err := c.Telemetry(c.ctx)
	if err != nil {
		return err
	}
	_ = stream.Send(&v2.TelemetryCommand{Command: &v2.TelemetryCommand_Settings{Settings: &v2.Settings{ // Recv has the error
		ClientType:     v2.ClientType_SIMPLE_CONSUMER.Enum(),
		RequestTimeout: durationpb.New(3 * time.Second),
		PubSub: &v2.Settings_Subscription{Subscription: &v2.Subscription{
			Group:         c.group,
			Subscriptions: []*v2.SubscriptionEntry{{Topic: c.topic, Expression: allTags}},
		}},
	}}})
	return errorOf(stream.Recv())
}

var allTags = &v2.FilterExpression{Type: v2.FilterType_TAG, Expression: "*"}

func (c *loadClient) newMessage(body []byte) *v2.Message {
	system := &v2.SystemProperties{MessageId: rand.Text(), MessageType: v2.MessageType_NORMAL, BornTimestamp: timestamppb.Now()}
	return &v2.Message{Topic: c.topic, SystemProperties: system, Body: body}
}

func (c *loadClient) send(m *v2.Message) (*v2.SendResultEntry, error) {
	resp, err := c.SendMessage(c.ctx, &v2.SendMessageRequest{Messages: []*v2.Message{m}})
	if err := errorOf(resp, err); err != nil {
		return nil, err
	}
	return resp.Entries[0], nil
}

// receive waits for up to 32 messages.
func (c *loadClient) receive(wait time.Duration, attemptID string) (messages []*v2.Message, err error) {
	ctx, cancel := context.WithTimeout(c.ctx, patience)
	defer cancel()
	stream, err := c.ReceiveMessage(ctx, &v2.ReceiveMessageRequest{
		Group:              c.group,
		MessageQueue:       &v2.MessageQueue{Topic: c.topic, Id: -1, Broker: &v2.Broker{Name: "broker-a"}},
		FilterExpression:   allTags,
		BatchSize:          32,
		InvisibleDuration:  durationpb.New(time.Hour),
		LongPollingTimeout: durationpb.New(wait),
		AttemptId:          &attemptID,
	})

	for err == nil {
		var resp *v2.ReceiveMessageResponse
		resp, err = stream.Recv()
		if m := resp.GetMessage(); m != nil {
			messages = append(messages, m)
		} else if status := resp.GetStatus(); status != nil && status.Code != v2.Code_MESSAGE_NOT_FOUND {
			err = errorOf(resp, nil)
		}
	}
	if !errors.Is(err, io.EOF) {
		return nil, err
	}
	return messages, nil
}

func (c *loadClient) ack(m *v2.Message) error {
	entry := &v2.AckMessageEntry{MessageId: m.SystemProperties.MessageId, ReceiptHandle: m.SystemProperties.GetReceiptHandle()}
	return errorOf(c.AckMessage(c.ctx, &v2.AckMessageRequest{Group: c.group, Topic: c.topic, Entries: []*v2.AckMessageEntry{entry}}))
}
