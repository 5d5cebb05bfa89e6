// Command classic sends each kind of message to the topic payments with RocketMQ's classic client for Go, and prints
// what its consumer receives. Its argument is the name server. ACCESS_KEY and SECRET in the environment are optional.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
	"github.com/apache/rocketmq-client-go/v2/rlog"
)

const topic = "payments"

var credentials = primitive.Credentials{AccessKey: os.Getenv("ACCESS_KEY"), SecretKey: os.Getenv("SECRET")}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: classic HOST:PORT")
	}
	rlog.SetLogLevel("error")
	ctx, cancel := context.WithTimeout(context.Background(), 90*time.Second)
	defer cancel()

	nameServer := primitive.NamesrvAddr{os.Args[1]}
	received, err := consume(nameServer)
	if err == nil {
		err = errors.Join(send(ctx, nameServer), sendInTransaction(ctx, nameServer))
	}
	if err != nil {
		log.Print(err)
		return
	}

	const expected = 9
	bodies := map[string]bool{}
	for len(bodies) < expected && ctx.Err() == nil {
		select {
		case body := <-received:
			bodies[body] = true
		case <-ctx.Done():
		}
	}
	fmt.Println("received", strings.Join(slices.Sorted(maps.Keys(bodies)), " "))
}

// consume starts a consumer of the messages with the tag paid. It fails once on the message "retried".
func consume(nameServer primitive.NamesrvAddr) (<-chan string, error) {
	c, err := rocketmq.NewPushConsumer(
		consumer.WithNameServer(nameServer),
		consumer.WithCredentials(credentials),
		consumer.WithGroupName("go-billing"),
		consumer.WithInstance("consumer"),
		consumer.WithConsumeFromWhere(consumer.ConsumeFromFirstOffset))
	if err != nil {
		return nil, err
	}

	received := make(chan string, 100)
	work := func(ctx context.Context, messages ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
		body := strings.TrimSpace(string(messages[0].Body))
		if body == "retried" && messages[0].ReconsumeTimes == 0 {
			if concurrently, ok := primitive.GetConcurrentlyCtx(ctx); ok {
				concurrently.DelayLevelWhenNextConsume = 1
			}
			return consumer.ConsumeRetryLater, nil
		}
		received <- body
		return consumer.ConsumeSuccess, nil
	}
	if err := c.Subscribe(topic, consumer.MessageSelector{Type: consumer.TAG, Expression: "paid"}, work); err != nil {
		return nil, err
	}
	return received, c.Start()
}

func paid(body string) *primitive.Message {
	return primitive.NewMessage(topic, []byte(body)).WithTag("paid")
}

func options(nameServer primitive.NamesrvAddr, group string) []producer.Option {
	return []producer.Option{
		producer.WithNameServer(nameServer),
		producer.WithCredentials(credentials),
		producer.WithGroupName(group),
		producer.WithInstanceName(group),
		producer.WithSendMsgTimeout(20 * time.Second),
	}
}

func send(ctx context.Context, nameServer primitive.NamesrvAddr) error {
	p, err := rocketmq.NewProducer(options(nameServer, "go-shop")...)
	if err != nil {
		return err
	}
	if err := p.Start(); err != nil {
		return err
	}

	for _, request := range [][]*primitive.Message{
		{paid("filtered").WithTag("open")},
		{paid("sync")},
		{paid("retried")},
		{paid("batch1"), paid("batch2")},
		{paid("compressed" + strings.Repeat(" ", 10_000))},
		{paid("delayed").WithDelayTimeLevel(1)},
	} {
		if _, err := p.SendSync(ctx, request...); err != nil {
			return err
		}
	}

	logFailure := func(_ context.Context, _ *primitive.SendResult, err error) {
		if err != nil {
			log.Print(err)
		}
	}
	return errors.Join(p.SendAsync(ctx, logFailure, paid("async")), p.SendOneWay(ctx, paid("oneway")))
}

// lateDecision commits a transaction only when the broker asks for its outcome.
type lateDecision struct{}

func (lateDecision) ExecuteLocalTransaction(*primitive.Message) primitive.LocalTransactionState {
	return primitive.UnknowState
}

func (lateDecision) CheckLocalTransaction(*primitive.MessageExt) primitive.LocalTransactionState {
	return primitive.CommitMessageState
}

func sendInTransaction(ctx context.Context, nameServer primitive.NamesrvAddr) error {
	p, err := rocketmq.NewTransactionProducer(lateDecision{}, options(nameServer, "go-transactions")...)
	if err != nil {
		return err
	}
	if err := p.Start(); err != nil {
		return err
	}
	_, err = p.SendMessageInTransaction(ctx, paid("checked"))
	return err
}
