package api

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// Severity says how urgent an alert is.
type Severity string

// The severities.
const (
	Critical Severity = "critical" // data does not flow, or will soon be lost
	Warning  Severity = "warning"
)

// Alerts is the answer to GET /api/v1/alerts.
type Alerts struct {
	Rules    []AlertRule `json:"rules"`
	Firing   []Alert     `json:"firing"`
	Warnings []string    `json:"warnings,omitempty"` // why some alerts may be missing
}

// AlertRule describes when an alert fires.
type AlertRule struct {
	Name            string   `json:"name"`
	Severity        Severity `json:"severity"`
	Summary         string   `json:"summary"`
	Advice          string   `json:"advice"`
	ForSeconds      int      `json:"for_seconds"`      // how long its condition must hold
	NeedsPrometheus bool     `json:"needs_prometheus"` // no node evaluates it
}

// Alert is a rule that fires, for a node, a connector or a task.
type Alert struct {
	ID            string    `json:"id"`
	Rule          string    `json:"rule"`
	Severity      Severity  `json:"severity"`
	Connector     string    `json:"connector,omitempty"`
	Pipeline      string    `json:"pipeline,omitempty"` // of an alert about a pipeline's target
	Task          *int      `json:"task,omitempty"`
	Message       string    `json:"message"`
	Since         time.Time `json:"since"` // when its condition began to hold
	SilencedUntil time.Time `json:"silenced_until,omitzero"`
}

// Silence is the body of PUT /api/v1/alerts/{id}/silence.
type Silence struct {
	Until time.Time `json:"until"`
}

// Alerts returns the alerts of all workers.
func (c *Client) Alerts(ctx context.Context) (Alerts, error) {
	return call[Alerts](ctx, c, http.MethodGet, "/api/v1/alerts", nil)
}

// LocalAlerts returns the alerts of the worker that is called.
func (c *Client) LocalAlerts(ctx context.Context) (Alerts, error) {
	return call[Alerts](ctx, c, http.MethodGet, "/api/v1/alerts?local=true", nil)
}

// SilenceLocalAlert silences an alert of the worker that is called. The zero time ends the silence.
func (c *Client) SilenceLocalAlert(ctx context.Context, id string, until time.Time) error {
	path := "/api/v1/alerts/" + url.PathEscape(id) + "/silence?local=true"
	if until.IsZero() {
		return c.do(ctx, http.MethodDelete, path, nil, nil)
	}
	return c.do(ctx, http.MethodPut, path, Silence{until}, nil)
}
