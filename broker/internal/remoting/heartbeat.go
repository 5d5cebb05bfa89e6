package remoting

import (
	"cmp"
	"encoding/json"
	"strings"
	"time"

	"github.com/penstockio/penstock/broker/internal/message"
	"github.com/penstockio/penstock/broker/internal/remoting/wire"
	"github.com/penstockio/penstock/broker/internal/selector"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
)

const (
	maxClientIDBytes  = 512
	maxGroupsOfClient = 1024 // each may need a new retry topic
)

// heartbeatBody lists the producers and consumers of a client.
type heartbeatBody struct {
	ClientID  string `json:"clientID"`
	Producers []struct {
		Group string `json:"groupName"`
	} `json:"producerDataSet"`
	Consumers []consumerData `json:"consumerDataSet"`
}

type consumerData struct {
	Group         string             `json:"groupName"`
	Type          enum               `json:"consumeType"`
	Model         enum               `json:"messageModel"`
	From          enum               `json:"consumeFromWhere"`
	Subscriptions []subscriptionData `json:"subscriptionDataSet"`
}

type subscriptionData struct {
	Topic      string      `json:"topic"`
	Expression string      `json:"subString"`
	Language   string      `json:"expressionType"`
	Version    json.Number `json:"subVersion"`
}

// enum is a value of one of Java's enums. Most clients send its name, and some its number.
type enum string

// UnmarshalJSON implements [json.Unmarshaler].
func (e *enum) UnmarshalJSON(data []byte) error {
	const maxBytes = 64
	*e = enum(strings.Trim(string(data[:min(len(data), maxBytes)]), `"`))
	return nil
}

func (d *consumerData) isPush() bool { return d.Type != "CONSUME_ACTIVELY" && d.Type != "0" }

func (d *consumerData) isBroadcasting() bool {
	return strings.EqualFold(string(d.Model), "BROADCASTING") || d.Model == "0"
}

func (d *consumerData) startsAtTime() bool {
	return d.From == "CONSUME_FROM_TIMESTAMP" || d.From == "5"
}

// The languages of filters. A subscription that names none has tags.
const (
	languageTags = "TAG"
	languageSQL  = "SQL92"
)

func compileFilter(language, expression string) (filter selector.Filter, err error) {
	switch cmp.Or(language, languageTags) {
	case languageTags:
		filter, err = selector.Tags(message.HeaderTag, expression)
	case languageSQL:
		filter, err = selector.SQL(expression)
	default:
		return nil, refuse(wire.SubscriptionIllegal, "a filter must be %s or %s, not %.30q",
			languageTags, languageSQL, language)
	}
	if err != nil {
		return nil, refuse(wire.SubscriptionIllegal, "the filter is not valid: %v", err)
	}
	return filter, nil
}

// filterCost returns about how many bytes a compiled filter takes at most, which is many times the size of its text.
func filterCost(language, expression string) int {
	const tagsFactor, sqlFactor = 16, 64

	if language == languageSQL {
		return sqlFactor * len(expression)
	}
	return tagsFactor * len(expression)
}

// checkSubscription responds with an error if a filter does not compile. Consumers send this request when they start.
func (s *Server) checkSubscription(r *request) error {
	var body struct {
		Subscription subscriptionData `json:"subscriptionData"`
	}
	if err := r.decodeBody(&body); err != nil {
		return err
	}
	if _, err := compileFilter(body.Subscription.Language, body.Subscription.Expression); err != nil {
		return err
	}
	return r.succeed(nil)
}

// heartbeat makes a client a member of its groups. If one of them is refused, the client still joins the others.
func (s *Server) heartbeat(r *request) error {
	var body heartbeatBody
	if err := r.decodeBody(&body); err != nil {
		return err
	}
	if err := checkClientID(body.ClientID); err != nil {
		return err
	}
	if len(body.Consumers) > maxGroupsOfClient {
		return refuse(wire.SystemError, "a client may have consumers of at most %d groups", maxGroupsOfClient)
	}
	r.conn.clientID = body.ClientID

	var refusal error
	for _, p := range body.Producers {
		refusal = cmp.Or(refusal, s.producers.add(r, p.Group))
	}
	for i := range body.Consumers {
		refusal = cmp.Or(refusal, s.consumerIsAlive(r, &body.Consumers[i]))
	}
	if refusal != nil {
		return refusal
	}
	return r.succeed(nil)
}

func checkClientID(id string) error {
	if id == "" || len(id) > maxClientIDBytes {
		return refuse(wire.SystemError, "the client needs an id of 1 to %d bytes", maxClientIDBytes)
	}
	return nil
}

// consumerIsAlive makes a consumer a member of its group, and creates the group's retry topic if the consumer reads it.
func (s *Server) consumerIsAlive(r *request, data *consumerData) error {
	const memberCost, subscriptionCost = 2048, 512

	group, err := r.group(data.Group, access.Read)
	if err != nil {
		return err
	}
	m := &member{
		conn:          r.conn,
		clientID:      r.conn.clientID,
		language:      r.Language,
		version:       r.Version,
		data:          *data,
		subscriptions: map[string]*subscription{},
		expiresAt:     time.Now().Add(clientTimeout),
		owner:         r.user.owner(),
		bytes:         memberCost,
	}
	m.data.Subscriptions = nil

	for _, given := range data.Subscriptions {
		if name, err := parseTopicName(given.Topic); err == nil { // otherwise its pulls get the error
			m.subscriptions[name.stored] = newSubscription(given)
			m.bytes += subscriptionCost + len(given.Language) + len(given.Version)
			m.bytes += filterCost(given.Language, given.Expression)
		}
	}
	if retry := retryTopicOf(group).stored; m.subscriptions[retry] != nil {
		_, err = r.ensureTopic(topic.Spec{Name: retry, Partitions: 1})
	}
	return cmp.Or(s.join(group, m), err) // it can consume without its retry topic
}

// unregister removes a producer or a consumer that shuts down.
func (s *Server) unregister(r *request) error {
	s.producers.remove(r.conn, r.Fields["producerGroup"])
	s.leave(withDots(r.Fields["consumerGroup"]), r.conn)
	return r.succeed(nil)
}

// getConsumerList returns the ids of a group's members, among which each of them divides the queues in the same way.
func (s *Server) getConsumerList(r *request) error {
	name, err := r.group(r.Fields["consumerGroup"], access.Describe)
	if err != nil {
		return err
	}

	ids := s.groups.get(name).clientIDs()
	if len(ids) == 0 { // after an empty list, a consumer would give up its queues
		return refuse(wire.SystemError, "no consumer for this group, %s", name)
	}
	return r.succeedWithJSON(object{"consumerIdList": ids})
}
