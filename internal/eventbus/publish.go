package eventbus

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/eventbus/cloudevent"
	"github.com/penstockio/penstock/internal/eventbus/webhook"
)

// Kinds of errors for which an event is refused, besides those of package cloudevent.
var (
	ErrSchema      = errors.New("the event does not fit its type")
	ErrUnavailable = errors.New("the event may not be stored; send it again")
)

// findQuickly is like find, but asks the broker only about a bus that this worker does not know.
func (s *Service) findQuickly(ctx context.Context, name string) (*bus, *busRecord, error) {
	if b, record := s.lookUp(name); record != nil {
		return b, record, nil
	}
	return s.find(ctx, name)
}

// Publish stores those of the events that have no error yet, and sets the error of each that it has not made durable.
func (s *Service) Publish(ctx context.Context, name string, events []cloudevent.Parsed) error {
	const uploadPatience = 30 * time.Second

	if err := s.publish(ctx, name, events); err != nil || s.cfg.AwaitUpload == nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, uploadPatience)
	defer cancel()
	if err := s.cfg.AwaitUpload(ctx); err != nil {
		return fmt.Errorf("%w: the object store does not have the events yet: %w", ErrUnavailable, err)
	}
	return nil
}

func (s *Service) publish(ctx context.Context, name string, events []cloudevent.Parsed) error {
	b, record, err := s.findQuickly(ctx, name)
	if err != nil {
		return err
	}
	if err := s.checkTypes(ctx, b, record.Bus.Schemas, events); err != nil {
		return err
	}

	valid := make([]*cloudevent.Parsed, 0, len(events))
	for i := range events {
		if events[i].Err == nil {
			valid = append(valid, &events[i])
		}
	}
	if err := s.store(b, valid); err != nil {
		return err
	}

	// A broker refuses a batch as a whole. Once the client knows the topic's limit, it refuses only what exceeds that.
	refused := slices.DeleteFunc(valid, func(e *cloudevent.Parsed) bool { return !errors.Is(e.Err, cloudevent.ErrTooLarge) })
	if len(refused) == 0 {
		return nil
	}
	limit, err := s.batchLimitOf(ctx, topicOf(name))
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	b.publisher.setBatchLimit(limit)
	return s.store(b, refused)
}

// store writes events to the topic of a bus, and sets the error of each.
func (s *Service) store(b *bus, events []*cloudevent.Parsed) error {
	if len(events) == 0 {
		return nil
	}
	topic, records := topicOf(b.name), make([]*kgo.Record, len(events))
	for i, e := range events {
		records[i] = e.Record(topic)
	}

	failures, err := b.publisher.write(func(limit int32) (producer, error) { return s.newProducer(topic, limit) }, records)
	if err != nil {
		return err
	}

	accepted := 0
	for i, e := range events {
		if e.Err = b.refusalFor(failures[records[i]]); e.Err == nil {
			accepted++
		}
	}
	s.steps.WithLabelValues(b.name, stepAccepted).Add(float64(accepted))
	return nil
}

// newProducer returns the client of a publisher. It lingers so that a group becomes one batch, and never blocks.
func (s *Service) newProducer(topic string, batchLimit int32) (producer, error) {
	return s.cfg.Clients.Internal(topic+"-publisher",
		kgo.ProducerLinger(maxGatherTime),
		kgo.ProducerBatchMaxBytes(batchLimit),
		kgo.MaxBufferedRecords(maxPendingRecords),
		kgo.RecordDeliveryTimeout(publishTimeout))
}

// refusalFor returns the error of an event whose record was written with some outcome.
func (b *bus) refusalFor(outcome error) error {
	switch {
	case outcome == nil:
		return nil
	case errors.Is(outcome, kerr.MessageTooLarge):
		return fmt.Errorf("%w for the max.message.bytes of topic %s", cloudevent.ErrTooLarge, topicOf(b.name))
	case errors.Is(outcome, kerr.UnknownTopicID): // the topic was replaced, and only a new client accepts that
		b.publisher.close()
	}
	return fmt.Errorf("%w: writing to topic %s: %w", ErrUnavailable, topicOf(b.name), outcome)
}

// ParseWebhook verifies a request to an inbound webhook, and returns its events. For a bus or a webhook that does not
// exist it returns [webhook.ErrUnverified] too, since the caller is unknown.
func (s *Service) ParseWebhook(ctx context.Context, bus, name string, header http.Header, body []byte) ([]cloudevent.Parsed, error) {
	request := webhook.Request{Header: header, Body: body}
	_, record := s.lookUp(bus)
	err := s.verify(record, name, request)
	if errors.Is(err, webhook.ErrUnverified) && s.host.CatchUp(ctx) == nil { // another worker may just have stored it
		_, record = s.lookUp(bus)
		err = s.verify(record, name, request)
	}
	if err != nil {
		return nil, err
	}

	events, err := request.Events(record.Bus.Webhooks[name].Scheme, "/webhooks/"+name, time.Now())
	for i := range events {
		if e := &events[i]; e.Err == nil {
			e.Event = e.With(webhookAttribute, name)
			e.Err = e.Check() // it may have too many attributes now
		}
	}
	return events, err
}

func (s *Service) verify(record *busRecord, name string, request webhook.Request) error {
	if record == nil || record.secrets[name] == nil || s.checkWebhookOwner(record.Bus.Name, record.Owner, access.Write) != nil {
		return webhook.ErrUnverified
	}

	w, err := record.secrets[name].get(s, record.holder(name))
	if err != nil {
		return fmt.Errorf("%w: the secrets of the webhook can't be read", ErrUnavailable) // the status of the bus says why
	}
	return request.Verify(record.Bus.Webhooks[name].Scheme, w.Secrets, time.Now())
}
