package api

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// Bus has the settings of an event bus.
type Bus struct {
	Name       string                    `json:"name,omitempty"`
	Partitions int32                     `json:"partitions,omitempty"` // of its topic; they are set when it is created
	Sources    []string                  `json:"sources,omitempty"`    // further topics that feed it
	Webhooks   map[string]InboundWebhook `json:"webhooks,omitempty"`
	Schemas    string                    `json:"schemas,omitempty"` // off, check or require
	Trace      string                    `json:"trace,omitempty"`   // all, failed or off
}

// InboundWebhook lets another service publish to a bus with a secret instead of a login.
type InboundWebhook struct {
	Scheme  string   `json:"scheme"`
	Secrets []string `json:"secrets"`
}

// BusStatus is a bus with its state.
type BusStatus struct {
	Bus
	Rules       int    `json:"rules"`
	Lag         int64  `json:"lag"` // events that are not routed yet
	DeadLetters int64  `json:"dead_letters"`
	Problem     string `json:"problem,omitempty"`
}

// BusRule sends the events that match a pattern to targets.
type BusRule struct {
	Name       string               `json:"name,omitempty"`
	Pattern    json.RawMessage      `json:"pattern"`
	Targets    map[string]BusTarget `json:"targets"`
	IsDisabled bool                 `json:"disabled,omitempty"`
}

// BusTarget is where a rule sends events. It has one of Webhook, Topic, Bus and Sink.
type BusTarget struct {
	Webhook   *WebhookTarget `json:"webhook,omitempty"`
	Topic     string         `json:"topic,omitempty"`
	Bus       string         `json:"bus,omitempty"`
	Sink      Config         `json:"sink,omitempty"`
	Transform *BusTransform  `json:"transform,omitempty"` // nil: the original event
}

// BusTransform makes the data that a target gets. It has one of Path, Constant and Template.
type BusTransform struct {
	Path      string            `json:"path,omitempty"`
	Constant  json.RawMessage   `json:"constant,omitempty"`
	Template  string            `json:"template,omitempty"`
	Variables map[string]string `json:"variables,omitempty"`
}

// WebhookTarget is an HTTP endpoint. A zero value stands for the default.
type WebhookTarget struct {
	URL         string            `json:"url"`
	Method      string            `json:"method,omitempty"`
	Mode        string            `json:"mode,omitempty"` // binary or structured
	Headers     map[string]string `json:"headers,omitempty"`
	Secrets     []string          `json:"secrets,omitempty"` // each gives a signature
	TimeoutMs   int64             `json:"timeout_ms,omitempty"`
	Concurrency int64             `json:"concurrency,omitempty"`
	Attempts    int64             `json:"attempts,omitempty"`
	DelayMs     int64             `json:"delay_ms,omitempty"`
	MaxDelayMs  int64             `json:"max_delay_ms,omitempty"`
	MaxAgeMs    int64             `json:"max_age_ms,omitempty"`
}

// BusRules is a page of rules, or the rules that one request stores.
type BusRules struct {
	Rules []BusRule `json:"rules"`
	Next  string    `json:"next,omitempty"` // the name after which the next page begins
}

// BusRuleStatus is a rule with the state of its webhooks and sinks.
type BusRuleStatus struct {
	BusRule
	States map[string]BusTargetState `json:"states"`
}

// BusTargetState is how far a webhook or a sink has got.
type BusTargetState struct {
	Queue     string `json:"queue"`
	Backlog   int64  `json:"backlog"`
	Retrying  int    `json:"retrying"`
	Connector string `json:"connector,omitempty"`
	Problem   string `json:"problem,omitempty"`
}

// BusTest asks which rules a sample event matches. Nothing is sent.
type BusTest struct {
	Event json.RawMessage `json:"event"`
	Rule  *BusRule        `json:"rule,omitempty"` // nil: the stored rules
}

// BusTestResult has the rules that a sample event matches.
type BusTestResult struct {
	Matches      []BusMatch `json:"matches"`
	FailedFields []string   `json:"failed_fields,omitempty"` // of a given rule that does not match
}

// BusMatch is a rule, and what each of its targets would get.
type BusMatch struct {
	Rule   string                     `json:"rule"`
	Events map[string]json.RawMessage `json:"events"`
}

// BusStep is a step in the trace of an event.
type BusStep struct {
	Time    time.Time `json:"time"`
	Step    string    `json:"step"` // matched, unmatched, queued, delivered, failed or dead
	Source  string    `json:"source,omitempty"`
	Replay  string    `json:"replay,omitempty"`
	Rule    string    `json:"rule,omitempty"`
	Target  string    `json:"target,omitempty"`
	Attempt int64     `json:"attempt,omitempty"`
	Message string    `json:"message,omitempty"`
}

// BusDeadLetter is an event that a bus has given up on.
type BusDeadLetter struct {
	Offset  int64           `json:"offset"`
	Time    time.Time       `json:"time"`
	Rule    string          `json:"rule,omitempty"`
	Target  string          `json:"target,omitempty"`
	Message string          `json:"message"`
	Event   json.RawMessage `json:"event,omitempty"` // left out if it is malformed, and without its data if that is long
}

// BusReplay sends the events of a time range through some rules again.
type BusReplay struct {
	Name          string    `json:"name,omitempty"`
	From          time.Time `json:"from"`
	To            time.Time `json:"to,omitzero"` // zero: now
	Rules         []string  `json:"rules"`
	OfDeadLetters bool      `json:"dead_letters,omitempty"` // each goes only to the target at which it failed
	Rate          int       `json:"rate,omitempty"`         // events a second; 0: no limit
}

// BusReplayStatus is a replay with its progress.
type BusReplayStatus struct {
	BusReplay
	Remaining int64 `json:"remaining"` // records that it has yet to read
}

// EventType is a type of events that has a schema in the registry.
type EventType struct {
	Type    string `json:"type"`
	Subject string `json:"subject"`
	Version int    `json:"version"`
	Schema  string `json:"schema"`
}

// PublishResult is the response to a batch of which some events were refused. The others are stored.
type PublishResult struct {
	Failures []PublishFailure `json:"failures"`
}

// PublishFailure is an event of a batch that was refused.
type PublishFailure struct {
	Index   int    `json:"index"`
	Status  int    `json:"status"`
	Message string `json:"message"`
}

// EventTypeSubject returns the subject under which the registry has the schema of a type of events.
func EventTypeSubject(bus, eventType string) string { return "bus." + bus + "." + eventType }

func busPath(bus string, more ...string) string {
	path := "/buses/" + url.PathEscape(bus)
	for _, segment := range more {
		path += "/" + url.PathEscape(segment)
	}
	return path
}

// Buses returns the buses that the caller may see.
func (c *Client) Buses(ctx context.Context) ([]BusStatus, error) {
	return call[[]BusStatus](ctx, c, http.MethodGet, "/buses", nil)
}

// Bus returns a bus with its state.
func (c *Client) Bus(ctx context.Context, name string) (BusStatus, error) {
	return call[BusStatus](ctx, c, http.MethodGet, busPath(name), nil)
}

// PutBus creates or changes a bus. Its rules stay.
func (c *Client) PutBus(ctx context.Context, bus Bus) error {
	return c.do(ctx, http.MethodPut, busPath(bus.Name), bus, nil)
}

// DeleteBus deletes a bus with its rules, its sinks and its topics.
func (c *Client) DeleteBus(ctx context.Context, name string) error {
	return c.do(ctx, http.MethodDelete, busPath(name), nil, nil)
}

// BusRules returns the page of rules whose names follow after one, which may be "".
func (c *Client) BusRules(ctx context.Context, bus, after string) (BusRules, error) {
	path := busPath(bus, "rules")
	if after != "" {
		path += "?after=" + url.QueryEscape(after)
	}
	return call[BusRules](ctx, c, http.MethodGet, path, nil)
}

// BusRule returns a rule with the state of its targets.
func (c *Client) BusRule(ctx context.Context, bus, name string) (BusRuleStatus, error) {
	return call[BusRuleStatus](ctx, c, http.MethodGet, busPath(bus, "rules", name), nil)
}

// PutBusRules creates or changes rules, all or none. Other rules stay.
func (c *Client) PutBusRules(ctx context.Context, bus string, rules ...BusRule) error {
	return c.do(ctx, http.MethodPatch, busPath(bus, "rules"), BusRules{Rules: rules}, nil)
}

// DeleteBusRule deletes a rule, and what waits for its targets.
func (c *Client) DeleteBusRule(ctx context.Context, bus, name string) error {
	return c.do(ctx, http.MethodDelete, busPath(bus, "rules", name), nil, nil)
}

// Publish sends events in the JSON format as one batch. It returns when those that are not refused are durable.
func (c *Client) Publish(ctx context.Context, bus string, events ...json.RawMessage) (PublishResult, error) {
	batch := typedBody{"application/cloudevents-batch+json", append([]json.RawMessage{}, events...)}
	return call[PublishResult](ctx, c, http.MethodPost, busPath(bus, "events"), batch)
}

// TestBus tries rules on a sample event.
func (c *Client) TestBus(ctx context.Context, bus string, test BusTest) (BusTestResult, error) {
	return call[BusTestResult](ctx, c, http.MethodPost, busPath(bus, "test"), test)
}

// BusTrace returns what has happened to the events with an id since a time. The zero time stands for a day ago.
func (c *Client) BusTrace(ctx context.Context, bus, id string, from time.Time) ([]BusStep, error) {
	query := url.Values{"id": {id}}
	if !from.IsZero() {
		query.Set("from", from.Format(time.RFC3339Nano))
	}
	return call[[]BusStep](ctx, c, http.MethodGet, busPath(bus, "trace")+"?"+query.Encode(), nil)
}

// BusDeadLetters returns the last dead letters of a bus, the newest first.
func (c *Client) BusDeadLetters(ctx context.Context, bus string, limit int) ([]BusDeadLetter, error) {
	return call[[]BusDeadLetter](ctx, c, http.MethodGet, busPath(bus, "dlq")+"?limit="+strconv.Itoa(limit), nil)
}

// BusReplays returns the replays of a bus.
func (c *Client) BusReplays(ctx context.Context, bus string) ([]BusReplayStatus, error) {
	return call[[]BusReplayStatus](ctx, c, http.MethodGet, busPath(bus, "replays"), nil)
}

// StartBusReplay starts a replay, whose name must be new.
func (c *Client) StartBusReplay(ctx context.Context, bus string, replay BusReplay) error {
	return c.do(ctx, http.MethodPost, busPath(bus, "replays"), replay, nil)
}

// DeleteBusReplay cancels a replay, or forgets one that has ended.
func (c *Client) DeleteBusReplay(ctx context.Context, bus, name string) error {
	return c.do(ctx, http.MethodDelete, busPath(bus, "replays", name), nil, nil)
}

// EventTypes returns the types of events that have a schema.
func (c *Client) EventTypes(ctx context.Context, bus string) ([]EventType, error) {
	return call[[]EventType](ctx, c, http.MethodGet, busPath(bus, "types"), nil)
}

// RegisterEventType registers a JSON Schema for the data of a type of events.
func (c *Client) RegisterEventType(ctx context.Context, bus, eventType, schema string) error {
	path := "/subjects/" + url.PathEscape(EventTypeSubject(bus, eventType)) + "/versions"
	return c.do(ctx, http.MethodPost, path, map[string]string{"schemaType": "JSON", "schema": schema}, nil)
}
