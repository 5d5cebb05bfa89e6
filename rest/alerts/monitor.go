package alerts

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/internal/series"
	"github.com/penstockio/penstock/rest/api"
)

const (
	interval = 15 * time.Second // between two rounds

	// maxIdleSilences limits the silences of alerts that do not fire at present. Beyond it they are forgotten.
	maxIdleSilences = 1000
)

// ErrNotFiring is returned for an id that no firing alert of this node has.
var ErrNotFiring = errors.New("no such alert is firing")

// Monitor evaluates the rules on the metrics of this process. It is safe for concurrent use.
type Monitor struct {
	rules   []*rule
	speed   Speed
	metrics *series.Subset
	webhook *webhook // nil: none
	log     *slog.Logger

	// These belong to the goroutine of Run.
	histories    histories
	pendingSince map[string]time.Time // by id, of all alerts whose condition holds

	mu       sync.Mutex
	firing   map[string]api.Alert // by id
	silences map[string]time.Time // by id: until when
}

// New returns a monitor. It sees the metrics that are registered through its Registerer, which passes them on to registry.
func New(cfg Config, registry prometheus.Registerer, log *slog.Logger) *Monitor {
	m := &Monitor{
		rules:    slices.DeleteFunc(slices.Clone(rules), func(r *rule) bool { return slices.Contains(cfg.Disabled, r.name) }),
		speed:    max(cfg.Speed, 1),
		metrics:  series.NewSubset(registry, Metrics()),
		log:      log,
		silences: map[string]time.Time{},
	}

	isFailing := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "penstock_alerts_webhook_failing",
		Help: "1 while this node has alerts that " + WebhookKey + " has not accepted.",
	})
	m.metrics.MustRegister(isFailing)
	if cfg.Webhook != "" {
		m.webhook = newWebhook(cfg.Webhook, m.speed, isFailing, log)
		if cfg.AnnouncesRequests {
			m.webhook.newRequests = make(chan api.Request, maxWaitingRequests)
		}
	}
	return m
}

// Announce has the webhook's next call tell of a new request, if that is configured. It does not block.
func (m *Monitor) Announce(r api.Request) {
	if m.webhook == nil || m.webhook.newRequests == nil {
		return
	}
	select {
	case m.webhook.newRequests <- r:
	default:
		m.log.Warn("a request is not announced, since too many wait for "+WebhookKey, "request", r.ID)
	}
}

// Registerer returns where all parts of the node register their metrics.
func (m *Monitor) Registerer() prometheus.Registerer { return m.metrics }

// Run evaluates the rules until ctx ends. node is what messages call this node.
func (m *Monitor) Run(ctx context.Context, node string) {
	tick := time.NewTicker(m.speed.of(interval))
	defer tick.Stop()

	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}

		values, err := series.Gather(m.metrics)
		if err != nil {
			m.log.Debug("some metrics could not be gathered for the alerts", "error", err)
		}
		m.evaluate(node, values, time.Now())
		if m.webhook != nil {
			m.webhook.deliver(ctx, node, m.Firing(), time.Now())
		}
	}
}

func (m *Monitor) evaluate(node string, values series.Snapshot, now time.Time) {
	current := &round{now: now, speed: m.speed, values: values, earlier: m.histories, kept: histories{}}
	pendingSince, firing := map[string]time.Time{}, map[string]api.Alert{}

	for _, r := range m.rules {
		if r.needsPrometheus {
			continue
		}
		for _, sample := range r.when.evaluate(current) {
			alert := newAlert(r, node, sample.Labels)
			since := cmp.Or(m.pendingSince[alert.ID], now)
			pendingSince[alert.ID] = since
			if now.Sub(since) >= m.speed.of(r.lasting) {
				alert.Since = since.UTC().Truncate(time.Second)
				firing[alert.ID] = alert
			}
		}
	}

	m.histories, m.pendingSince = current.kept, pendingSince
	m.logChanges(m.replaceFiring(firing, now), firing)
}

func newAlert(r *rule, node string, labels series.Labels) api.Alert {
	id := sha256.Sum256([]byte(r.name + " " + node + " " + labels.Key()))
	alert := api.Alert{
		ID:        hex.EncodeToString(id[:12]),
		Rule:      r.name,
		Severity:  r.severity,
		Connector: labels["connector"],
		Pipeline:  labels["pipeline"],
		Message: r.fillMessage(func(label string) string {
			if label == "instance" {
				return node
			}
			return labels[label]
		}),
	}
	if task, err := strconv.Atoi(labels["task"]); err == nil {
		alert.Task = &task
	}
	return alert
}

// replaceFiring sets the alerts that fire, and returns those that did before. A silence outlasts its alert, since that
// may come and go.
func (m *Monitor) replaceFiring(firing map[string]api.Alert, now time.Time) (before map[string]api.Alert) {
	m.mu.Lock()
	defer m.mu.Unlock()

	idle := 0
	maps.DeleteFunc(m.silences, func(id string, until time.Time) bool {
		_, isFiring := firing[id]
		if !isFiring {
			idle++
		}
		return !until.After(now) || !isFiring && idle > maxIdleSilences
	})

	before, m.firing = m.firing, firing
	return before
}

func (m *Monitor) logChanges(before, after map[string]api.Alert) {
	for id, alert := range after {
		if _, wasFiring := before[id]; !wasFiring {
			m.log.Info("an alert fires", "rule", alert.Rule, "severity", alert.Severity, "what", alert.Message)
		}
	}
	for id, alert := range before {
		if _, isFiring := after[id]; !isFiring {
			m.log.Info("an alert has ended", "rule", alert.Rule, "what", alert.Message)
		}
	}
}

// Rules returns the rules that are not disabled.
func (m *Monitor) Rules() []api.AlertRule {
	shown := []api.AlertRule{}
	for _, r := range m.rules {
		shown = append(shown, api.AlertRule{
			Name:            r.name,
			Severity:        r.severity,
			Summary:         r.summary,
			Advice:          r.advice,
			ForSeconds:      int(m.speed.of(r.lasting).Seconds()),
			NeedsPrometheus: r.needsPrometheus,
		})
	}
	return shown
}

// Firing returns the alerts that fire on this node, in the order of [Sort].
func (m *Monitor) Firing() []api.Alert {
	m.mu.Lock()
	defer m.mu.Unlock()

	firing := make([]api.Alert, 0, len(m.firing))
	for id, alert := range m.firing {
		if until := m.silences[id]; until.After(time.Now()) {
			alert.SilencedUntil = until
		}
		firing = append(firing, alert)
	}
	Sort(firing)
	return firing
}

// Sort puts critical alerts first, and among equals the oldest.
func Sort(alerts []api.Alert) {
	slices.SortFunc(alerts, func(a, b api.Alert) int {
		return cmp.Or(cmp.Compare(a.Severity, b.Severity), a.Since.Compare(b.Since), cmp.Compare(a.ID, b.ID))
	})
}

// Silence keeps an alert from the webhook until a time. The zero time ends a silence.
func (m *Monitor) Silence(id string, until time.Time) error {
	m.mu.Lock()
	defer m.mu.Unlock()

	if _, isFiring := m.firing[id]; !isFiring {
		return ErrNotFiring
	}
	m.silences[id] = until.UTC()
	return nil
}
