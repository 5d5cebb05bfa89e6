package herder

import (
	"context"
	"maps"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/test/kafkatest"
)

func (h *Herder) writeIfChanged(ctx context.Context, name string, config map[string]string) (created bool, err error) {
	return h.replaceConfig(ctx, name, func(map[string]string) (map[string]string, error) { return config, nil })
}

// Its record would come after that of the connector's tasks, and a worker that reads the compacted topic later would not
// have these tasks.
func TestAnUnchangedConfigurationIsNotWritten(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, clients := kafkatest.NewCluster(t)
	h := startLeader(ctx, t, clients)
	write := func(value string) (created bool, end int64) {
		t.Helper()
		created, err := h.writeIfChanged(ctx, "c", map[string]string{"key": value})
		if err != nil {
			t.Fatal(err)
		}
		return created, h.cfg.Configs.Offset()
	}

	created, first := write("a")
	if !created {
		t.Error("the connector was not created")
	}
	if created, second := write("a"); created || second != first {
		t.Errorf("the same configuration moved the end of the topic from %d to %d", first, second)
	}
	if created, third := write("b"); created || third == first {
		t.Error("a changed configuration was not written")
	}
}

func TestAnUpdateKeepsAChangeThatWasMadeMeanwhile(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	h := startLeader(t.Context(), t, clients)
	createConnectors(t.Context(), t, h, map[string]string{"a": "old", "b": "old"}, "c")

	err := h.updateConfig(t.Context(), "c", func(config map[string]string) error {
		config["a"] = "new"
		_, err := h.writeIfChanged(t.Context(), "c", map[string]string{"a": "old", "b": "new"})
		return err
	})

	got, _ := h.cfg.Configs.Get("c")
	if want := map[string]string{"a": "new", "b": "new"}; err != nil || !maps.Equal(got.Config, want) {
		t.Errorf("got %v, %v, want %v", got.Config, err, want)
	}
}

func TestAnUpdateDoesNotBringBackADeletedConnector(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	h := startLeader(t.Context(), t, clients)
	createConnectors(t.Context(), t, h, map[string]string{"a": "old"}, "c")

	err := h.updateConfig(t.Context(), "c", func(config map[string]string) error {
		config["a"] = "new"
		return h.deleteConnector(t.Context(), "c")
	})

	if _, exists := h.cfg.Configs.Get("c"); exists || errs.KindOf(err) != errs.NotFound {
		t.Errorf("the connector exists: %v, error: %v", exists, err)
	}
}
