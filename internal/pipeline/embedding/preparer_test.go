package embedding

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// largeDimensions makes a vector take a quarter of the room of its model.
const largeDimensions = maxModelBytes / 4 / 4

// blockFor returns a record with one row that needs a vector of a model.
func blockFor(t *testing.T, model string) [][]byte {
	t.Helper()
	optional := tablestream.Schema{Schema: connectapi.OptionalBytesSchema}
	d := &tablestream.Definition{
		Name: tablestream.Name{Table: "products"},
		Columns: []tablestream.Column{
			{ID: "1", Name: "title", Schema: optional},
			{ID: "2", Name: "meaning", Schema: optional},
			{ID: "3", Name: "meaning_digest", Schema: optional},
		},
		Vectors: []tablestream.Vector{{Model: model, Dimensions: largeDimensions}},
	}
	if err := d.Seal(); err != nil {
		t.Fatal(err)
	}

	text := tablestream.VectorText{State: tablestream.TextWhole, Text: "a text"}
	row := text.Append(connectapi.AppendNull(nil))
	r := streamformat.Record{Header: streamformat.Header{Kind: streamformat.Block}, Definition: d, Data: row}
	return [][]byte{r.Append(nil)}
}

func TestTablesOfAModelShareABoundedRoomForTheirVectors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		embed := func(_ context.Context, r Request) (Response, error) {
			return Response{Results: slices.Repeat([]Result{{Embedded, make([]byte, 4)}}, len(r.Texts))}, nil
		}
		p := NewPreparer(func() (Filler, error) { return Filler{Embed: embed}, nil })
		var prepared atomic.Int32
		prepare := func(topic, model string) (release func()) {
			ctx, cancel := context.WithCancel(t.Context())
			values := blockFor(t, model)
			go func() {
				if _, err := p.Prepare(ctx, topic, values); err == nil {
					prepared.Add(1)
				}
			}()
			synctest.Wait()
			return cancel
		}

		releaseFirst := prepare("a", "small")
		for _, topic := range []string{"b", "c", "d", "e"} {
			prepare(topic, "small")
		}
		prepare("f", "other")
		time.Sleep(2 * noticeableWait)

		if prepared.Load() != 5 {
			t.Errorf("%d tables have their vectors, want four of the first model and one of the other", prepared.Load())
		}
		if c := p.Conditions(); len(c) != 1 || c[0].Subject.Topic != "e" || !strings.Contains(c[0].Message, "model small") {
			t.Errorf("got the conditions %+v, want one for the table that waits", c)
		}

		releaseFirst()
		synctest.Wait()
		if prepared.Load() != 6 || len(p.Conditions()) > 0 {
			t.Errorf("%d tables have their vectors, and the conditions are %+v", prepared.Load(), p.Conditions())
		}
	})
}

func TestTablesThatWaitForRoomShowTheOutageOfTheirModel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		embed := func(_ context.Context, r Request) (Response, error) {
			return Response{Results: make([]Result, len(r.Texts)), Wait: Wait{Reason: "it is away", IsFailing: true}}, nil
		}
		p := NewPreparer(func() (Filler, error) { return Filler{Embed: embed}, nil })
		topics, values := []string{"a", "b", "c", "d", "e", "f"}, blockFor(t, "small")
		for _, topic := range topics {
			go func() { _, _ = p.Prepare(t.Context(), topic, values) }() // it ends with the test
		}

		time.Sleep(2 * outagePatience)

		failed := slices.DeleteFunc(p.Conditions(), func(c connectapi.Condition) bool {
			return c.Code != CodeModelFailed || !strings.Contains(c.Message, "it is away")
		})
		if len(failed) != len(topics) {
			t.Errorf("got the conditions %+v, want a failure for each table", p.Conditions())
		}
	})
}
