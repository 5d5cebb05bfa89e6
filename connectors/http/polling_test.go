package http

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// expectCondition checks that the conditions have a text, or that there are none if that is empty.
func (r *reader) expectCondition(want string) {
	r.t.Helper()
	got := r.task.status.Conditions()
	if !strings.Contains(fmt.Sprint(got), want) || want == "" && len(got) > 0 {
		r.t.Errorf("got the conditions %v, want %q", got, want)
	}
}

func TestCursorThatCannotMoveIsReported(t *testing.T) {
	api := &orderAPI{pageSize: 3}
	api.add(7, 5)
	url := startServer(t, api.respond).URL + "?since=${cursor}"
	r := newReader(t, manifestOf(url, `records: /data, key: /id, cursor: {field: /updated}`))

	r.expect(2, "0 1 2 [1]")
	r.expectCondition("the cursor does not move")

	api.mu.Lock()
	api.pageSize = 10
	api.mu.Unlock()
	r.expect(2, "3 4 5 6 [2]")
	r.expectCondition("")
}

func TestTimesAreComparedByTheirValues(t *testing.T) {
	for earlier, later := range map[string]string{
		"2024-10-27T02:30:00.000+0200":    "2024-10-27T02:10:00.000+0100",
		"2024-10-27 02:30:00+02":          "2024-10-27 02:10:00+01",
		"Wed, 30 Oct 2024 10:00:00 +0000": "Fri, 01 Nov 2024 10:00:00 GMT",
	} {
		if newCursor(earlier).compare(newCursor(later)) >= 0 {
			t.Errorf("%s is not before %s", earlier, later)
		}
	}
}

func TestRecordBelowTheCursorIsSentOnce(t *testing.T) {
	for query, afterRestart := range map[string]string{"": "a", "?since=${cursor}": "a late"} {
		s := startServer(t, respondWith(`[{"k": "a", "at": 5}]`, "[]", `[{"k": "a", "at": 5}, {"k": "late", "at": 4}]`))
		manifest := manifestOf(s.URL+query, `key: /k, cursor: {field: /at}`)

		newReader(t, manifest).expect(5, "a [5] late")

		restarted := newReader(t, manifest)
		restarted.task.streams[0].cursor = newCursor("5")
		restarted.expect(3, afterRestart)
	}
}

func TestFullSetOfSentRecordsStaysBounded(t *testing.T) {
	s := sentSet{polls: map[uint64]int{}}
	for i := range maxRemembered + 1 {
		s.add(fmt.Sprint(i), false)
	}
	size := len(s.polls)
	s.add("newest", true)
	s.endPoll()

	if size != maxRemembered || s.isComplete || !s.add("newest", false) {
		t.Errorf("the set had %d records, and has %d; complete: %t", size, len(s.polls), s.isComplete)
	}
}

func TestLinkToTheNextPageIsEscaped(t *testing.T) {
	s := startServer(t, respondWith(`{"d": [], "n": "/a b?$filter=a eq 'é'&x=%20"}`, `{"d": []}`))

	newReader(t, manifestOf(s.URL, `records: /d, paging: {type: url, next: /n}`)).expect(2, "[]")

	expectLines(t, s.lines(), "GET / ", "GET /a%20b?$filter=a%20eq%20'%C3%A9'&x=%20 ")
}

func TestStatusCanEndCountedPages(t *testing.T) {
	for _, c := range []struct {
		pages, code           int
		body, keys, condition string
	}{
		{1, 404, "", "a [1]", ""},
		{1, 400, `{"code": "rest_post_invalid_page_number"}`, "a [1]", ""},
		{1, 400, "too deep", "a", `page 2: the response has the status 400 Bad Request: "too deep`},
		{0, 404, "", "", "page 1: the response has the status 404"},
	} {
		s := startServer(t, func(w http.ResponseWriter, _ received, n int) {
			if n < c.pages {
				fmt.Fprint(w, `[{"k": "a", "at": 1}]`)
			} else {
				http.Error(w, c.body, c.code)
			}
		})
		r := newReader(t, manifestOf(s.URL, `key: /k, cursor: {field: /at, order: descending}, paging: {type: number, parameter: p}`))

		r.expect(2, c.keys)
		r.expectCondition(c.condition)
	}
}

func TestMistypedPointerToTheNextPageIsReported(t *testing.T) {
	for response, want := range map[string]string{
		`{"d": [], "meta": {"next_page": "b"}}`:      "/meta/next_page",
		`{"d": [], "next_page": null}`:               "",
		`{"d": [], "nextpage": null, "next_run": 1}`: "",
	} {
		s := startServer(t, respondWith(response))
		r := newReader(t, manifestOf(s.URL, `records: /d, paging: {type: token, next: /nextpage, parameter: p}`))

		r.expect(1, "[]")
		r.expectCondition(want)
	}
}

func TestUnreadableResponsesAreToldApart(t *testing.T) {
	for text, want := range map[string]string{"{}\n{}\n": "JSON Lines", strings.Repeat("[", 100_000): "depth", "\xff": "UTF-8"} {
		if err := whyNotJSON(text); !strings.Contains(err.Error(), want) {
			t.Errorf("%.10q: got %.200s", text, err)
		}
	}
}

func TestRateLimitWith403IsWaitedOut(t *testing.T) {
	s := startServer(t, func(w http.ResponseWriter, _ received, _ int) {
		w.Header().Set("Retry-After", "2")
		w.WriteHeader(http.StatusForbidden)
	})
	r := newReader(t, manifestOf(s.URL, "key: /k"))

	_, err := r.task.client.do(t.Context(), request{method: http.MethodGet, url: s.URL, header: http.Header{}})

	if e := connectapi.AsError(err); e.Kind != connectapi.Transient || e.RetryAfter.Seconds() != 2 {
		t.Errorf("got %v", err)
	}
}
