package acceptance

import (
	"testing"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/internal/plugin/host"
)

func TestMain(m *testing.M) { plugintest.Main(m, nil) }

// TestExamplePlugin tests examples/plugin-go. It is a module of its own, like the plugins of users.
func TestExamplePlugin(t *testing.T) {
	ticker := &connector{
		binary:   plugintest.BuildIn(t, "../../examples/plugin-go", "."),
		name:     "ticker",
		config:   map[string]string{"topic": "ticks", "interval.ms": "5"},
		wrong:    map[string]string{"topic": "ticks", "interval.ms": "0"},
		wrongKey: "interval.ms",
	}

	t.Run("Describe", func(t *testing.T) { ticker.testDescription(t, false) })
	t.Run("ConfigFindings", ticker.testValidation)
	t.Run("CountsOnAfterKills", func(t *testing.T) {
		next := int64(0)
		for range 3 {
			next = readTicks(t, ticker, next, 5)
		}
	})
}

// readTicks reads ticks from a new process, kills it, and returns the number of the next tick.
func readTicks(t *testing.T, ticker *connector, next int64, count int) int64 {
	t.Helper()
	ctx := contextFor(t, caseTimeout)
	p := ticker.start(t)
	s, err := p.OpenSource(ctx, host.SourceOptions{
		Connector: ticker.name,
		Config:    ticker.config,
		Committed: ticker.committed,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()

	for end := next + int64(count); next < end; {
		b, err := s.Recv(ctx)
		if err != nil {
			t.Fatal(err)
		}
		rows := b.Rows()
		var row connectapi.RawRow
		for rows.Next(&row) {
			field, err := row.Value.Field("number")
			if err != nil {
				t.Fatal(err)
			}
			if number, err := field.Int64(); err != nil || number != next {
				t.Fatalf("tick %d, want %d, %v", number, next, err)
			}
			next++
		}
		for _, mark := range b.Marks {
			ticker.committed = []connectapi.Position{{Partition: mark.Partition, Offset: mark.Offset}}
		}
		b.Release()
	}
	killProcess(t, p)
	return next
}
