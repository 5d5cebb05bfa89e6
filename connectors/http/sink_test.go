package http

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/acceptance"
	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/connectors/internal/sinktest"
	"github.com/penstockio/penstock/internal/test/tier"
)

func text(s string) connectapi.Value { return connectapi.NewValue(connectapi.StringSchema, []byte(s)) }

func values(texts ...string) (records []sinktest.Record) {
	for _, s := range texts {
		records = append(records, sinktest.Record{Value: text(s)})
	}
	return records
}

func startSink(t testing.TB, settings ...string) *sinktest.Task {
	config := sinktest.With(map[string]string{"retry.backoff.ms": "1"}, settings...)
	return sinktest.Start(t, pluginPackage, "http-sink", "events", config)
}

func expectLines(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func refuseBad(w http.ResponseWriter, r received, _ int) {
	if strings.Contains(r.body, "bad") {
		http.Error(w, "not so", http.StatusUnprocessableEntity)
	}
}

func TestSinkPassesTheAcceptanceSuite(t *testing.T) {
	tier.In(t, tier.Full)
	s := startServer(t, refuseBad)

	acceptance.Run(t, acceptance.Sink{
		Binary:    plugintest.Build(t, pluginPackage),
		Connector: "http-sink",
		Config:    map[string]string{"http.url": s.URL, "batching.enabled": "true", "http.max.in.flight": "3"},
		Wrong:     map[string]string{"http.url": s.URL + "/${nothing}"},
		WrongKey:  "http.url",
		Bad:       func() (_, value connectapi.Value) { return value, text("bad") },
		Check: func(t *testing.T, n int) {
			accepted := strings.Join(slices.DeleteFunc(s.lines(), func(line string) bool { return strings.Contains(line, "bad") }), "")
			for i := range n {
				if !strings.Contains(accepted, acceptance.RecordText(i)+"\n") {
					t.Fatalf("record %d is missing", i)
				}
			}
		},
	})
}

func TestBodiesFollowAivensAndConfluentsSettings(t *testing.T) {
	tier.In(t, tier.Full)
	for settings, want := range map[string][]string{
		"http.url=URL": {"POST / a", `POST / {"n":1}`, "POST / 2"},
		"http.url=URL;batching.enabled=true;batch.max.size=2":                           {"POST / a\n{\"n\":1}\n", "POST / 2\n"},
		"http.url=URL;batching.enabled=true;batch.max.bytes=2;batch.suffix=":            {"POST / a", `POST / {"n":1}`, "POST / 2"},
		"http.url=URL;batching.enabled=true;batch.prefix=<;batch.separator= ":           {"POST / <a {\"n\":1} 2\n"},
		"http.api.url=URL/${topic};batch.max.size=5;request.method=put":                 {`PUT /events a,{"n":1},2`},
		"http.api.url=URL;batch.max.size=2;request.body.format=json":                    {`POST / ["a",{"n":1}]`, "POST / [2]"},
		"http.api.url=URL;request.body.format=json;batch.json.as.array=false":           {`POST / "a"`, `POST / {"n":1}`, "POST / 2"},
		"http.url=URL;batching.enabled=true;request.body.format=json;batch.prefix=data": {`POST / data["a",{"n":1},2]`},
	} {
		s := startServer(t, nil)
		task := startSink(t, strings.Split(strings.ReplaceAll(settings, "URL", s.URL), ";")...)

		task.Write(sinktest.Record{Value: text("a")}, sinktest.Record{Value: sinktest.JSON(`{"n":1}`)}, sinktest.Record{}, values("2")[0])

		task.Expect(4)
		expectLines(t, s.lines(), want...)
	}
}

func TestValuesOfRecordsStayInTheirPlaces(t *testing.T) {
	tier.In(t, tier.Full)
	s := startServer(t, func(w http.ResponseWriter, r received, _ int) {
		if r.Method == http.MethodDelete {
			w.WriteHeader(http.StatusNotFound)
		}
	})
	task := startSink(t, "http.api.url="+s.URL+"/users/${key.id}?of=${key.id}", "headers=X-Id: ${key.id}|Accept:a,b",
		"behavior.on.null.values=delete", "auth.type=BASIC", "connection.user=anna", "connection.password=s3")
	withKey := func(key string) sinktest.Record {
		return sinktest.Record{Key: sinktest.JSON("%s", key), Value: text("v")}
	}

	task.Write(withKey(`{"id":"../a&b\r\nX: y"}`), withKey(`{"id":".."}`), withKey(`{"id":null}`), withKey(`{}`),
		sinktest.Record{Key: sinktest.JSON(`{"id":7}`)})

	task.Expect(5, 1, 2, 3)
	expectLines(t, s.lines(), "POST /users/..%2Fa&b%0D%0AX:%20y?of=..%2Fa%26b%0D%0AX%3A+y v", "DELETE /users/7?of=7 ")
	header := s.all()[0].Header
	expectLines(t, slices.Concat(header["X-Id"], header["Accept"], header["Authorization"], header["X"]),
		"../a&b%0D%0AX: y", "a,b", "Basic YW5uYTpzMw==")
}

func TestOnlyRefusedRecordsOfABatchFail(t *testing.T) {
	tier.In(t, tier.Full)
	s := startServer(t, func(w http.ResponseWriter, r received, n int) {
		if strings.Contains(r.body, "poison") {
			w.WriteHeader(http.StatusInternalServerError)
		} else {
			refuseBad(w, r, n)
			_, _ = w.Write(make([]byte, 1<<20))
		}
	})
	task := startSink(t, "http.api.url="+s.URL, "batch.max.size=9", "max.retries=1")

	task.Write(values("a", "bad", "c", "d", "poison")...)

	task.Expect(5, 1, 4)
	isRefused := func(line string) bool { return strings.Contains(line, "bad") || strings.Contains(line, "poison") }
	expectLines(t, slices.DeleteFunc(s.lines(), isRefused), "POST / a", "POST / c", "POST / d")
	if !strings.Contains(task.Failures[1], "422") || !strings.Contains(task.Failures[1], "not so") {
		t.Errorf("the failure is %s", task.Failures[1])
	}
}

func TestSinkWaitsOutOverloadAndHangsWithTheSameIdempotencyKey(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	var askedAt, resumedAt atomic.Pointer[time.Time]
	s := startServer(t, func(w http.ResponseWriter, r received, n int) {
		switch n {
		case 1:
			askedAt.Store(new(time.Now()))
			w.Header().Set("Retry-After", "1") // longer than the worker's longest pause
			w.WriteHeader(http.StatusTooManyRequests)
		case 2:
			resumedAt.Store(new(time.Now()))
			<-r.Context().Done()
		case 3:
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	task := startSink(t, "http.url="+s.URL, "http.timeout=2", "max.retries=0")

	task.Write(values("a", "b", "c")...)

	task.Expect(3)
	keys := map[string]string{}
	for _, r := range s.all() {
		keys[r.Header.Get("Idempotency-Key")] = r.body
	}
	expectLines(t, slices.Compact(s.lines()), "POST / a", "POST / b", "POST / c")
	if pause := resumedAt.Load().Sub(*askedAt.Load()); len(keys) != 3 || pause < time.Second {
		t.Errorf("the keys are %v, and the pause was %v", keys, pause)
	}
}

func TestLanesKeepTheOrderOfEachKey(t *testing.T) {
	tier.In(t, tier.Full)
	s := startServer(t, func(w http.ResponseWriter, _ received, n int) {
		if n%7 == 0 {
			w.WriteHeader(http.StatusBadGateway)
		}
	})
	task := startSink(t, "http.url="+s.URL+"/${key}", "http.max.in.flight=4")
	var records []sinktest.Record
	for i := range 100 {
		records = append(records, sinktest.Record{Key: text(fmt.Sprint(i % 10)), Value: text(fmt.Sprint(i / 10))})
	}

	task.Write(records...)

	byKey := map[string]string{}
	for n, r := range s.all() {
		if n%7 != 0 {
			byKey[r.URL.Path] += r.body
		}
	}
	for key := range 10 {
		expectLines(t, []string{byKey[fmt.Sprint("/", key)]}, "0123456789")
	}
}

func decode[C any](t *testing.T, settings ...string) C {
	definition, err := connectapi.ConfigOf[C]()
	must(t, err)
	cfg, err := connectapi.DecodeConfig[C](definition, sinktest.With(map[string]string{}, settings...))
	must(t, err)
	return cfg
}

// sendOne returns the result of one request.
func sendOne(t *testing.T, s *sender) error {
	return s.send(t.Context(), &s.lanes[0], []message{{address: address{url: s.cfg.URL}}})
}

func newTestSender(t *testing.T, settings ...string) *sender {
	s, err := newSender(decode[SinkConfig](t, settings...), nil)
	must(t, err)
	t.Cleanup(s.client.transport.CloseIdleConnections)
	return s
}

func TestWrongSettingsFailTheTaskAndNoRecord(t *testing.T) {
	for _, code := range []int{301, 401, 403, 404, 405, 415} {
		s := startServer(t, func(w http.ResponseWriter, _ received, _ int) {
			w.Header().Set("Location", "/elsewhere")
			w.WriteHeader(code)
		})

		err := sendOne(t, newTestSender(t, "http.url="+s.URL+"?key=s3cret"))

		if err == nil || connectapi.KindOf(err) != connectapi.System || strings.Contains(err.Error(), "s3cret") || len(s.all()) != 1 {
			t.Errorf("%d: got %v after %q", code, err, s.lines())
		}
	}
}

func TestCertificatesAreVerified(t *testing.T) {
	s := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer s.Close()

	refused := sendOne(t, newTestSender(t, "http.url="+s.URL))
	trusted := sendOne(t, newTestSender(t, "http.url="+s.URL, "http.ssl.trust.all.certs=true"))

	if !strings.Contains(fmt.Sprint(refused), "tls.ca") || trusted != nil {
		t.Errorf("got %v, and with any certificate %v", refused, trusted)
	}
}

func TestTokenIsKeptUntilItIsRejected(t *testing.T) {
	provider := startServer(t, func(w http.ResponseWriter, r received, n int) {
		if id, secret, _ := r.BasicAuth(); id+secret != "mes3" && !strings.Contains(r.body, "client_secret=s3") {
			w.WriteHeader(http.StatusBadRequest)
		}
		fmt.Fprintf(w, `{"access_token": "t%d", "expires_in": "3600"}`, n)
	})
	s := startServer(t, func(w http.ResponseWriter, _ received, n int) {
		if n == 2 {
			w.WriteHeader(http.StatusUnauthorized)
		}
	})
	settings := []string{"http.url=" + s.URL, "auth.type=OAUTH2", "oauth2.token.url=" + provider.URL, "oauth2.client.id=me"}
	sender := newTestSender(t, append(settings, "oauth2.client.secret=s3", "oauth2.client.scope=a b")...)
	inForm := newTestSender(t, append(settings, "oauth2.client.secret=s3", "oauth2.client.authorization.mode=URL")...)

	must(t, errors.Join(sendOne(t, sender), sendOne(t, sender), sendOne(t, sender), sendOne(t, inForm)))
	err := sendOne(t, newTestSender(t, append(settings, "oauth2.client.secret=wrong")...))

	var tokens []string
	for _, r := range s.all() {
		tokens = append(tokens, r.Header.Get("Authorization"))
	}
	expectLines(t, tokens, "Bearer t0", "Bearer t0", "Bearer t0", "Bearer t1", "Bearer t2")
	expectLines(t, provider.lines()[:1], "POST / grant_type=client_credentials&scope=a+b")
	if connectapi.KindOf(err) != connectapi.System || !strings.Contains(fmt.Sprint(err), "oauth2.*") {
		t.Errorf("a wrong secret gives %v", err)
	}
}

func TestMistakesInTheSinksSettingsAreNamed(t *testing.T) {
	for setting, key := range map[string]string{
		"http.url=http://${key}/":        "http.url",
		"http.headers.additional=s3cret": "http.headers.additional",
		"behavior.on.null.values=delete": "behavior.on.null.values",
		"retry.on.status.codes=4xx":      "retry.on.status.codes",
		"http.idempotency.header=a b":    "http.idempotency.header",
		"auth.type=static":               "http.headers.authorization",
		"connection.user=anna":           "connection.user",
		"http.signing.secret=s3cret":     "http.signing.secret",
		"batch.max.size=10":              "batch.max.size",
	} {
		err := validateSink(t.Context(), decode[SinkConfig](t, "http.url=http://127.0.0.1:1", setting))

		if findings, _ := connectapi.FindingsOf(err); len(findings) != 1 || findings[0].Key != key || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s: got %v", setting, findings)
		}
	}
}
