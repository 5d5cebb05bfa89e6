package kafka

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

// ProduceAll produces records and returns the error of each. Unlike kgo.Client.ProduceSync it ends with ctx, even if
// records were already sent. Those may be stored nevertheless.
func ProduceAll(ctx context.Context, client *kgo.Client, records ...*kgo.Record) []error {
	answers := make([]chan error, len(records))
	for i, record := range records {
		answers[i] = make(chan error, 1)
		client.Produce(ctx, record, func(_ *kgo.Record, err error) { answers[i] <- err })
	}
	flushErr := client.Flush(ctx)

	failures := make([]error, len(records))
	for i, answer := range answers {
		if flushErr == nil || len(answer) > 0 {
			failures[i] = <-answer
		} else {
			failures[i] = flushErr
		}
	}
	return failures
}

// WriteTransaction acquires a transactional id, and writes either all records or none. Their keys choose their partitions.
// It returns when readers of committed records can see them.
func (c *Clients) WriteTransaction(ctx context.Context, transactionalID string, records []*kgo.Record) error {
	opts := []kgo.Opt{kgo.WithContext(ctx), kgo.TransactionalID(transactionalID), c.InternalTransactionTimeout()}
	client, err := c.Internal("write-"+transactionalID, opts...)
	if err != nil {
		return err
	}
	defer client.Close()

	if err := client.BeginTransaction(); err != nil {
		return fmt.Errorf("taking the transactional id %s: %w", transactionalID, ExplainTransactionalID(err))
	}
	for _, err := range ProduceAll(ctx, client, records...) {
		if err != nil {
			_ = client.EndTransaction(ctx, kgo.TryAbort) // otherwise the next holder of the id aborts it
			return err
		}
	}
	if err := CommitTransaction(ctx, client, TopicsOf(records)...); err != nil {
		return err
	}

	// Kafka answers a commit before it is complete, but gives the id to the next holder only afterwards.
	next, err := c.Internal("write-"+transactionalID, opts...)
	if err != nil {
		return err
	}
	defer next.Close()
	_, _, err = next.ProducerID(ctx)
	return err
}

// TopicsOf returns the topics of records, each of them once.
func TopicsOf(records []*kgo.Record) []string {
	var topics []string
	for _, record := range records {
		if !slices.Contains(topics, record.Topic) {
			topics = append(topics, record.Topic)
		}
	}
	return topics
}
