package erasure

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
	"unique"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/requests/erasures"
	"github.com/penstockio/penstock/internal/pipeline/sink/abilities"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
)

// history is a target with one table, whose columns are id, a and b. A null has no entry in a row.
type history struct {
	replica.Scanner
	rows   []map[string]string
	hasKey bool
	crash  func() bool // is asked before each row is removed; may be nil
}

const oldTime, recentTime = "2020-01-01T00:00:00Z", "2030-01-01T00:00:00Z"

var limit, errCrash = time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC), errors.New("a crash")

// newHistory returns a history with events such as "u id=1 a=x unavailable=b". They are old unless they have a ts.
func newHistory(hasKey bool, events ...string) *history {
	h := &history{hasKey: hasKey}
	for i, event := range events {
		row := map[string]string{"row_number": strconv.Itoa(i + 1), "op": event[:1], "ts": oldTime}
		for _, field := range strings.Fields(event)[1:] {
			name, value, _ := strings.Cut(field, "=")
			row[name] = value
		}
		h.rows = append(h.rows, row)
	}
	return h
}

func (h *history) table() *Table {
	shape := &shapes.Shape{}
	for i, name := range []string{"id", "a", "b", "row_number", "op", "ts", "unavailable"} {
		c := shapes.Column{ID: i, Name: name, Source: name, Schema: tablestream.Schema{Schema: connectapi.StringSchema}}
		if c.FormerNames = []string{"old_" + name}; i > 2 {
			c.Role = replica.Role(name)
		}
		shape.Columns = append(shape.Columns, c)
	}
	if h.hasKey {
		shape.SourceKey = []int{0}
	}

	t := &Table{Table: shape.Table(), Target: abilities.Of(h), Shape: shape, Mode: replica.History, LastNumber: 1000}
	t.Key = shape.Key()
	return t
}

func (h *history) Scan(
	_ context.Context, _ *replica.Table, columns []replica.Column, _ *tablescan.Filter, emit func(*tablescan.Row) error,
) error {
	for _, stored := range slices.Backward(h.rows) { // the worst order for a removal that is interrupted
		var row tablescan.Row
		for _, c := range columns {
			if text, isSet := stored[c.Name]; isSet {
				row.Add(append(row.Buffer(), text...))
			} else {
				row.AddNull()
			}
		}
		if err := emit(&row); err != nil {
			return err
		}
	}
	return nil
}

func (h *history) RemoveRows(_ context.Context, r *replica.Removal) error {
	for _, key := range r.Keys.Rows {
		if h.crash != nil && h.crash() {
			return errCrash
		}
		in := connectapi.NewReader(key)
		number := string(in.Bytes())
		h.rows = slices.DeleteFunc(h.rows, func(row map[string]string) bool { return row["row_number"] == number })
	}
	return nil
}

func (h *history) numbers() (numbers string) {
	for _, row := range h.rows {
		numbers += row["row_number"]
	}
	return numbers
}

// replay returns the table that the history gives.
func (h *history) replay() string {
	var rows [][3]string
	for _, event := range h.rows {
		row := [3]string{event["id"], event["a"], event["b"]}
		at := slices.IndexFunc(rows, func(other [3]string) bool { return other == row || h.hasKey && other[0] == row[0] })
		if at >= 0 && (h.hasKey || event["op"] == opDelete) {
			for i, name := range []string{"a", "b"} {
				if strings.Contains(event["unavailable"], name) {
					row[i+1] = rows[at][i+1]
				}
			}
			rows = slices.Delete(rows, at, at+1)
		}

		if event["op"] == opTruncate {
			rows = nil
		} else if event["op"] != opDelete {
			rows = append(rows, row)
		}
	}
	slices.SortFunc(rows, func(a, b [3]string) int { return slices.Compare(a[:], b[:]) })
	return fmt.Sprint(rows)
}

func TestExpiryLeavesOnlyWhatAReplayNeeds(t *testing.T) {
	for events, want := range map[string]string{
		"r id=1; u id=1; r id=2; d id=2; r id=3":                                     "25",
		"r id=1; u id=1; d id=1 ts=" + recentTime:                                    "23",
		"r id=1; t; r id=1; t; r id=1":                                               "45",
		"r id=1; t ts=" + recentTime + "; u id=1":                                    "123",
		"c id=1; u id=1; u id=1 unavailable=old_a; u id=1 unavailable=a":             "24",
		"c id=1; u id=1 unavailable=a; u id=1 unavailable=b; u id=1 unavailable=a,b": "234",
		"c id=1; u id=1; u id=1 unavailable=forgotten; u id=1 unavailable=a":         "234",
	} {
		h := newHistory(true, strings.Split(events, "; ")...)

		if _, err := h.table().Expire(t.Context(), limit); err != nil || h.numbers() != want {
			t.Errorf("%s: the rows %s are left, want %s; the error is %v", events, h.numbers(), want, err)
		}
	}
}

func TestAHistoryGivesTheSameTableAfterEachCrashOfAnExpiry(t *testing.T) {
	defer func(usual int64) { maxEventsOfScan = usual }(maxEventsOfScan)
	maxEventsOfScan = 10

	for seed := range uint64(300) {
		random, hasKey := rand.New(rand.NewPCG(seed, 0)), seed%2 == 0
		var events []string
		for i := range 40 {
			event := fmt.Sprintf("%c id=%d", "ccd"[random.IntN(3)], random.IntN(4))
			if hasKey && event[0] == 'c' {
				forms := []string{" a=N b=N", " a=N unavailable=b", " b=N unavailable=a", " unavailable=a,b"}
				event += strings.ReplaceAll(forms[random.IntN(4)], "N", strconv.Itoa(i))
			}
			if random.IntN(30) == 0 {
				event = opTruncate
			}
			if i > 32 && random.IntN(2) == 0 {
				event += " ts=" + recentTime
			}
			events = append(events, event)
		}
		h := newHistory(hasKey, events...)
		h.crash = func() bool { return random.IntN(3) == 0 }
		want := h.replay()

		for err := errCrash; errors.Is(err, errCrash); {
			if _, err = h.table().Expire(t.Context(), limit); h.replay() != want || err != nil && !errors.Is(err, errCrash) {
				t.Fatalf("seed %d: the history gives %s, want %s; the error is %v", seed, h.replay(), want, err)
			}
		}
	}
}

func TestForgettingLeavesCurrentRowsAndNamesThem(t *testing.T) {
	keys := []tablescan.Tuple{tablescan.TupleOf([]byte("1"))}
	own := erasures.Match{Fields: []erasures.Field{{Name: "id"}}, Keys: keys}
	inArray := erasures.Match{Path: []string{"a"}, Fields: own.Fields, Keys: keys}
	byJoin := erasures.Match{Path: []string{"a"}, Fields: []erasures.Field{{Name: "b", IsOfParent: true}}, Keys: keys}

	for _, c := range []struct {
		match                 erasures.Match
		events, want, problem string
	}{
		{own, "r id=1; r id=2; t; r id=1; u id=1; d id=1", "23", ""},
		{own, "c id=1; d id=1; c id=1", "3", "1 of its current rows"},
		{own, "r a=x; t; r id=1; d id=1", "12", "1 of its rows lack"},
		{inArray, `r id=7 a=["{\"id\":\"2\"}","{\"id\":\"1\"}"]; u id=7 a=["{\"id\":\"2\"}"]; u id=7 a=[]`, "23", ""},
		{byJoin, `r id=7 b=1 a={"name":null}; r id=8 b=2 a={"name":"x"}; u id=7 b=1`, "23", ""},
	} {
		h, place := newHistory(true, strings.Split(c.events, "; ")...), erasures.Place{Matches: []erasures.Match{c.match}}

		err := h.table().Forget(t.Context(), place)
		left, surveyErr := h.table().Survey(t.Context(), place)

		hasProblem := strings.HasPrefix(left.Problem, c.problem) && (left.Problem == "") == (c.problem == "")
		if err = errors.Join(err, surveyErr); err != nil || h.numbers() != c.want || left.Rows != 0 || !hasProblem {
			t.Errorf("%s: the rows %s are left, want %s; the survey has %+v, %v", c.events, h.numbers(), c.want, left, err)
		}
	}
}

func TestForgettingReportsRowsFromBeforeTheirKeyWasHashed(t *testing.T) {
	gone, other := strings.Repeat("a1", 32), strings.Repeat("b2", 32)
	match := erasures.Match{Fields: []erasures.Field{{Name: "id"}}, Keys: []tablescan.Tuple{tablescan.TupleOf([]byte(gone))}}
	place := erasures.Place{SecretID: "s", Matches: []erasures.Match{match}}
	h := newHistory(true, "r id=ada", "t", "r id="+gone, "r id="+other, "d id="+gone)
	table := h.table()
	table.Shape.SecretID = place.SecretID

	err := h.table().Forget(t.Context(), place)
	left, surveyErr := table.Survey(t.Context(), place)

	if err = errors.Join(err, surveyErr); err != nil || h.numbers() != "124" || !strings.HasPrefix(left.Problem, "1 of its") {
		t.Errorf("the rows %s are left, want 124; the survey has %+v, %v", h.numbers(), left, err)
	}
}

func TestASurveyNamesTheKeysThatItHasNotSeen(t *testing.T) {
	h := newHistory(true, "r id=1", "r id=42", "d id=42")
	match := erasures.Match{Fields: []erasures.Field{{Name: "id"}}}
	for _, id := range []string{"42", "4222", "42", "7"} {
		match.Keys = append(match.Keys, tablescan.TupleOf([]byte(id)))
	}

	found, err := h.table().Survey(t.Context(), erasures.Place{Matches: []erasures.Match{match}, KeyCount: 4})

	if err != nil || !slices.Equal(found.Unseen, []int{2, 4}) {
		t.Errorf("the survey gives %+v and %v, want the unseen keys 2 and 4", found, err)
	}
}

func TestAnUnavailableColumnIsFoundByItsStyledFormerName(t *testing.T) {
	columns := []shapes.Column{{Name: "id"}, {Name: "body", FormerNames: []string{"BigText"}}}
	history := &Table{Shape: &shapes.Shape{Columns: columns}, Names: "snake_case"}

	if surely, _ := history.columnsLackingIn(event{unavailable: unique.Make("big_text")}); !slices.Equal(surely, []int{1}) {
		t.Errorf("the event lacks the columns %v", surely)
	}
}

func TestForgettingCountsRowsWithAnotherSpellingOfTheKey(t *testing.T) {
	match := erasures.Match{Fields: []erasures.Field{{Name: "id"}}, Keys: []tablescan.Tuple{tablescan.TupleOf([]byte("ada"))}}
	place := erasures.Place{Matches: []erasures.Match{match}}
	h := newHistory(true, "r id=Ada", "r id=padded", "r id=adam", "t", "r id=ada", "d id=ada")
	h.rows[1]["id"] = "ada  "

	err := h.table().Forget(t.Context(), place)
	left, surveyErr := h.table().Survey(t.Context(), place)

	if err = errors.Join(err, surveyErr); err != nil || h.numbers() != "1234" || left.SimilarRows != 2 {
		t.Errorf("the rows %s are left; the survey has %+v, %v", h.numbers(), left, err)
	}
}
