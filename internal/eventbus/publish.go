package eventbus

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/access"
	"github.com/penstockio/penstock/internal/eventbus/cloudevent"
	"github.com/penstockio/penstock/internal/eventbus/webhook"
	"github.com/penstockio/penstock/runtime/kafka"
)

// publishTimeout is how long a request waits for the broker.
const publishTimeout = 20 * time.Second

// Kinds of errors for which an event is refused, besides those of package cloudevent.
var (
	ErrSchema      = errors.New("the event does not fit its type")
	ErrUnavailable = errors.New("the event may not be stored; send it again")
)

// publisher has the producer with which this worker writes to the topic of a bus. The first event opens it.
type publisher struct {
	mu     sync.Mutex
	client *kgo.Client
}

func (p *publisher) open(clients *kafka.Clients, bus string) (_ *kgo.Client, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.client == nil {
		p.client, err = clients.Internal(topicOf(bus)+"-publisher",
			kgo.MaxBufferedBytes(64<<20),
			kgo.MaxBufferedRecords(100_000),
			kgo.RecordDeliveryTimeout(publishTimeout))
	}
	return p.client, err
}

func (p *publisher) close() {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.client != nil {
		go p.client.Close()
		p.client = nil
	}
}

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
	ctx, cancel := context.WithTimeout(ctx, publishTimeout)
	defer cancel()
	if err := s.checkTypes(ctx, b, record.Bus.Schemas, events); err != nil {
		return err
	}
	client, err := b.publisher.open(s.cfg.Clients, name)
	if err != nil {
		return err
	}

	// The records do not end with ctx, since the client would then fail those of other requests too.
	var w writes
	topic, outcomes := topicOf(name), make([]error, len(events))
	for i, e := range events {
		if e.Err == nil {
			client.TryProduce(context.Background(), e.Record(topic), w.promise(&outcomes[i]))
		}
	}
	if w.await(ctx) != nil {
		return fmt.Errorf("%w: the broker has not responded within %v", ErrUnavailable, publishTimeout)
	}

	accepted := 0
	for i, err := range outcomes {
		switch {
		case errors.Is(err, kerr.MessageTooLarge):
			events[i].Err = fmt.Errorf("%w for the max.message.bytes of topic %s", cloudevent.ErrTooLarge, topic)
		case errors.Is(err, kerr.UnknownTopicID): // the topic was replaced, and only a new client accepts that
			b.publisher.close()
			fallthrough
		case err != nil:
			events[i].Err = fmt.Errorf("%w: writing to topic %s: %w", ErrUnavailable, topic, err)
		case events[i].Err == nil:
			accepted++
		}
	}
	s.steps.WithLabelValues(name, stepAccepted).Add(float64(accepted))
	return nil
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
