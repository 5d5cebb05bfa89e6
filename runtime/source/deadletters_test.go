package source

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/deadletter"
	"github.com/penstockio/penstock/runtime/policy"
	"github.com/penstockio/penstock/runtime/transform"
)

func TestMadeUpDeadLetterIsDecodedWithinLimits(t *testing.T) {
	growing := `{"schema":{"type":"array","items":{"type":"struct","fields":[{"field":"a","type":"string","default":"` +
		strings.Repeat("x", 8000) + `"}]}},"payload":[` + strings.Repeat("{},", 200) + `{}]}`
	letter := &kgo.Record{Headers: []kgo.RecordHeader{
		{Key: deadletter.HeaderPrefix + formatHeader, Value: []byte(jsonFormat)},
		{Key: deadletter.HeaderPrefix + timestampHeader, Value: []byte("1")},
	}}
	for range 50 {
		letter.Headers = append(letter.Headers, kgo.RecordHeader{Key: "h", Value: []byte(growing)})
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()

	for ctx, want := range map[context.Context]error{t.Context(): transform.ErrHeadersTooLong, ended: context.Canceled} {
		if _, err := decodeLetter(ctx, letter); !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
}

// rowWithLongHeaders returns a row with a hundred headers of one byte, each of which is a megabyte as text.
func rowWithLongHeaders(t *testing.T) *connectapi.RawRow {
	s := connectapi.NewStruct("").Field(strings.Repeat("x", 1<<20), connectapi.BooleanSchema).MustBuild()
	route, catalog, directory := &connectapi.Route{Topic: "t"}, connectapi.NewCatalog(), connectapi.NewDirectory()
	var headers connectapi.Headers
	for range 100 {
		headers = headers.AppendHeader(catalog, "h", connectapi.NewValue(s, []byte{0}))
	}
	batch := connectapi.NewBatch(catalog)
	batch.AppendEncoded(route, connectapi.NoTime, nil, nil, headers)

	err := errors.Join(directory.AddSchema(catalog.Schema(s), s), directory.AddRoute(catalog.Route(route), route))
	rows, row := connectapi.NewRows(batch.Encoded(), batch.Base(), directory), &connectapi.RawRow{}
	if err != nil || !rows.Next(row) {
		t.Fatal(err, rows.Err())
	}
	return row
}

func TestHeadersOfAFailedRowAreWrittenWithinLimits(t *testing.T) {
	converter, err := newLetterConverter(nil)
	if err != nil {
		t.Fatal(err)
	}
	cfg := map[string]string{"errors.log.enable": "true", policy.LogContentKey: "true"}
	logsContent := policy.New(cfg, nil, policy.NewMetrics(prometheus.NewRegistry()), "c", "0")
	task := &Task{letterConverter: converter, cfg: Config{ErrorPolicy: logsContent}}
	row := rowWithLongHeaders(t)

	_, err = task.newDeadLetter(t.Context(), row, deadletter.Failure{})
	content := task.loggedContent(row)

	if !errors.Is(err, transform.ErrHeadersTooLong) {
		t.Errorf("got %v", err)
	}
	if headers := content[len(content)-1].(string); !strings.HasSuffix(headers, "[and 1047592 bytes more]") {
		t.Errorf("more than the first header was turned into text: %s", headers[len(headers)-40:])
	}
}

//tier:race Its goroutines share state.
