package eventbus

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/access"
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
	b, record, err := s.findQuickly(ctx, name)
	if err != nil {
		return err
	}
	if err := s.checkTypes(ctx, b, record.Bus.Schemas, events); err != nil {
		return err
	}

	topic := topicOf(name)
	records := make([]*kgo.Record, 0, len(events))
	for _, e := range events {
		if e.Err == nil {
			records = append(records, e.Record(topic))
		}
	}
	if len(records) == 0 {
		return nil
	}

	failures, err := b.publisher.write(func() (producer, error) { return s.newProducer(topic) }, records)
	if err != nil {
		return err
	}

	accepted := 0
	for i := range events {
		if events[i].Err != nil {
			continue
		}
		if events[i].Err = b.refusalFor(failures[records[0]]); events[i].Err == nil {
			accepted++
		}
		records = records[1:]
	}
	s.steps.WithLabelValues(name, stepAccepted).Add(float64(accepted))
	return nil
}

// newProducer returns the client of a publisher. It lingers so that a group becomes one batch, and never blocks.
func (s *Service) newProducer(topic string) (producer, error) {
	return s.cfg.Clients.Internal(topic+"-publisher",
		kgo.ProducerLinger(maxGatherTime),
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
	if record == nil || record.secrets[name] == nil || !s.ownerMayPublish(record) {
		return webhook.ErrUnverified
	}

	w, err := record.secrets[name].get(s, record.holder(name))
	if err != nil {
		return fmt.Errorf("%w: the secrets of the webhook can't be read", ErrUnavailable) // the status of the bus says why
	}
	return request.Verify(record.Bus.Webhooks[name].Scheme, w.Secrets, time.Now())
}

// ownerMayPublish reports whether the owner of a bus still has the right that the secrets of its webhooks pass on (I6).
func (s *Service) ownerMayPublish(record *busRecord) bool {
	return record.Owner == "" || s.sessionOf(record.Bus.Name, record.Owner).IsAllowed(access.Write, access.Bus, record.Bus.Name)
}
