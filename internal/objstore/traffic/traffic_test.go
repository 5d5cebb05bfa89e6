package traffic

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestRequestsAreCountedByTheirPrice(t *testing.T) {
	store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		if r.URL.Path == "/bucket/file" && r.Method == http.MethodGet {
			_, _ = io.WriteString(w, "12345")
		}
	}))
	defer store.Close()

	var total Counter
	client := http.Client{Transport: NewTransport(&http.Transport{}, &total)}
	var sum Usage
	for _, c := range []struct {
		method, path, body string
		want               Usage
	}{
		{"PUT", "/bucket/file", "123", Usage{Writes: 1, BytesWritten: 3}},
		{"POST", "/upload/storage/v1/b/bucket/o?alt=json", "1234", Usage{Writes: 1, BytesWritten: 4}},
		{"GET", "/bucket/file", "", Usage{Reads: 1, BytesRead: 5}},
		{"HEAD", "/bucket/file", "", Usage{Reads: 1}},
		{"DELETE", "/bucket/file", "", Usage{Deletes: 1}},
		{"GET", "/bucket/?list-type=2&prefix=a", "", Usage{Writes: 1}},
		{"GET", "/container?comp=list&restype=container", "", Usage{Writes: 1}},
		{"GET", "/storage/v1/b/bucket/o?alt=json&prefix=a", "", Usage{Writes: 1}},
		{"GET", "/storage/v1/b/bucket/o/a%2Fo?alt=json", "", Usage{Reads: 1}},
	} {
		var own Counter
		request, _ := http.NewRequestWithContext(WithCounter(t.Context(), &own), c.method, store.URL+c.path, strings.NewReader(c.body))
		response, err := client.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		_, _ = io.Copy(io.Discard, response.Body)
		_ = response.Body.Close()

		if sum = sum.Plus(c.want); own.Usage() != c.want || total.Usage() != sum {
			t.Errorf("%s %s counts as %+v of %+v, want %+v of %+v", c.method, c.path, own.Usage(), total.Usage(), c.want, sum)
		}
	}
}

func TestTheLimitHalvesOnceForABurstOfThrottledRequestsAndRecovers(t *testing.T) {
	l := limiter{limit: MaxInFlight}
	var tickets []ticket
	for range MaxInFlight {
		ticket, _ := l.acquire(t.Context())
		tickets = append(tickets, ticket)
	}

	for _, ticket := range tickets {
		l.release(ticket, true)
	}
	if l.limit != MaxInFlight/2 {
		t.Fatalf("the limit is %d after one burst, want %d", l.limit, MaxInFlight/2)
	}

	for range MaxInFlight * MaxInFlight {
		ticket, _ := l.acquire(t.Context())
		l.release(ticket, false)
	}
	if l.limit != MaxInFlight {
		t.Fatalf("the limit is %d after many successes, want %d", l.limit, MaxInFlight)
	}
}

func TestNoRequestBeginsAboveTheLimit(t *testing.T) {
	seed := rand.Uint64()
	t.Log("seed", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	ended, cancel := context.WithCancel(t.Context())
	cancel()

	l := limiter{limit: MaxInFlight}
	var inFlight []ticket
	for range 20_000 {
		if len(inFlight) > 0 && random.IntN(5) < 2 {
			l.release(inFlight[0], random.IntN(200) == 0)
			inFlight = inFlight[1:]
			continue
		}

		hasRoom := len(inFlight) < l.limit
		switch ticket, err := l.acquire(ended); { // it may succeed if there is room
		case err == nil && hasRoom:
			inFlight = append(inFlight, ticket)
		case !errors.Is(err, context.Canceled):
			t.Fatalf("got %v with %d requests in flight and the limit %d", err, len(inFlight), l.limit)
		}
		if l.inFlight != len(inFlight) || len(l.waiting) > 0 || l.limit < 1 {
			t.Fatalf("%d requests are in flight, but the limiter has %d, %d that wait and the limit %d",
				len(inFlight), l.inFlight, len(l.waiting), l.limit)
		}
	}
}
