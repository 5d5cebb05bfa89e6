package http

import (
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/acceptance"
	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/internal/test/tier"
)

// manifestOf returns a manifest with one stream.
func manifestOf(url, fields string) string {
	return fmt.Sprintf(`streams: [{name: orders, interval: 1ms, url: %q, %s}]`, url, fields)
}

const orderFields = `records: /data, key: /id, cursor: {field: /updated, order: ascending}, paging: {type: token, next: /next, parameter: page}`

func TestSourcePassesTheAcceptanceSuite(t *testing.T) {
	tier.In(t, tier.Full)
	api := &orderAPI{pageSize: 7}
	s := startServer(t, api.respond)

	acceptance.Run(t, acceptance.Source{
		Binary:    plugintest.Build(t, pluginPackage),
		Connector: "http-source",
		Config:    map[string]string{"manifest": manifestOf(s.URL+"?after=${cursor}", orderFields)},
		Wrong:     map[string]string{"manifest": "streams: []"},
		WrongKey:  "manifest",
		Produce:   func(_ *testing.T, _, n int) { api.add(n, 1) },
		Want:      func(i int) string { return fmt.Sprintf(`{"id":%d,"updated":%d}`, i, i+1) },
	})
}

// reader runs a task in the test's process.
type reader struct {
	connectapi.SourceContext
	t    *testing.T
	task *poller
}

func (*reader) Committed() map[connectapi.Partition]connectapi.Offset { return nil }
func (*reader) Log() *slog.Logger                                     { return slog.New(slog.DiscardHandler) }
func (*reader) ReportActivity(string)                                 {}

func newReader(t *testing.T, manifest string, settings ...string) *reader {
	r := &reader{t: t}
	task, err := openSource(t.Context(), decode[SourceConfig](t, append(settings, "manifest="+manifest, "retry.backoff.ms=1")...), r)
	must(t, err)
	r.task = task.(*poller)
	t.Cleanup(r.task.client.transport.CloseIdleConnections)
	return r
}

// read calls Read several times. It returns the keys, and between them the stored cursors in brackets.
func (r *reader) read(times int) (string, error) {
	b := connectapi.NewBatch(connectapi.NewCatalog())
	var err error
	for i := 0; i < times && err == nil; i++ {
		err = r.task.Read(r.t.Context(), b)
	}

	var words []string
	rows, marks := connectapi.NewReader(b.Encoded()), b.Marks()
	for i := 0; i <= b.Len(); i++ {
		for ; len(marks) > 0 && marks[0].RowsBefore == i; marks = marks[1:] {
			cursor, _ := marks[0].Offset.Text("cursor")
			words = append(words, "["+cursor+"]")
		}
		if i < b.Len() {
			row := connectapi.NewReader(rows.Rest())
			rows.SkipRow()
			_, _, _, _ = row.Uvarint(), row.Uvarint(), row.Uvarint(), row.Uvarint() // size, route, time and offset
			words = append(words, string(row.Blob()))
		}
	}
	return strings.Join(words, " "), err
}

func (r *reader) expect(times int, want string) {
	r.t.Helper()
	if got, err := r.read(times); got != want || err != nil {
		r.t.Errorf("got %q, %v, %v; want %q", got, err, r.task.status.Conditions(), want)
	}
}

// respondWith gives the responses in their order, and then the last again. A line before the body is the header Link.
func respondWith(responses ...string) func(http.ResponseWriter, received, int) {
	return func(w http.ResponseWriter, _ received, n int) {
		body := responses[min(n, len(responses)-1)]
		if link, rest, hasLink := strings.Cut(body, "\n"); hasLink {
			w.Header().Set("Link", link)
			body = rest
		}
		fmt.Fprint(w, body)
	}
}

func TestEachTypeOfPagingReadsAllPages(t *testing.T) {
	const first, second = `"d": [{"k": "a"}, {"k": "b&"}]`, `"d": [{"k": "c"}]`
	for _, c := range []struct {
		fields              string
		responses, requests []string
	}{
		{
			`paging: {type: link}`,
			[]string{"</v?p=2>; rel=next\n{" + first + "}", "{" + second + "}"},
			[]string{"GET /v ", "GET /v?p=2 "},
		}, {
			`paging: {type: url, next: /a~1b.c}`,
			[]string{`{"a/b.c": "?p=2", ` + first + "}", `{"a/b.c": null, ` + second + "}"},
			[]string{"GET /v ", "GET /v?p=2 "},
		}, {
			`paging: {type: token, next: /d/-/k, more: /more, parameter: after}`,
			[]string{`{"more": true, ` + first + "}", `{"more": false, ` + second + "}"},
			[]string{"GET /v ", "GET /v?after=b%26 "},
		}, {
			`paging: {type: number, parameter: p}`,
			[]string{"{" + first + "}", "{" + second + "}", `{"d": []}`},
			[]string{"GET /v?p=1 ", "GET /v?p=2 ", "GET /v?p=3 "},
		}, {
			`paging: {type: offset}, body: '{"from": ${page}}'`,
			[]string{"{" + first + "}", "{" + second + "}", `{"d": null}`},
			[]string{`POST /v {"from": 0}`, `POST /v {"from": 2}`, `POST /v {"from": 3}`},
		},
	} {
		s := startServer(t, respondWith(c.responses...))

		newReader(t, manifestOf(s.URL+"/v", "records: /d, key: /k, "+c.fields)).expect(len(c.requests), "a b& c []")

		expectLines(t, s.lines(), c.requests...)
	}
}

func TestCursorWaitsForEqualValuesAndEachIsSentOnce(t *testing.T) {
	api := &orderAPI{pageSize: 4}
	r := newReader(t, manifestOf(startServer(t, api.respond).URL+"?since=${cursor}", orderFields))

	api.add(7, 3)
	r.expect(1, "0 1 2 [1] 3")
	r.expect(3, "4 5 [2] 6 [3]")

	api.add(3, 3)
	r.expect(3, "7 8 9 [4]")
}

func TestDescendingCursorMovesAtTheEndAndStopsThePaging(t *testing.T) {
	const early, middle, late = `"2026-01-01T12:00:00+02:00"`, `"2026-01-01T11:00:00Z"`, `"2026-01-01T11:00:00.5Z"`
	pageOf := func(key, at string) string { return fmt.Sprintf(`[{"k": %q, "at": %s}]`, key, at) }
	a, b, c := pageOf("a", early), pageOf("b", middle), pageOf("c", late)
	s := startServer(t, respondWith(b, a, "[]", c, b, a))
	r := newReader(t, manifestOf(s.URL, `key: /k, cursor: {field: /at, order: descending}, paging: {type: number, parameter: p}`))

	r.expect(3, "b a [2026-01-01T11:00:00Z]")
	r.expect(3, "c [2026-01-01T11:00:00.5Z]")
}

func TestEndlessPagingFailsTheTask(t *testing.T) {
	for fields, respond := range map[string]func(http.ResponseWriter, received, int){
		`paging: {type: link}`:                 respondWith("</a>; rel=next\n[]", "</b>; rel=next\n[]", "</a>; rel=next\n[]"),
		`paging: {type: number, parameter: p}`: respondWith("[1]"),
		`paging: {type: token, next: /n, parameter: p, max_pages: 5}`: func(w http.ResponseWriter, _ received, n int) {
			fmt.Fprintf(w, `{"n": %d}`, n)
		},
	} {
		_, err := newReader(t, manifestOf(startServer(t, respond).URL, fields)).read(5)

		if connectapi.KindOf(err) != connectapi.Data || !strings.Contains(err.Error(), "paging") {
			t.Errorf("%s: got %v", fields, err)
		}
	}
}

func TestBadResponsesAreReportedAndSkipNothing(t *testing.T) {
	other := startServer(t, nil)
	for response, want := range map[string]string{
		`<html>`:                               "not JSON",
		`{"d": [{"k": 1, "at": 1}`:             "not JSON",
		"{\"d\": [{\"k\": \"\xff\"}]}":         "UTF-8",
		strings.Repeat("[", 100_000):           "not JSON",
		strings.Repeat(" ", 200_001):           "http.response.max.bytes",
		`{"error": 1}`:                         "(records)",
		`{"d": [{"k": 1, "at": 1}, {"k": 2}]}`: "record 2 of a page has no value at /at",
		`{"d": [{"at": 1}]}`:                   "(key)",

		`{"d": [{"k": 1, "at": 10}, {"k": 2, "at": 9}]}`: "cursor.order",
		"<" + other.URL + ">; rel=next\n{\"d\": []}":     "another scheme, host or port",
	} {
		s := startServer(t, respondWith(response, `{"d": [{"k": 1, "at": 1}]}`))
		r := newReader(t, manifestOf(s.URL, `records: /d, key: /k, cursor: {field: /at, order: ascending}, paging: {type: link}`),
			"http.response.max.bytes=200000")

		r.expect(1, "")
		conditions := fmt.Sprint(r.task.status.Conditions())
		r.expect(1, "1 [1]")

		if !strings.Contains(conditions, want) || len(r.task.status.Conditions()) > 0 || len(other.all()) > 0 {
			t.Errorf("%.50s: got %s, and then %v", response, conditions, r.task.status.Conditions())
		}
	}
}

func TestStreamGoesOnAtItsPageAfterAHang(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	api := &orderAPI{pageSize: 1}
	api.add(2, 1)
	s := startServer(t, func(w http.ResponseWriter, r received, n int) {
		switch n {
		case 1:
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		case 2:
			w.WriteHeader(http.StatusTooManyRequests)
		default:
			api.respond(w, r, n)
		}
	})

	newReader(t, manifestOf(s.URL, orderFields), "http.timeout=3").expect(4, "0 [1] 1 [2]")

	expectLines(t, s.lines(), "GET / ", "GET /?page=1 ", "GET /?page=1 ", "GET /?page=1 ")
}

func TestMistakesInAManifestAreNamed(t *testing.T) {
	for fields, want := range map[string]string{
		`recrods: /a`:       "there is no field recrods",
		`records: data`:     "JSON Pointer",
		`headers: s3cret`:   "line 1",
		`topic: a b`:        "no name of a topic",
		`body: '${now}'`:    "only placeholders",
		`body: '${cursor}'`: "cursor.field",
		`cursor: {field: /a}, paging: {type: link}`: "cursor.order",
		`paging: {type: pages}`:                     "paging.type",
		`paging: {type: url}`:                       "paging.next",
		`paging: {type: number}`:                    "paging.parameter",
	} {
		_, err := parseManifest([]byte(manifestOf("http://127.0.0.1:1", fields)), nil)

		if text := fmt.Sprint(err); !strings.Contains(text, want) || strings.Contains(text, "s3cret") {
			t.Errorf("%s: got %v", fields, err)
		}
	}
}
