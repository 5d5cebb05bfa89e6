package connectapi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"
)

func openNothing(context.Context, sampleConfig, SourceContext) (SourceTask, error) {
	return nil, errors.New("not part of the test")
}

func TestDefinitionCallsTheFunctionsOfASource(t *testing.T) {
	source := Source[sampleConfig]{
		Info: Info{Name: "s"},
		Open: openNothing,
		Validate: func(_ context.Context, cfg sampleConfig) error {
			return errors.Join(ConfigError("file", errors.New("not "+cfg.File)), ConfigError("mode", errors.New("no")))
		},
		Tasks: func(_ context.Context, cfg sampleConfig, _ int) ([]sampleConfig, error) {
			cfg.Long = 9
			return []sampleConfig{cfg}, nil
		},
	}
	d, err := source.Definition()
	if err != nil {
		t.Fatal(err)
	}

	findings, err := d.Validate(t.Context(), map[string]string{"file": "x"})
	if err != nil || len(findings) != 2 || findings[0].Key != "file" || findings[0].Errors[0] != "not x" {
		t.Errorf("the findings are %v, %v", findings, err)
	}
	tasks, err := d.Tasks(t.Context(), map[string]string{"file": "x", "mode": "safe"}, 3)
	if err != nil || len(tasks) != 1 || tasks[0]["long"] != "9" || tasks[0]["mode"] != "safe" {
		t.Errorf("the tasks are %v, %v", tasks, err)
	}
}

func TestDefinitionRefusesMistakes(t *testing.T) {
	type wrongConfig struct {
		C complex64 `connect:"c"`
	}
	for name, connector := range map[string]Connector{
		"no name":                    Source[sampleConfig]{Open: openNothing},
		"no Open":                    Source[sampleConfig]{Info: Info{Name: "x"}},
		"a field of an unknown type": Sink[wrongConfig]{Info: Info{Name: "x"}},
	} {
		if _, err := connector.Definition(); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

func TestWrappedErrorsKeepTheirKind(t *testing.T) {
	cause := errors.New("x")
	for _, c := range []struct {
		err  error
		want Kind
	}{
		{cause, System},
		{fmt.Errorf("opening: %w", ConfigError("k", cause)), Config},
		{fmt.Errorf("reading: %w", Retry(cause, time.Second)), Transient},
		{&ValueError{Problem: "x"}, Data},
		{NotConnectedError(cause), NotConnected},
		{io.EOF, EndOfInput},
		{fmt.Errorf("reading from a connection: %w", io.EOF), System},
	} {
		if kind := KindOf(c.err); kind != c.want {
			t.Errorf("%v is of kind %s, want %s", c.err, kind, c.want)
		}
	}

	if e := AsError(fmt.Errorf("opening: %w", ConfigError("k", cause))); e.Key != "k" || e.Error() != "opening: x" {
		t.Errorf("got %+v", e)
	}
}

func TestASinkThatCanRebuildNeedsFinishRebuild(t *testing.T) {
	sink := Sink[sampleConfig]{
		Info: Info{Name: "s", Capabilities: &Capabilities{CanRebuild: Always}},
		Open: func(context.Context, sampleConfig, SinkContext) (SinkTask, error) { return nil, io.EOF },
	}
	if _, err := sink.Definition(); err == nil || !strings.Contains(err.Error(), "FinishRebuild is not set") {
		t.Errorf("without FinishRebuild: %v", err)
	}

	sink.FinishRebuild = func(context.Context, sampleConfig, []Position) error { return nil }
	if _, err := sink.Definition(); err != nil {
		t.Errorf("with FinishRebuild: %v", err)
	}
}

func TestPartitionsHaveACanonicalForm(t *testing.T) {
	want := NewPartition("server", "a<b", "n", int64(12345678901234567))

	p, err := CanonicalPartition([]byte(`{ "server" : "a<b", "n": 12345678901234567 }`))

	if err != nil || p != want || p != `{"n":12345678901234567,"server":"a<b"}` {
		t.Errorf("got %s, want %s, %v", p, want, err)
	}
	if p := NewPartition("n", uint(7)); p != `{"n":7}` {
		t.Errorf("a uint became %s", p)
	}
	fields, err := p.Fields()
	if err != nil || fields["n"] != int64(12345678901234567) {
		t.Errorf("the fields are %v, %v", fields, err)
	}

	for _, text := range []string{`[]`, `{"a":{}}`, `{"a":[1]}`, `x`, `{} {}`, `null`} {
		if p, err := CanonicalPartition([]byte(text)); err == nil {
			t.Errorf("%s was accepted as %s", text, p)
		}
	}
	if o, err := CanonicalOffset([]byte("null")); o != "" || err != nil {
		t.Errorf("the offset null is %q, %v", o, err)
	}
}
