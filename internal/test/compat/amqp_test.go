package compat

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

func TestAMQPQueuesAndRequestsContinue(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()

	store := func(t *testing.T, w workspace) {
		s, c := startAMQPServer(t, w)
		c.storeQueues(t)
		s.storeRequest(t)
		check(t, s.Stop())
	}

	forEachArchive(t, "amqp", store, func(t *testing.T, w workspace, r release) {
		s, c := startAMQPServer(t, w)
		current := facts{}
		c.continueQueues(t, current)
		s.continueRequest(t, current)
		r.expectSame(t, "amqp.txt", current)
	})
}

type amqpClient struct{ *amqp.Channel }

func startAMQPServer(t *testing.T, w workspace) (*securedServer, amqpClient) {
	address := fmt.Sprint("127.0.0.1:", testenv.FreePort())
	s := startSecuredServer(t, w, "broker.amqp.listen="+address)

	conn, err := amqp.Dial("amqp://admin:" + password + "@" + address)
	check(t, err)
	t.Cleanup(func() { conn.Close() })
	channel, err := conn.Channel()
	check(t, err)
	check(t, channel.Confirm(false))
	return s, amqpClient{channel}
}

func (c amqpClient) publish(t *testing.T, body string) {
	message := amqp.Publishing{Body: []byte(body), CorrelationId: "of " + body, Headers: amqp.Table{"size": int32(len(body))}}
	confirmation, err := c.PublishWithDeferredConfirm("shop", "order."+body, false, false, message)
	if check(t, err); !confirmation.Wait() {
		t.Fatalf("the message %s was refused", body)
	}
}

func (c amqpClient) take(t *testing.T, queue string) (d amqp.Delivery) {
	testenv.Eventually(t, patience, queue+" has a message", func() (isThere bool) {
		var err error
		d, isThere, err = c.Get(queue, false)
		check(t, err)
		return isThere
	})
	return d
}

// storeQueues leaves a bound queue with a waiting message, and its dead letter queue with another one.
func (c amqpClient) storeQueues(t *testing.T) {
	check(t, c.ExchangeDeclare("shop", "topic", true, false, false, false, nil))
	_, err := c.QueueDeclare("dead", true, false, false, false, nil)
	check(t, err)
	_, err = c.QueueDeclare("orders", true, false, false, false, amqp.Table{
		"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead",
	})
	check(t, err)
	check(t, c.QueueBind("orders", "order.*", "shop", false, nil))

	for _, body := range []string{"consumed", "rejected", "waiting"} {
		c.publish(t, body)
	}
	check(t, c.take(t, "orders").Ack(false))
	check(t, c.take(t, "orders").Reject(false))
	check(t, c.take(t, "dead").Reject(true))
	check(t, c.Close())
}

func (c amqpClient) continueQueues(t *testing.T, current facts) {
	observe := func(queue string) amqp.Delivery {
		d := c.take(t, queue)
		current[queue+" has "+string(d.Body)] = fmt.Sprintf("%s, %s, %#v, %v",
			d.RoutingKey, d.CorrelationId, d.Headers["size"], d.Headers["x-first-death-reason"])
		return d
	}

	c.publish(t, "upgraded")
	check(t, observe("orders").Reject(false))
	for _, queue := range []string{"orders", "dead", "dead"} {
		check(t, observe(queue).Ack(false))
	}
}

func (s *securedServer) storeRequest(t *testing.T) {
	_, err := s.rest().CreateUser(t.Context(), api.NewUser{Name: "ann", Password: password})
	check(t, err)

	asked := api.NewRequest{Kind: api.RequestTopic, Topic: "sale", Partitions: 3, Reason: "the summer sale"}
	_, err = (&api.Client{Base: s.url("ann")}).SubmitRequest(t.Context(), asked)
	check(t, err)
}

// continueRequest approves the stored request. A request expires after a week, so the test first writes the release's
// record again, with nothing changed but its id and its times.
func (s *securedServer) continueRequest(t *testing.T, current facts) {
	const topic, id = "connect-access-requests", "renewed"
	ends, err := s.admin.ListEndOffsets(t.Context(), topic)
	check(t, err)
	client := s.kafka(t, "admin")
	stored := readToEnd(t, client, ends)[0]

	soon := time.Now().Add(time.Hour).Format(time.RFC3339)
	value := regexp.MustCompile(`"(created|expires)":"[^"]*"`).ReplaceAllString(string(stored.Value), `"$1":"`+soon+`"`)
	value = strings.Replace(value, string(stored.Key), id, 1)
	check(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Key: []byte(id), Value: []byte(value)}).FirstErr())

	decided, err := s.rest().DecideRequest(t.Context(), id, "approve", "")
	check(t, err)
	current["request of "+decided.User] = fmt.Sprintf("%s with %d partitions for %s is %s",
		decided.Topic, decided.Partitions, decided.Reason, decided.State)
}
