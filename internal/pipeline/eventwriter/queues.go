package eventwriter

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/spec/eventspec"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/runtime/kafka"
)

// An event may wait in a queue for days, and a user may hide one of its columns meanwhile. The follower must then remove that
// value, but the JSON of an event does not say which column a field comes from, or whether it is a hash. So each queued event
// names its layout in a header, and the topic of states has that layout before the event is written (I8). The follower passes
// each event through a Mask, which applies the present rules to the layout.

const (
	layoutHeader = "__penstock.layout"
	layoutPrefix = "layout:" // of the keys in the topic of states. The name of a stream has no colon
)

// layout describes the events of one envelope.
type layout struct {
	Definition *tablestream.Definition `json:"definition"`
	HidingID   string                  `json:"hiding,omitempty"` // of the records that the events were made from
	Fields     []string                `json:"fields"`           // one for each column
	SendsRows  bool                    `json:"rows,omitempty"`
}

// storeLayout adds the layout of an envelope to the store's transaction, unless that is done or the events are not queued.
func (k *Task) storeLayout(ctx context.Context, e *envelope) error {
	const idBytes = 8

	if k.Spec.Follower == "" || e.layoutID != nil {
		return nil
	}

	l := layout{Definition: e.definition, HidingID: e.hidingID, SendsRows: k.Spec.SendsRows}
	for _, field := range e.row.Fields() {
		l.Fields = append(l.Fields, field.Name)
	}
	value, err := json.Marshal(l)
	if err != nil {
		return err
	}

	sum := sha256.Sum256(value)
	e.layoutID = hex.AppendEncode(nil, sum[:idBytes])
	key := append([]byte(layoutPrefix), e.layoutID...)
	k.store.produce(ctx, &kgo.Record{Topic: k.Spec.StateTopic(), Key: key, Value: value}, k.store.noteResult)
	return nil
}

// Mask removes the values that the present rules hide from the queued events of one target. It is safe for concurrent use.
type Mask struct {
	hiding  *streamspec.Hiding
	clients *kafka.Clients
	mayRead func(topic string) bool

	mu      sync.Mutex
	layouts map[string]maskedLayout // by their ids
}

// maskedLayout is what the present rules mean for the events of a layout.
type maskedLayout struct {
	hiddenFields []string
	sendsRows    bool
	gap          string // says why the events can't be delivered at all
}

// NewMask returns the mask of a follower. hiding may be nil.
func NewMask(hiding *streamspec.Hiding, clients *kafka.Clients, mayRead func(topic string) bool) *Mask {
	return &Mask{hiding: hiding, clients: clients, mayRead: mayRead, layouts: map[string]maskedLayout{}}
}

// Screen turns a record of a queue into the event that may be delivered, with null in its hidden fields. If its key is hidden,
// the event must be left out, and Screen returns a message about that gap.
func (m *Mask) Screen(ctx context.Context, r *kgo.Record) (gap string, err error) {
	var id []byte
	if i := slices.IndexFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == layoutHeader }); i >= 0 {
		id = r.Headers[i].Value
		r.Headers = slices.Delete(r.Headers, i, i+1)
	}

	var l maskedLayout
	if m.hiding != nil {
		if l, err = m.find(ctx, r.Topic, id); err != nil || l.gap != "" {
			return l.gap, err
		}
	}

	screened := *r
	if len(l.hiddenFields) > 0 && r.Value != nil {
		screened.Value, err = l.mask(r.Value)
	}
	if err = cmp.Or(err, screenOriginals(&screened, l.hiddenFields)); err != nil {
		return "", fmt.Errorf("hiding columns in the event at offset %d of %s: %w", r.Offset, r.Topic, err)
	}

	*r = screened
	return "", nil
}

// find returns a layout of a queue's events. It reads the topic of states if the layout is new.
func (m *Mask) find(ctx context.Context, queue string, id []byte) (maskedLayout, error) {
	m.mu.Lock()
	defer m.mu.Unlock()

	if l, isKnown := m.layouts[string(id)]; isKnown {
		return l, nil
	}

	spec := eventspec.OfQueue(queue)
	if err := m.readLayouts(ctx, spec.StateTopic()); err != nil {
		return maskedLayout{}, err
	}
	l, isKnown := m.layouts[string(id)]
	if !isKnown {
		return l, fmt.Errorf("the events that are queued in %s may have columns that the rules now hide, and do not say which. "+
			"Give them up with: penstock pipeline resync %s TABLE --target %s --skip-waiting", queue, spec.Pipeline, spec.Target)
	}
	return l, nil
}

func (m *Mask) readLayouts(ctx context.Context, topic string) error {
	if !m.mayRead(topic) {
		return fmt.Errorf("the pipeline's owner lacks the right read on topic %s", topic)
	}
	client, err := m.clients.ConsumerCluster("events-layouts", nil)
	if err != nil {
		return err
	}
	defer client.Close()

	return m.clients.ReadTopic(ctx, kadm.NewClient(client), topic, kafka.ReadOptions{}, func(r *kgo.Record) error {
		if r == nil { // a fetch has ended
			return nil
		}
		id, isLayout := strings.CutPrefix(string(r.Key), layoutPrefix)
		if _, isKnown := m.layouts[id]; isKnown || !isLayout {
			return nil
		}

		var l layout
		if json.Unmarshal(r.Value, &l) != nil || l.Definition == nil || len(l.Fields) != len(l.Definition.Columns) {
			return fmt.Errorf("the layout %s is damaged", id)
		}
		m.layouts[id] = l.under(m.hiding)
		return nil
	})
}

func (l layout) under(hiding *streamspec.Hiding) maskedLayout {
	masked, hidden := maskedLayout{sendsRows: l.SendsRows}, revealedIn(hiding, l.Definition, l.HidingID)
	for _, i := range hidden {
		masked.hiddenFields = append(masked.hiddenFields, l.Fields[i])
	}
	if hasKeyAmong(l.Definition, hidden) {
		masked.gap = fmt.Sprintf("the events of table %s lack changes: its rules now hide the key of its queued events. "+
			"A resync sends its present rows", l.Definition.Name)
	}
	return masked
}

// mask returns the JSON of an event's value with null in the hidden fields. For a connector, the value comes with its schema, in
// which all fields outside the key are optional.
func (l maskedLayout) mask(value jsontext.Value) (jsontext.Value, error) {
	row := func(v jsontext.Value) (jsontext.Value, error) {
		return replaceMembers(v, l.hiddenFields, func(jsontext.Value) (jsontext.Value, error) { return jsontext.Value("null"), nil })
	}
	payload := row
	if !l.sendsRows {
		payload = func(v jsontext.Value) (jsontext.Value, error) {
			return replaceMembers(v, []string{"before", "after"}, row)
		}
	}

	// Only a webhook gets values without schemas, and those are envelopes, which have no member of this name.
	var wrapper struct {
		Schema jsontext.Value `json:"schema"`
	}
	if err := json.Unmarshal(value, &wrapper); err != nil {
		return nil, err
	}
	if wrapper.Schema.Kind() == '{' {
		return replaceMembers(value, []string{"payload"}, payload)
	}
	return payload(value)
}

// replaceMembers returns a JSON object in which the members with some names are replaced. All other bytes stay, and so does null.
func replaceMembers(
	object jsontext.Value, names []string, replace func(jsontext.Value) (jsontext.Value, error),
) (result jsontext.Value, _ error) {
	in := jsontext.NewDecoder(bytes.NewReader(object), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	if _, err := in.ReadToken(); err != nil || object.Kind() == 'n' {
		return object, err
	}

	copied := 0
	for in.PeekKind() != '}' {
		name, nameErr := in.ReadToken()
		isReplaced := nameErr == nil && slices.Contains(names, name.String())
		value, err := in.ReadValue()
		if err := cmp.Or(nameErr, err); err != nil {
			return nil, err
		}
		if !isReplaced {
			continue
		}

		replacement, err := replace(value)
		if err != nil {
			return nil, err
		}
		end := int(in.InputOffset())
		result, copied = append(append(result, object[copied:end-len(value)]...), replacement...), end
	}
	return append(result, object[copied:]...), nil
}
