// Command go uses each kind of message and of consumer with RocketMQ's client for Go. ../../README.md says how it is run.
package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"strings"
	"time"

	rmq "github.com/apache/rocketmq-clients/golang/v5"
	"github.com/apache/rocketmq-clients/golang/v5/credentials"
)

const language = "go"

func main() {
	if os.Getenv("OTHER_TRANSPORT") != "" {
		rmq.EnableSsl = false
	}

	simple := must(rmq.NewSimpleConsumer(config("simple"), rmq.WithSimpleAwaitDuration(5*time.Second),
		rmq.WithSimpleSubscriptionExpressions(map[string]*rmq.FilterExpression{"orders": rmq.NewFilterExpression("paid || sent")})))
	check(simple.Start())
	go receive(simple)
	push := startPushConsumer("push", "orders", rmq.NewFilterExpressionWithType("amount > 10", rmq.SQL92))
	fifo := startPushConsumer("fifo", "steps", rmq.SUB_ALL)

	checker := &rmq.TransactionChecker{Check: func(*rmq.MessageView) rmq.TransactionResolution { return rmq.UNKNOWN }}
	producer := must(rmq.NewProducer(config("producer"), rmq.WithTopics("orders", "steps"), rmq.WithTransactionChecker(checker)))
	check(producer.Start())

	fmt.Println("ready")
	stdin := bufio.NewReader(os.Stdin)
	must(stdin.ReadString('\n'))
	sendAll(producer)

	must(io.Copy(io.Discard, stdin))
	for _, client := range []interface{ GracefulStop() error }{producer, push, fifo, simple} {
		check(client.GracefulStop())
	}
}

func config(role string) *rmq.Config {
	return &rmq.Config{
		Endpoint:      os.Args[1],
		ConsumerGroup: language + "-" + role,
		Credentials:   &credentials.SessionCredentials{AccessKey: os.Getenv("ACCESS_KEY"), AccessSecret: os.Getenv("SECRET")},
	}
}

func receive(consumer rmq.SimpleConsumer) {
	for {
		messages, err := consumer.Receive(context.Background(), 16, time.Minute)
		if err != nil { // also if there is no message
			time.Sleep(100 * time.Millisecond)
		}
		for _, m := range messages {
			check(consumer.Ack(context.Background(), m))
			show("simple", m)
		}
	}
}

func startPushConsumer(role, topic string, filter *rmq.FilterExpression) rmq.PushConsumer {
	consumer := must(rmq.NewPushConsumer(config(role),
		rmq.WithPushSubscriptionExpressions(map[string]*rmq.FilterExpression{topic: filter}),
		rmq.WithPushMessageListener(&rmq.FuncMessageListener{Consume: func(m *rmq.MessageView) rmq.ConsumerResult {
			if strings.HasSuffix(string(m.GetBody()), "-retried") && m.GetDeliveryAttempt() == 1 {
				return rmq.FAILURE
			}
			show(role, m)
			return rmq.SUCCESS
		}})))
	check(consumer.Start())
	return consumer
}

func show(role string, m *rmq.MessageView) {
	keys := strings.Join(m.GetKeys(), ",")
	fmt.Println(role, m.GetMessageId(), string(m.GetBody()), *m.GetTag(), keys, m.GetProperties()["amount"])
}

func sendAll(producer rmq.Producer) {
	ctx := context.Background()
	sent := func(m *rmq.Message, receipts []*rmq.SendReceipt) {
		fmt.Println("sent", receipts[0].MessageID, string(m.Body), *m.GetTag(), m.GetKeys()[0], m.GetProperties()["amount"])
	}
	send := func(m *rmq.Message) { sent(m, must(producer.Send(ctx, m))) }

	send(newMessage("orders", "other-tag", "open", "20"))
	send(newMessage("orders", "small", "sent", "5"))
	send(newMessage("orders", "retried", "paid", "20"))

	delayed := newMessage("orders", "delayed", "paid", "20")
	delayed.SetDelayTimestamp(time.Now().Add(2 * time.Second))
	send(delayed)

	for _, name := range []string{"step1", "step2-retried", "step3"} {
		step := newMessage("steps", name, "paid", "20")
		step.SetMessageGroup(language)
		send(step)
	}

	transaction := producer.BeginTransaction()
	must(producer.SendWithTransaction(ctx, newMessage("orders", "rolled-back", "paid", "20"), transaction))
	check(transaction.RollBack())

	transaction, committed := producer.BeginTransaction(), newMessage("orders", "committed", "paid", "20")
	sent(committed, must(producer.SendWithTransaction(ctx, committed, transaction)))
	check(transaction.Commit())
}

func newMessage(topic, name, tag, amount string) *rmq.Message {
	m := &rmq.Message{Topic: topic, Body: []byte(language + "-" + name)}
	m.SetTag(tag)
	m.SetKeys("key-" + name)
	m.AddProperty("amount", amount)
	return m
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
