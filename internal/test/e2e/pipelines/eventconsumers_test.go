package pipelines

import (
	"bytes"
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/kafka"
)

type changeEvent struct {
	Before, After map[string]any
	Op            string
	Originals     json.RawMessage
	Source        struct {
		Table, TxID string
		Unavailable []string
		ID          string `json:"event_id"`
		Sequence    int64  `json:"event_sequence"`
	}
}

func decodeExactly(text []byte, into any) error {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	return decoder.Decode(into)
}

// startEventServer starts a server with the plugins for change events.
func startEventServer(db *database, plugins ...string) *server {
	s := &server{
		Penstock: testenv.NewPenstock(db.t, append(plugins, db.either(mySQL, postgres), "events", "http")),
		t:        db.t,
		file:     api.Pipeline{Name: "shop", Source: api.PipelineSource{URL: db.url}, Targets: map[string]api.PipelineTarget{}},
	}
	s.Start(db.t)
	return s
}

func recordsIn(t *testing.T, broker, topic string) (records []kgo.Record) {
	clients := kafkatest.NewClients(t, broker)
	admin, err := clients.Admin("test", nil)
	must(t, err)
	defer admin.Close()

	must(t, clients.ReadTopic(t.Context(), admin, topic, kafka.ReadOptions{}, func(r *kgo.Record) error {
		if r != nil {
			kept := kgo.Record{Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value)}
			for _, h := range r.Headers {
				kept.Headers = append(kept.Headers, kgo.RecordHeader{Key: h.Key, Value: bytes.Clone(h.Value)})
			}
			records = append(records, kept)
		}
		return nil
	}))
	return records
}

// eventsIn returns the events of a topic with the encoding plain_json.
func eventsIn(t *testing.T, broker, topic string) (events []changeEvent) {
	records := recordsIn(t, broker, topic)
	for i, r := range records {
		var e changeEvent
		if r.Value == nil {
			continue
		}

		must(t, decodeExactly(r.Value, &e))
		if events = append(events, e); e.Op == "d" && r.Key != nil && (i+1 == len(records) || records[i+1].Value != nil) {
			t.Errorf("no tombstone follows the delete of %s", r.Key)
		}
	}
	return events
}

const hookSecret = "a secret of the webhook"

// hook is a webhook that checks signatures.
type hook struct {
	target  api.PipelineTarget
	refused sync.Map // has the names of tables

	mu     sync.Mutex
	events map[string][]changeEvent // by table
}

func startHook(t *testing.T) *hook {
	h := &hook{events: map[string][]changeEvent{}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil { // the sender was killed
			return
		}

		mac := hmac.New(sha256.New, []byte(hookSecret))
		fmt.Fprintf(mac, "%s.%s.%s", r.Header.Get("webhook-id"), r.Header.Get("webhook-timestamp"), body)
		var batch []changeEvent
		if r.Header.Get("webhook-signature") != "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)) || decodeExactly(body, &batch) != nil {
			t.Errorf("this request is malformed, or wrongly signed: %v %.300s", r.Header, body)
			return
		}

		table := batch[0].Source.Table
		if _, isRefused := h.refused.Load(table); isRefused {
			http.Error(w, "not today", http.StatusUnprocessableEntity)
			return
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		h.events[table] = append(h.events[table], batch...)
	}))
	t.Cleanup(server.Close)

	h.target = api.PipelineTarget{URL: "webhook+" + server.URL + "/changes", Secret: hookSecret}
	return h
}

func (h *hook) eventsOf(table string) []changeEvent {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clip(h.events[table])
}

// consumerOf returns a target whose tables are what their events leave. It ignores the ids that it has seen.
func consumerOf(kind string, eventsOf func(table string) []changeEvent) *target {
	return &target{kind: kind, read: func(table sourceTable) ([]string, []row) {
		identity := slices.DeleteFunc(slices.Clone(table.columns), func(c column) bool { return !c.isKey })
		hasKey := len(identity) > 0
		if !hasKey {
			identity = table.columns
		}

		rows, isSeen := map[string][]row{}, map[string]bool{}
		lastFields := map[string]map[string]any{} // with the columns that the table no longer has
		for _, e := range eventsOf(table.name) {
			if isSeen[e.Source.ID] {
				continue
			}
			if isSeen[e.Source.ID] = true; e.Op == "t" {
				clear(rows)
			}

			before, after := textOf(identity, rowOfEvent(table, e.Before)), rowOfEvent(table, e.After)
			hasFormerKey := hasKey && slices.ContainsFunc(identity, func(c column) bool { return e.Before[c.name] == nil })
			if e.Op == "d" && hasFormerKey {
				isOther := func(key string) bool { return len(rows[key]) == 0 || !hasValuesOf(lastFields[key], e.Before) }
				if keys := slices.DeleteFunc(slices.Collect(maps.Keys(rows)), isOther); len(keys) == 1 {
					delete(rows, keys[0])
				}
			}
			if (e.Op == "d" || e.Op == "u" && !hasKey) && len(rows[before]) > 0 {
				rows[before] = rows[before][1:]
			}
			if e.After == nil {
				continue
			}

			key := textOf(identity, after)
			if hasKey && len(rows[key]) > 0 {
				for name, value := range after {
					if value == "__debezium_unavailable_value" {
						after[name] = rows[key][0][name]
					}
				}
				rows[key] = nil
			}
			rows[key], lastFields[key] = append(rows[key], after), e.After
		}
		return nil, slices.Concat(slices.Collect(maps.Values(rows))...)
	}}
}

// hasValuesOf reports whether the fields of a row have all values of a key. A null is not part of the key.
func hasValuesOf(fields, key map[string]any) bool {
	hasValue := false
	for name, value := range key {
		if value != nil && fields[name] != value {
			return false
		}
		hasValue = hasValue || value != nil
	}
	return hasValue
}

// rowOfEvent returns the texts of the model's types.
func rowOfEvent(table sourceTable, fields map[string]any) row {
	r := row{}
	for _, c := range table.columns {
		number, _ := fields[c.name].(json.Number)
		n, _ := number.Int64()

		switch text := fmt.Sprint(fields[c.name]); {
		case fields[c.name] == nil:
		case c.dataType == "date":
			r[c.name] = time.Unix(n*86400, 0).UTC().Format(time.DateOnly)
		case kindOf(c) == timeKind:
			r[c.name] = time.UnixMilli(n).UTC().Format(time.RFC3339Nano)
		case kindOf(c) == bytesKind:
			decoded, _ := base64.StdEncoding.DecodeString(text)
			r[c.name] = string(decoded)
		default:
			r[c.name] = text
		}
	}
	return r
}

// summarize returns the operation, the id and the old and new state of each event.
func summarize(events []changeEvent) string {
	var parts []string
	for _, e := range events {
		id, before, after := cmp.Or(e.After["id"], e.Before["id"], ""), cmp.Or(e.Before["state"], ""), cmp.Or(e.After["state"], "")
		parts = append(parts, fmt.Sprintf("%s%v:%v>%v", e.Op, id, before, after))
	}
	return strings.Join(parts, " ")
}
