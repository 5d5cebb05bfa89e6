package sink

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/transform"
)

// headerFunc is a header converter that decodes with a function.
type headerFunc struct {
	convert.HeaderConverter
	decode func() connectapi.Value
}

func (h headerFunc) Decode(context.Context, *kgo.Record, []byte) connectapi.Value { return h.decode() }

func TestDecodingStopsWhenHeadersAreTooLargeTogether(t *testing.T) {
	megabyte := make([]byte, 1<<20)
	large := connectapi.NewSchema(connectapi.TypeBytes).Doc(string(megabyte)).MustBuild()
	schemas := []*connectapi.Schema{large, large.AsOptional()}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()

	for _, c := range []struct {
		decode func(i int) connectapi.Value
		want   string
	}{
		{func(int) connectapi.Value { return connectapi.NewValue(large, nil) }, "1000 <nil>"},
		{func(i int) connectapi.Value { return connectapi.NewValue(schemas[i%2], nil) }, "64 the schemas of"},
		{func(int) connectapi.Value { return connectapi.NewValue(large, megabyte) }, "65 the headers are longer"},
		{func(int) connectapi.Value { cancel(); return connectapi.Value{} }, "1 context canceled"},
	} {
		count := 0
		decode := func() connectapi.Value { count++; return c.decode(count) }
		task := &Task{cfg: Config{HeaderConverter: headerFunc{decode: decode}}}

		err := task.decodeHeaders(ctx, &transform.Record{}, &kgo.Record{Headers: make([]kgo.RecordHeader, 1000)})

		if got := fmt.Sprint(count, " ", err); !strings.HasPrefix(got, c.want) {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}

//tier:race Its goroutines share state.
