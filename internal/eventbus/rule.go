package eventbus

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/net/http/httpguts"

	"github.com/penstockio/penstock/internal/eventbus/cloudevent"
	"github.com/penstockio/penstock/internal/eventbus/pattern"
	"github.com/penstockio/penstock/internal/eventbus/shape"
	"github.com/penstockio/penstock/rest/api"
)

const (
	maxTargets     = 10 // of a rule
	maxConcurrency = 64
	maxSecrets     = 5
	maxAge         = 7 * 24 * time.Hour
)

// The attributes that a bus adds.
const (
	viaAttribute     = "penstockvia" // the buses that an event has passed, separated by commas
	replayAttribute  = "penstockreplay"
	webhookAttribute = "penstockwebhook" // the inbound webhook whose secret a request has proved
)

// rule is a rule of the catalog. It never changes; a new one takes its place.
type rule struct {
	name       string
	owner      string
	pattern    string
	targets    []*target // sorted by name
	entry      *pattern.Entry[*rule]
	isDisabled bool
}

// target is a target of a rule.
type target struct {
	api.BusTarget
	name    string
	rule    *rule
	queue   string       // of a webhook or a sink
	shape   *shape.Shape // nil: the original event
	secrets *secretCache // of a webhook
}

// compileRule checks all of a rule that needs nothing else.
func compileRule(record ruleRecord) (*rule, *pattern.Pattern, error) {
	given := record.Rule
	if len(given.Pattern) == 0 {
		return nil, nil, errors.New(`it needs a pattern, such as {"type": ["order.created"]}`)
	}
	parsed, err := pattern.Parse(given.Pattern)
	if err != nil {
		return nil, nil, fmt.Errorf("pattern: %w", err)
	}
	if len(given.Targets) > maxTargets {
		return nil, nil, fmt.Errorf("it may have %d targets: add another rule with the same pattern", maxTargets)
	}

	r := &rule{name: given.Name, owner: record.Owner, pattern: string(given.Pattern), isDisabled: given.IsDisabled}
	for _, name := range slices.Sorted(maps.Keys(given.Targets)) {
		t := &target{BusTarget: given.Targets[name], name: name, rule: r, queue: record.Queues[name]}
		if err := t.compile(); err != nil {
			return nil, nil, fmt.Errorf("target %.70s: %w", name, err)
		}
		r.targets = append(r.targets, t)
	}
	return r, parsed, nil
}

func (r *rule) target(name string) *target {
	if r != nil {
		for _, t := range r.targets {
			if t.name == name {
				return t
			}
		}
	}
	return nil
}

func (t *target) compile() (err error) {
	kinds := []bool{t.Webhook != nil, t.Topic != "", t.Bus != "", len(t.Sink) > 0}
	if first := slices.Index(kinds, true); first < 0 || slices.Contains(kinds[first+1:], true) {
		return errors.New("it needs exactly one of webhook, topic, bus and sink")
	}

	if given := t.Transform; given != nil {
		t.shape, err = shape.New(shape.Spec{
			Path:      given.Path,
			Constant:  string(given.Constant),
			Template:  given.Template,
			Variables: given.Variables,
		})
		if err != nil {
			return fmt.Errorf("transform: %w", err)
		}
	}

	if t.Webhook != nil {
		t.secrets = &secretCache{}
		return checkWebhook(withDefaults(*t.Webhook))
	}
	return nil
}

// withDefaults returns a webhook with all its settings. The retries take about a day, as those of RocketMQ do.
func withDefaults(w api.WebhookTarget) api.WebhookTarget {
	w.Method, w.Mode = cmp.Or(w.Method, "POST"), cmp.Or(w.Mode, "binary")
	w.TimeoutMs, w.Concurrency = cmp.Or(w.TimeoutMs, 5000), cmp.Or(w.Concurrency, 16)
	w.Attempts, w.MaxAgeMs = cmp.Or(w.Attempts, 176), cmp.Or(w.MaxAgeMs, (24*time.Hour).Milliseconds())
	w.DelayMs = cmp.Or(w.DelayMs, 1000)
	w.MaxDelayMs = cmp.Or(w.MaxDelayMs, max(512_000, w.DelayMs))
	return w
}

func millis(n int64) time.Duration { return time.Duration(n) * time.Millisecond }

func checkWebhook(w api.WebhookTarget) error {
	for _, setting := range []struct {
		name             string
		value, low, high int64
	}{
		{"timeout_ms", w.TimeoutMs, 1, 60_000},
		{"concurrency", w.Concurrency, 1, maxConcurrency},
		{"attempts", w.Attempts, 1, 10_000},
		{"delay_ms", w.DelayMs, 10, maxAge.Milliseconds()},
		{"max_delay_ms", w.MaxDelayMs, w.DelayMs, maxAge.Milliseconds()},
		{"max_age_ms", w.MaxAgeMs, 1000, maxAge.Milliseconds()},
	} {
		if setting.value < setting.low || setting.value > setting.high {
			return fmt.Errorf("%s must be from %d to %d", setting.name, setting.low, setting.high)
		}
	}

	for name := range w.Headers {
		lower := strings.ToLower(name)
		isOurs := strings.HasPrefix(lower, "ce-") || strings.HasPrefix(lower, "webhook-") || lower == "host"
		if isOurs || !httpguts.ValidHeaderFieldName(name) {
			return fmt.Errorf("headers: %.100q is no name of a header that a rule can set", name)
		}
	}
	return cmp.Or(
		checkChoice("method", w.Method, "POST", "PUT", "PATCH"),
		checkChoice("mode", w.Mode, "binary", "structured"))
}

// checkChoice accepts an empty value, which stands for the default.
func checkChoice(setting, value string, choices ...string) error {
	if value != "" && !slices.Contains(choices, value) {
		return invalidf("%s must be one of %s, not %.40q", setting, strings.Join(choices, ", "), value)
	}
	return nil
}

// render returns the event that a target gets from a bus.
func (t *target) render(bus string, e cloudevent.Event) (cloudevent.Event, error) {
	if t.shape != nil {
		data, err := t.shape.Append([]byte{}, e.AppendJSON(nil))
		if err != nil {
			return e, fmt.Errorf("transform: %w", err)
		}

		contentType := cloudevent.TextType
		if t.shape.IsJSON {
			contentType = cloudevent.JSONType
		}
		e = e.WithData(contentType, data)
	}
	if strings.HasSuffix(t.Sink["value.converter"], "JsonConverter") && e.Data != nil && !e.HasJSON() {
		e = e.WithData(cloudevent.JSONType, asJSONString(e.Data))
	}
	return e.With(viaAttribute, strings.TrimPrefix(e.Get(viaAttribute)+","+bus, ",")), nil
}

// asJSONString returns a text as a JSON string, and other bytes as one in base64.
func asJSONString(data []byte) []byte {
	var value any = data
	if utf8.Valid(data) {
		value = string(data)
	}
	encoded, _ := json.Marshal(value) // both always can be
	return encoded
}

// checkVia returns an error for an event that is in a loop (I5).
func checkVia(bus string, e cloudevent.Event) error {
	const maxHops = 10

	via := e.Get(viaAttribute)
	if via == "" {
		return nil
	}
	if passed := strings.Split(via, ","); slices.Contains(passed, bus) || len(passed) >= maxHops {
		return fmt.Errorf("the event is in a loop: it has passed the buses %.700s. Narrow the pattern of a rule there", via)
	}
	return nil
}
