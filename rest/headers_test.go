package rest

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestHeadersAreParsedAndSet(t *testing.T) {
	config := `set X-Frame-Options: DENY, "add Cache-Control: no-cache, no-store", ` +
		`add Cache-Control:private,setDate Expires: 31540000000`
	headers, err := ParseHeaders(config)
	want := []Header{
		{Name: "X-Frame-Options", Value: "DENY"},
		{Name: "Cache-Control", Value: "no-cache, no-store", Add: true},
		{Name: "Cache-Control", Value: "private", Add: true},
		{Name: "Expires", IsDate: true, FromNow: 31540000 * time.Second},
	}
	if d := cmp.Diff(want, headers); err != nil || d != "" {
		t.Fatal(err, d)
	}

	cfg := newConfig(t)
	cfg.Headers = headers
	answer := call(New(cfg, &fakeWorker{isReady: true}).endpoints[0].Handler, "GET", "/connectors", "")

	if h := answer.Header(); h.Get("X-Frame-Options") != "DENY" || len(h["Cache-Control"]) != 2 || answer.Code != 200 {
		t.Error(answer.Code, h)
	}
	if expires, err := http.ParseTime(answer.Header().Get("Expires")); err != nil || !expires.After(time.Now()) {
		t.Errorf("the answer expires at %v (%v)", expires, err)
	}
}

func TestWrongHeadersAreRefused(t *testing.T) {
	for _, config := range []string{
		"X: y", "put X: y", "set X", "set : y", "set X Y: z", "set X: a\nset Y: b",
		`set "X: y`, "setDate X: tomorrow", "set X: \x01", ",",
	} {
		headers, err := ParseHeaders(config)
		if err == nil || !strings.Contains(err.Error(), "response.http.headers.config") {
			t.Errorf("%q: %v %v", config, headers, err)
		}
	}
	if headers, err := ParseHeaders(" "); len(headers) != 0 || err != nil {
		t.Errorf("no headers: %v %v", headers, err)
	}
}

func TestALongPathIsRefused(t *testing.T) {
	handler := New(newConfig(t), &fakeWorker{isReady: true}).endpoints[0].Handler

	if answer := call(handler, "GET", "/subjects/"+strings.Repeat("x", maxPathBytes), ""); answer.Code != 414 {
		t.Errorf("the answer is %d", answer.Code)
	}
}
