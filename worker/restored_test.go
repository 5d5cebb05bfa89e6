package worker

import (
	"log/slog"
	"reflect"
	"testing"

	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/worker/topics"
)

func TestStopAllPausesPipelines(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx, log := t.Context(), slog.New(slog.DiscardHandler)
	_, clients := kafkatest.NewCluster(t)
	open := func() *topics.Config {
		configs, err := topics.OpenConfig(ctx, clients, kafka.TopicSpec{Name: "configs"}, log, topics.ConfigListener{})
		check(err)
		t.Cleanup(configs.Close)
		return configs
	}
	writer, err := open().AcquireWriter(ctx, "test")
	check(err)
	defer writer.Close()
	for name, isPaused := range map[string]bool{"shop": false, "idle": true} {
		connectors := map[string]map[string]string{name + ".source": {"a": "b"}}
		check(writer.PutPipeline(ctx, topics.Pipeline{File: api.Pipeline{Name: name}, Connectors: connectors, IsPaused: isPaused}))
	}

	stopped, err := StopAll(ctx, clients, "configs", log)
	check(err)

	if want := (Stopped{Pipelines: []string{"shop"}}); !reflect.DeepEqual(stopped, want) {
		t.Errorf("got %+v, want %+v", stopped, want)
	}
	configs := open()
	p, _ := configs.Pipeline("shop")
	if source, _ := configs.Get("shop.source"); !p.IsPaused || source.Target != runtime.TargetPaused {
		t.Errorf("the pipeline is %+v, and its source %s", p, source.Target)
	}
}
