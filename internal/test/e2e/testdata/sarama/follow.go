package main

import (
	"context"
	"fmt"
	"time"

	"github.com/IBM/sarama"
)

// follow consumes a topic in a group until it is killed, and prints partition, offset and value of each record. start is
// earliest or latest.
func follow(server, topic, group, start string) error {
	c := config()
	c.Metadata.RefreshFrequency = 2 * time.Second
	if start == "latest" {
		c.Consumer.Offsets.Initial = sarama.OffsetNewest
	}

	g, err := sarama.NewConsumerGroup([]string{server}, group, c)
	for err == nil {
		err = g.Consume(context.Background(), []string{topic}, printer{})
	}
	return err
}

type printer struct{}

func (printer) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (printer) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (printer) ConsumeClaim(s sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		fmt.Printf("%d %d %s\n", m.Partition, m.Offset, m.Value)
		s.MarkMessage(m, "")
	}
	return nil
}
