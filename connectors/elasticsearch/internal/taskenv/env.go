package taskenv

import (
	"fmt"
	"log/slog"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/conditions"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/notes"
)

// Env is what the parts of a task share. It is safe for concurrent use.
type Env struct {
	Set    *config.Settings
	Log    *slog.Logger
	Status *connectapi.Status
	Meter  *table.Meter

	Client     *cluster.Client
	Admin      *cluster.Admin
	QuietAdmin *cluster.Admin // for requests that no document waits for; the status does not show them
	KeptNotes  *notes.Kept

	SlowAfter time.Duration // how long a request may take before the status shows it
}

// New returns the environment of a task. It makes no connection yet. The caller closes its Client.
func New(set *config.Settings, base *table.Task) (*Env, error) {
	client, err := set.NewClient(set.Servers...)
	if err != nil {
		return nil, err
	}

	e := &Env{
		Set:       set,
		Log:       base.Host.Log(),
		Status:    base.Status,
		Meter:     base.Meter,
		Client:    client,
		KeptNotes: &notes.Kept{},
		SlowAfter: 5 * time.Second,
	}
	e.Admin, e.QuietAdmin = e.NewAdmin(), &cluster.Admin{Client: client, Kept: e.KeptNotes}
	return e, nil
}

// NewAdmin returns an admin for one goroutine, whose waits the status shows.
func (e *Env) NewAdmin() *cluster.Admin {
	wait := e.Meter.NewWait()
	logIfFirst := func(reason string) string {
		if reason != "" && e.Meter.WaitingFor() == "" {
			e.Log.Warn("waiting: nothing is lost", "for", reason)
		}
		return reason
	}

	return &cluster.Admin{
		Client: e.Client,
		Kept:   e.KeptNotes,
		OnWait: func(reason string) { wait.Set(logIfFirst(reason)) },
		OnAttempt: func(doing string) func() { // read.timeout.ms may be minutes
			return e.Meter.IfSlow(e.SlowAfter, func() string {
				return logIfFirst(fmt.Sprintf("Elasticsearch at %s, which has not responded for more than %v (%s)",
					e.Client.Hosts(), e.SlowAfter, doing))
			})
		},
	}
}

// Warn reports a condition.
func (e *Env) Warn(code string, subject connectapi.Subject, format string, args ...any) {
	e.Status.Set(conditions.New(code, subject, format, args...))
}
