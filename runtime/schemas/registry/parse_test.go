package registry

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/schemas"
	"github.com/penstockio/penstock/runtime/waiting"
)

// occupyParsing takes all places for parsing until the test ends. It must be called in a bubble of synctest.
func occupyParsing(t *testing.T) {
	original := parsing
	t.Cleanup(func() { parsing = original })
	parsing = make(chan struct{}, 1)
	parsing <- struct{}{}
}

func TestWaitingToParseIsShownAndEndsWithTheCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		occupyParsing(t)
		r := New(nil, kafka.TopicSpec{}, slog.New(slog.DiscardHandler))
		var waits waiting.Reasons
		ctx, cancel := context.WithCancel(waiting.NewContext(t.Context(), &waits))
		defer cancel()

		go func() {
			_, err := r.parse(ctx, DefaultContext, person(idField))
			if schemas.CodeOf(err) != schemas.StoreTimedOut {
				t.Errorf("the call has ended with %v", err)
			}
		}()
		synctest.Wait()

		if got := waits.Longest().For; got != "the schema registry to parse a schema" {
			t.Errorf("the task waits for %q", got)
		}
		cancel()
		synctest.Wait()
	})
}

func TestCallsThatWaitForOneSchemaParseItOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		occupyParsing(t)
		r := New(nil, kafka.TopicSpec{}, slog.New(slog.DiscardHandler))
		results := make(chan schemas.Parsed)
		for range 2 {
			go func() {
				parsed, _ := r.parse(t.Context(), DefaultContext, person(idField))
				results <- parsed
			}()
		}
		synctest.Wait()

		<-parsing

		if first, second := <-results, <-results; first == nil || first != second {
			t.Error("the calls have not got the same parsed schema")
		}
	})
}

func TestTheNamesOfContextsCountInTheCache(t *testing.T) {
	var cache parsedCache
	long := strings.Repeat("x", maxParsedSize/10)

	for i := range 100 {
		cache.put(fmt.Sprint(i, long), schemaHash{}, nil, 1)
	}

	if len(cache.entries) > 10 {
		t.Errorf("the cache has %d entries", len(cache.entries))
	}
}
