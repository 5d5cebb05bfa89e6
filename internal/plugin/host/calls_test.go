package host_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/connect-api"
)

func TestDescribe(t *testing.T) {
	descriptions, err := start(t).Describe(contextFor(t, time.Minute))
	if err != nil {
		t.Fatal(err)
	}

	if len(descriptions.Connectors) != 2 {
		t.Fatalf("there are %d connectors", len(descriptions.Connectors))
	}
	source, sink := descriptions.Connectors[0], descriptions.Connectors[1]
	if source.Name != "numbers" || source.Sink || !slices.Equal(source.Aliases, []string{"com.example.NumbersSource"}) {
		t.Errorf("the source is described as %+v", source)
	}
	if sink.Name != "files" || !sink.Sink {
		t.Errorf("the sink is described as %+v", sink)
	}
	key, ok := source.Config.Key("batch")
	if !ok || key.Type != connectapi.LongConfig || *key.Default != "100" || *key.Min != 1 {
		t.Errorf("key batch is %+v", key)
	}
	if metric := source.Metrics[0]; metric.Name != "emitted" || !metric.Counter {
		t.Errorf("the metric is %+v", metric)
	}
}

func TestValidate(t *testing.T) {
	p := start(t)
	for _, c := range []struct {
		name       string
		config     map[string]string
		wantErrors []string // of the keys, in their order
	}{
		{
			name:       "the connector is not called if the definition finds an error",
			config:     map[string]string{"bad": "true", "batch": "0"},
			wantErrors: []string{"batch: Invalid value 0 for configuration batch: Value must be at least 1"},
		},
		{
			name:       "errors of the connector",
			config:     map[string]string{"bad": "true"},
			wantErrors: []string{"bad: bad must not be true", "count: count is too bad"},
		},
		{
			name:   "a good configuration",
			config: map[string]string{"count": "5"},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			validation, err := p.Validate(contextFor(t, time.Minute), "numbers", c.config)
			if err != nil {
				t.Fatal(err)
			}

			var errors []string
			for _, f := range validation.Findings {
				errors = append(errors, f.Key+": "+strings.Join(f.Errors, ", "))
			}
			if !slices.Equal(errors, c.wantErrors) {
				t.Errorf("got %q, want %q", errors, c.wantErrors)
			}
		})
	}
}

func TestTasksKeepTheKeysThatWereSetAndAddNoDefaults(t *testing.T) {
	config := map[string]string{"count": "5", "unknown": "kept"}

	tasks, err := start(t).Tasks(contextFor(t, time.Minute), "numbers", config, 3)

	if err != nil || len(tasks) != 2 {
		t.Fatalf("got %d tasks, %v", len(tasks), err)
	}
	for _, task := range tasks {
		if task["count"] != "5" || task["batch"] != "" || task["unknown"] != "kept" {
			t.Errorf("a task has the configuration %v", task)
		}
	}
}

func TestErrorsOfAConnectorAreReturned(t *testing.T) {
	ctx := contextFor(t, time.Minute)
	p := start(t)
	negative := []connectapi.Position{{
		Partition: connectapi.NewPartition("source", "numbers"),
		Offset:    connectapi.NewOffset("n", -1),
	}}

	_, wrongValue := p.Tasks(ctx, "numbers", map[string]string{"count": "x"}, 3)
	_, unknownConnector := p.Tasks(ctx, "nothing", nil, 1)
	_, wrongOffset := p.AlterOffsets(ctx, "numbers", nil, negative, true)

	for _, c := range []struct {
		err  error
		want string
	}{
		{wrongValue, "Not a number of type LONG"},
		{unknownConnector, `no connector "nothing"`},
		{wrongOffset, "offset n must be a number from 0"},
	} {
		if c.err == nil || !strings.Contains(c.err.Error(), c.want) {
			t.Errorf("got %v, want an error that contains %q", c.err, c.want)
		}
	}
}

func TestAlterOffsets(t *testing.T) {
	ctx := contextFor(t, time.Minute)
	p := start(t)
	positions := []connectapi.Position{{
		Partition: connectapi.NewPartition("source", "numbers"),
		Offset:    connectapi.NewOffset("n", 3),
	}}

	if isExternal, err := p.AlterOffsets(ctx, "numbers", nil, positions, false); err != nil || !isExternal {
		t.Errorf("altering offsets: external %v, %v", isExternal, err)
	}
}

func TestWatch(t *testing.T) {
	p := start(t)

	t.Run("reports changes until its context ends", func(t *testing.T) {
		ctx, cancel := context.WithCancel(contextFor(t, time.Minute))
		defer cancel()
		changes := 0
		err := p.Watch(ctx, "numbers", nil, func() { changes++; cancel() })
		if changes != 1 || !errors.Is(err, context.Canceled) {
			t.Errorf("%d changes, %v", changes, err)
		}
	})

	t.Run("returns if there is nothing to watch", func(t *testing.T) {
		if err := p.Watch(contextFor(t, time.Minute), "files", map[string]string{"dir": "/"}, func() {}); err != nil {
			t.Error(err)
		}
	})
}
