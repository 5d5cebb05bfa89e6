package embedding

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/test/modeltest"
)

//tier:race Its goroutines share state.

const dimensions = 3

// memoryTopic stands in for the topic, which the tests of whole pipelines use.
type memoryTopic struct {
	mu      sync.Mutex
	records []Record
	err     error // of Append
}

func (t *memoryTopic) Read(_ context.Context, from int64, each func(Record, int64) error) (err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for offset := from; offset < int64(len(t.records)) && err == nil; offset++ {
		err = each(t.records[offset], offset)
	}
	return err
}

func (t *memoryTopic) Append(_ context.Context, records []Record) (int64, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.err == nil {
		t.records = append(t.records, records...)
	}
	return int64(len(t.records)), t.err
}

type fixture struct {
	*Embedder
	t      *testing.T
	server *modeltest.Server
	topic  *memoryTopic
	model  Model
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{t: t, server: modeltest.Start(dimensions), topic: &memoryTopic{}}
	t.Cleanup(f.server.Close)
	f.model = Model{Model: streamspec.Model{Name: "m", Dimensions: dimensions}, BatchSize: 8, Concurrency: 3}
	f.model.Resolve = func() (Endpoint, error) { return Endpoint{URL: f.server.URL, Model: "m", APIKey: "sesame"}, nil }
	return f
}

// restart replaces the embedder by one that has its local copy in a folder.
func (f *fixture) restart(dir string) {
	if f.Embedder == nil {
		f.t.Cleanup(func() { f.Close() })
	} else {
		f.Close()
	}
	f.Embedder = NewEmbedder(Config{Topic: f.topic, Dir: dir, Metrics: NewMetrics(), Log: slog.New(slog.DiscardHandler)})
	f.SetModels(map[string]Model{"small": f.model})
}

func (f *fixture) request(texts ...string) Request {
	r := Request{Vector: tablestream.Vector{Model: "small", ModelID: f.model.ID(), Dimensions: dimensions}}
	for _, text := range texts {
		hash := streamformat.HashText(r.ModelID, text)
		r.Texts = append(r.Texts, tablestream.VectorText{State: tablestream.TextWhole, Hash: hash, Text: text})
	}
	return r
}

// embed asks until all texts have results.
func (f *fixture) embed(texts ...string) []Result {
	for deadline := time.Now().Add(20 * time.Second); ; time.Sleep(time.Millisecond) {
		response := f.Embed(f.t.Context(), f.request(texts...))
		if !slices.ContainsFunc(response.Results, func(r Result) bool { return r.State == Pending }) {
			return response.Results
		}
		if time.Now().After(deadline) {
			f.t.Errorf("the texts still wait: %+v", response.Wait)
			return response.Results
		}
	}
}

func (f *fixture) expectVectors(texts ...string) {
	f.t.Helper()
	for i, result := range f.embed(texts...) {
		if result.State != Embedded || !bytes.Equal(result.Vector, vectorOf(texts[i])) {
			f.t.Errorf("%q has the result %v", texts[i], result)
		}
	}
}

func (f *fixture) expectEachEmbeddedOnce() {
	f.t.Helper()
	for text, count := range f.server.Embedded() {
		if count > 1 && text != "Penstock" {
			f.t.Errorf("%q was embedded %d times", text, count)
		}
	}
}

func vectorOf(text string) []byte {
	vector, _ := binary.Append(nil, binary.LittleEndian, modeltest.Vector("m", text, dimensions))
	return vector
}

func numbered(count int) (texts []string) {
	for i := range count {
		texts = append(texts, fmt.Sprint("text ", i))
	}
	return texts
}

func TestConcurrentCallersShareTheirTextsWithinTheLimitsOfTheModel(t *testing.T) {
	f := newFixture(t)
	f.restart(t.TempDir())
	var mu sync.Mutex
	var running, mostRunning, largest int
	f.server.SetIntercept(func(w http.ResponseWriter, r modeltest.Request) bool {
		mu.Lock()
		running++
		mostRunning, largest = max(mostRunning, running), max(largest, len(r.Input))
		mu.Unlock()

		time.Sleep(time.Millisecond)

		mu.Lock()
		defer mu.Unlock()
		running--
		return false
	})

	var callers sync.WaitGroup
	for seed := range uint64(8) {
		callers.Go(func() {
			random, all := rand.New(rand.NewPCG(seed, 0)), numbered(500)
			for range 20 {
				first := random.IntN(len(all) - 50)
				f.expectVectors(append(slices.Clone(all[first:first+random.IntN(50)]), all[first])...)
			}
		})
	}
	callers.Wait()

	f.expectEachEmbeddedOnce()
	mu.Lock()
	defer mu.Unlock()
	if mostRunning > 3 || largest != 8 {
		t.Errorf("%d requests ran at once, and the largest had %d texts", mostRunning, largest)
	}
}

func TestVectorsSurviveRestartsAndMoves(t *testing.T) {
	f := newFixture(t)
	here, there := t.TempDir(), t.TempDir()

	for i, dir := range []string{here, here, there, here} {
		f.restart(dir)
		f.expectVectors(numbered(20 * (i + 1))...)
	}

	f.expectEachEmbeddedOnce()
}

func TestALostTopicCostsOnlyCalls(t *testing.T) {
	f := newFixture(t)
	f.topic.err = errors.New("the broker is away")
	f.restart(t.TempDir())
	f.expectVectors("a")

	f.restart(t.TempDir())
	f.expectVectors("a")

	if count := f.server.Embedded()["a"]; count != 2 {
		t.Errorf("the text was embedded %d times", count)
	}
}

func TestRetryAfterPausesAllRequests(t *testing.T) {
	f := newFixture(t)
	f.restart(t.TempDir())
	var refusedAt atomic.Pointer[time.Time]
	f.server.SetIntercept(func(w http.ResponseWriter, _ modeltest.Request) bool {
		if refusedAt.CompareAndSwap(nil, new(time.Now())) {
			w.Header().Set("Retry-After", "1")
			w.WriteHeader(http.StatusTooManyRequests)
			return true
		}
		if waited := time.Since(*refusedAt.Load()); waited < time.Second {
			t.Errorf("a request has come after %v", waited)
		}
		return false
	})

	short, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
	defer cancel()
	<-f.store.opened
	first := f.Embed(short, f.request("a"))
	f.expectVectors(append(numbered(30), "a")...)

	if !strings.Contains(first.Wait.Reason, "429") || first.Wait.IsFailing {
		t.Errorf("the texts have waited for %+v", first.Wait)
	}
}

func TestRatesAreKept(t *testing.T) {
	for name, limit := range map[string]func(*Model){
		"requests": func(m *Model) { m.RequestsPerMinute = 60 * 20 },
		"tokens":   func(m *Model) { m.TokensPerMinute = 60 * 20 * 2 },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.model.BatchSize = 1
			limit(&f.model)
			f.restart(t.TempDir())

			began := time.Now()
			f.expectVectors(numbered(131)[100:]...) // each has two tokens, and 20 may go at once

			if taken := time.Since(began); taken < 450*time.Millisecond {
				t.Errorf("31 requests have taken %v", taken)
			}
		})
	}
}

func TestOnlyTheTextsThatAModelRefusesAreShortenedOrLeftOut(t *testing.T) {
	f := newFixture(t)
	f.restart(t.TempDir())
	f.server.SetIntercept(func(w http.ResponseWriter, r modeltest.Request) bool {
		isBad := func(text string) bool { return len(text) > 600 || text == "poison" }
		if r.Format != "" || slices.ContainsFunc(r.Input, isBad) {
			http.Error(w, "no", http.StatusBadRequest)
			return true
		}
		return false
	})
	long := strings.Repeat("é", 1000)

	results := f.embed(append(numbered(5), long, "poison", "last")...)

	if r := results[5]; r.State != Shortened || !bytes.Equal(r.Vector, vectorOf(long[:500])) {
		t.Errorf("the long text has %v", r)
	}
	if r := results[6]; r.State != Refused || r.Vector != nil {
		t.Errorf("the refused text has %v", r)
	}
	f.expectVectors(append(numbered(5), "last")...)
	f.expectEachEmbeddedOnce()
}

func bytesIn(r modeltest.Request) int { return len(strings.Join(r.Input, "")) }

func TestABatchStaysBelowTheTokensOfAMinute(t *testing.T) {
	f := newFixture(t)
	f.model.TokensPerMinute = 600
	f.restart(t.TempDir())
	sizes := make(chan int, 8)
	f.server.SetIntercept(func(_ http.ResponseWriter, r modeltest.Request) bool {
		sizes <- bytesIn(r)
		return false
	})
	texts := numbered(8)
	for i := range texts {
		texts[i] += strings.Repeat("x", 500)
	}

	<-f.store.opened
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond) // the later batches have to wait for long
	defer cancel()
	f.Embed(ctx, f.request(texts...))

	if tokens := <-sizes / BytesPerToken; tokens > f.model.TokensPerMinute {
		t.Errorf("the first request has %d tokens", tokens)
	}
}

func TestABatchAboveTheLimitOfTheAccountIsSplit(t *testing.T) {
	f := newFixture(t)
	f.restart(t.TempDir())
	f.server.SetIntercept(func(w http.ResponseWriter, r modeltest.Request) bool {
		isTooLarge := bytesIn(r) > 15
		if isTooLarge {
			http.Error(w, `{"error":{"message":"Request too large for m on tokens per min (TPM)"}}`, http.StatusTooManyRequests)
		}
		return isTooLarge
	})

	f.expectVectors(numbered(8)...)
}

func TestOnlyATextThatAlwaysCausesAServerErrorIsLeftOut(t *testing.T) {
	f := newFixture(t)
	f.restart(t.TempDir())
	var unluckyRequests atomic.Int32
	f.server.SetIntercept(func(w http.ResponseWriter, r modeltest.Request) bool {
		isUnlucky := slices.Equal(r.Input, []string{"unlucky"}) && unluckyRequests.Add(1) < maxServerErrors
		fails := isUnlucky || slices.Contains(r.Input, "poison")
		if fails {
			http.Error(w, "json: unsupported value: NaN", http.StatusInternalServerError)
		}
		return fails
	})

	results := f.embed(append(numbered(5), "poison")...)

	if r := results[5]; r.State != Refused {
		t.Errorf("the text has %v", r)
	}
	f.expectVectors(numbered(5)...)
	f.expectVectors("unlucky")
}

func TestTextsWaitWhileAModelIsBroken(t *testing.T) {
	respond := func(status int, body string) modeltest.Intercept {
		return func(w http.ResponseWriter, r modeltest.Request) bool {
			w.WriteHeader(status)
			fmt.Fprint(w, strings.NewReplacer("TEXT", r.Input[0], "KEY", r.Authorization).Replace(body))
			return true
		}
	}

	for want, intercept := range map[string]modeltest.Intercept{
		"400 Bad Request: no Penstock with Bearer [hidden]": respond(400, `{"error":{"message":"no TEXT with KEY"}}`),

		"Check its api_key":         respond(401, "TEXT KEY"),
		"500":                       respond(500, "TEXT"),
		"503":                       respond(503, "TEXT"),
		"one embedding for each":    respond(200, "<html>TEXT"),
		"has returned 2 dimensions": respond(200, `{"data":[{"embedding":[1,2]}]}`),
		"no list of 1 to":           respond(200, `{"data":[{"embedding":"TEXT"}]}`),
		"NaN":                       respond(200, `{"data":[{"embedding":"AADAfwAAwH8AAMB/"}]}`),
		"an index twice":            respond(200, `{"data":[{"index":1,"embedding":[1,2,3]}]}`),
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			f.restart(t.TempDir())
			f.server.SetIntercept(intercept)

			response := f.Embed(t.Context(), f.request("private!"))

			reason := response.Wait.Reason
			isLeaking := strings.Contains(reason, "private") || strings.Contains(reason, "sesame")
			if response.Results[0].State != Pending || !strings.Contains(reason, want) || isLeaking {
				t.Errorf("the response is %+v", response)
			}
			f.server.SetIntercept(nil)
			f.SetModels(nil) // ends the backoff
			f.SetModels(map[string]Model{"small": f.model})
			f.expectVectors("private!")
		})
	}
}

func TestTextsOfAnEarlierModelAreNotEmbedded(t *testing.T) {
	f := newFixture(t)
	f.restart(t.TempDir())
	f.expectVectors("known")
	other := f.model
	other.Name, other.Version = "other", "2"

	f.SetModels(map[string]Model{"small": other})
	results := f.embed("known", "new")

	if results[0].State != Embedded || results[1].State != Obsolete || f.server.Requests() != 1 {
		t.Errorf("the results are %v after %d requests", results, f.server.Requests())
	}
}

func TestCleanupRemovesOnlyOldUnusedVectors(t *testing.T) {
	f := newFixture(t)
	f.restart(t.TempDir())
	f.expectVectors("used", "unused")
	list := func(_ context.Context, each func(tablestream.TextHash)) error {
		each(streamformat.HashText(f.model.ID(), "used"))
		return nil
	}
	failing := func(context.Context, func(tablestream.TextHash)) error { return errors.New("the source is away") }

	ofFailure, _ := f.CleanUp(t.Context(), failing, 0)
	ofRecent, _ := f.CleanUp(t.Context(), list, time.Hour)
	ofOld, err := f.CleanUp(t.Context(), list, 0)

	if ofFailure != 0 || ofRecent != 0 || ofOld != 1 || err != nil {
		t.Errorf("the cleanups have removed %d, %d and %d vectors: %v", ofFailure, ofRecent, ofOld, err)
	}
	f.restart(t.TempDir())
	f.expectVectors("used", "unused")
	if embedded := f.server.Embedded(); embedded["used"] != 1 || embedded["unused"] != 2 {
		t.Errorf("the texts were embedded %v times", embedded)
	}
}

// The record is that of docs/internals/formats/vectors.md.
func TestVersion1OfTheStoreOpens(t *testing.T) {
	f := newFixture(t)
	vector := []byte{0, 0, 0x80, 0x3f, 0, 0, 0, 0x40, 0, 0, 0x40, 0x40}
	key := []byte("\x7b\xbb\x88\x71\x89\x3c\x6f\x86\x9d\x43\x50\x1b\xfd\xd4\x25\xfb")
	f.topic.records = []Record{{Key: key, Value: append([]byte{1, 1, 0, 0, 1, 0x9b, 0, 0, 0, 0}, vector...)}}
	f.restart(t.TempDir())

	if result := f.embed("a")[0]; !bytes.Equal(result.Vector, vector) || f.server.Requests() != 0 {
		t.Errorf("the result is %v after %d requests", result, f.server.Requests())
	}
}

func TestAHostThatIsNotAllowedGetsNoRequest(t *testing.T) {
	server := modeltest.Start(dimensions)
	defer server.Close()
	none, err := httpclient.ParseAllowlist(httpclient.TenantAllowlistKey, []string{"127.0.0.2"})
	if err != nil {
		t.Fatal(err)
	}

	client, err := NewClient(Endpoint{URL: server.URL, Allowlist: none})
	if err == nil {
		_, err = client.Probe(t.Context())
	}

	if err == nil || !strings.Contains(err.Error(), httpclient.TenantAllowlistKey) || server.Requests() != 0 {
		t.Errorf("the error is %v after %d requests", err, server.Requests())
	}
}
