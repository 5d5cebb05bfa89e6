package main

import (
	"errors"
	"fmt"
	"os"
	"time"

	rmq "github.com/apache/rocketmq-clients/golang/v5"
	"github.com/apache/rocketmq-clients/golang/v5/credentials"
	"golang.org/x/sync/errgroup"
)

// clients have their default settings, so they use TLS. They end with the program.
type clients struct {
	producer rmq.Producer
	billing  rmq.SimpleConsumer    // of the topic payments
	received chan *rmq.MessageView // by the push consumers
}

func (d *demo) config(group string) *rmq.Config {
	return &rmq.Config{Endpoint: d.rocketMQ, ConsumerGroup: group, Credentials: &credentials.SessionCredentials{}}
}

func (d *demo) connect() error {
	if err := errors.Join(
		d.penstock("topic create orders payments DLQ.billing"),
		d.penstock("topic create steps --partitions 4 --config rocketmq.message.type=FIFO"),
		os.Setenv(rmq.CLIENT_LOG_ROOT, d.dir),
	); err != nil {
		return err
	}
	rmq.ResetLogger()

	d.received = make(chan *rmq.MessageView, 100)
	var starts errgroup.Group
	starts.Go(d.startProducer)
	starts.Go(d.startSimpleConsumer)
	starts.Go(func() error { return d.startPushConsumer("shipping", "orders", "paid") })
	starts.Go(func() error { return d.startPushConsumer("tracking", "steps", "*") })
	starts.Go(func() error { return d.startPushConsumer("support", "%DLQ%billing", "*") })
	return starts.Wait()
}

func (d *demo) startProducer() (err error) {
	// The broker asks the checker about a transaction that its producer has left open.
	checker := &rmq.TransactionChecker{Check: func(*rmq.MessageView) rmq.TransactionResolution { return rmq.ROLLBACK }}
	d.producer, err = rmq.NewProducer(d.config(""), rmq.WithTopics("orders"), rmq.WithTransactionChecker(checker))
	if err != nil {
		return err
	}
	return d.producer.Start()
}

func (d *demo) startSimpleConsumer() (err error) {
	d.billing, err = rmq.NewSimpleConsumer(d.config("billing"), rmq.WithSimpleAwaitDuration(time.Second),
		rmq.WithSimpleSubscriptionExpressions(map[string]*rmq.FilterExpression{"payments": rmq.SUB_ALL}))
	if err != nil {
		return err
	}
	return d.billing.Start()
}

func (d *demo) startPushConsumer(group, topic, tags string) error {
	consumer, err := rmq.NewPushConsumer(d.config(group),
		rmq.WithPushSubscriptionExpressions(map[string]*rmq.FilterExpression{topic: rmq.NewFilterExpression(tags)}),
		rmq.WithPushMessageListener(&rmq.FuncMessageListener{Consume: func(m *rmq.MessageView) rmq.ConsumerResult {
			d.received <- m
			return rmq.SUCCESS
		}}))
	if err != nil {
		return err
	}
	return consumer.Start()
}

func newMessage(topic, tag, body string) *rmq.Message {
	m := &rmq.Message{Topic: topic, Body: []byte(body)}
	m.SetTag(tag)
	return m
}

func (d *demo) send(messages ...*rmq.Message) error {
	for _, m := range messages {
		if _, err := d.producer.Send(d.ctx, m); err != nil {
			return err
		}
		fmt.Printf("sent      %q to %s\n", m.Body, m.Topic)
	}
	return nil
}

// expect returns an error unless the push consumers get messages with these bodies next.
func (d *demo) expect(bodies ...string) error {
	for _, want := range bodies {
		select {
		case m := <-d.received:
			fmt.Printf("received  %q from %s\n", m.GetBody(), m.GetTopic())
			if string(m.GetBody()) != want {
				return fmt.Errorf("the message should have been %q", want)
			}
		case <-d.ctx.Done():
			return fmt.Errorf("waiting for %q: %w", want, d.ctx.Err())
		}
	}
	return nil
}

func (d *demo) showNormal() error {
	if err := d.send(newMessage("orders", "open", "order 1 is open"), newMessage("orders", "paid", "order 2 is paid")); err != nil {
		return err
	}
	return d.expect("order 2 is paid")
}

func (d *demo) showFIFO() error {
	steps := []string{"order 2 is packed", "order 2 is shipped", "order 2 is delivered"}
	for _, step := range steps {
		m := newMessage("steps", "step", step)
		m.SetMessageGroup("order-2")
		if err := d.send(m); err != nil {
			return err
		}
	}
	return d.expect(steps...)
}

func (d *demo) showDelay() error {
	const body = "order 3, in two seconds"
	m, began := newMessage("orders", "paid", body), time.Now()
	m.SetDelayTimestamp(began.Add(2 * time.Second))
	if err := d.send(m); err != nil {
		return err
	}

	err := d.expect(body)
	fmt.Println("after    ", time.Since(began).Round(time.Millisecond))
	return err
}

func (d *demo) showTransactions() error {
	failed, succeeded := d.producer.BeginTransaction(), d.producer.BeginTransaction()
	if _, err := d.producer.SendWithTransaction(d.ctx, newMessage("orders", "paid", "order 4"), failed); err != nil {
		return err
	}
	if _, err := d.producer.SendWithTransaction(d.ctx, newMessage("orders", "paid", "order 5"), succeeded); err != nil {
		return err
	}
	if err := errors.Join(failed.RollBack(), succeeded.Commit()); err != nil {
		return err
	}

	fmt.Println(`sent      "order 4" and rolled it back, "order 5" and committed it`)
	return d.expect("order 5")
}

func (d *demo) showDeadLetter() error {
	const body = "a payment that can't be booked"
	if err := d.send(newMessage("payments", "card", body)); err != nil {
		return err
	}

	var attempts int32
	for len(d.received) == 0 && d.ctx.Err() == nil {
		messages, _ := d.billing.Receive(d.ctx, 1, time.Minute) // it is an error if there is no message
		for _, m := range messages {
			attempts = m.GetDeliveryAttempt()
			if err := d.billing.ChangeInvisibleDuration(m, 0); err != nil { // gives it back at once
				return err
			}
		}
	}

	fmt.Printf("failed    %d times in the group billing\n", attempts)
	return d.expect(body)
}

func (d *demo) showKafka() error { return d.penstock("topic consume orders --last 1 --headers") }
