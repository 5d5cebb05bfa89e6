package documents

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/requests/erasures"
)

// shop is a memory whose column reviews.stars has a type. It counts the reviews that are read, and keeps the last documents.
type shop struct {
	*memory
	t     *testing.T
	stars *table.Type

	plan      *Plan
	builder   *Builder
	queue     Queue
	now       time.Time
	documents map[string]string
	emitted   int
	rowsRead  int
}

func newShop(t *testing.T, stars *connectapi.Schema) *shop {
	s := &shop{t: t, stars: table.TypeOf(stars), now: time.Now(), documents: map[string]string{}}
	s.memory = newMemory("products id title", "reviews id product>products author stars", "tags id name",
		"links id product>products tag>tags", "orders id product>products")
	s.tables[1].Columns[3].Schema.Schema = stars
	s.rows["products"] = [][]string{{"hot", "a"}, {"other", "b"}}
	return s
}

func (s *shop) review(values ...string) *sourcedb.Row {
	row := rowOf(values[:3]...)
	text := values[3]
	if text == "NULL" {
		row.Data = connectapi.AppendNull(row.Data)
	} else {
		row.Data = connectapi.AppendNotNull(row.Data)
	}

	switch d, _ := connectapi.ParseDecimal(text); {
	case text == "NULL":
	case s.stars.Kind == table.Float64:
		f, _ := strconv.ParseFloat(text, 64)
		row.Data = connectapi.AppendFloat64(row.Data, f)
	case s.stars.Kind.IsInteger():
		row.Data = connectapi.AppendInt(row.Data, d.Unscaled.Int64())
	default:
		if !s.stars.HasScale {
			row.Data = connectapi.AppendInt(row.Data, int64(d.Scale))
		}
		row.Data = connectapi.AppendBytes(row.Data, connectapi.AppendUnscaled(nil, d.Unscaled))
	}
	row.Ends = append(row.Ends, len(row.Data))
	return row
}

func (s *shop) Read(ctx context.Context, q Query, each func(*sourcedb.Row) error) error {
	if q.Table.Name.Table != "reviews" {
		return s.memory.Read(ctx, q, each)
	}
	for _, values := range s.matches(q) {
		s.rowsRead++
		if err := each(s.review(values...)); err != nil {
			return err
		}
	}
	return nil
}

func (s *shop) addReviews(product string, count int, stars string) {
	for range count {
		s.rows["reviews"] = append(s.rows["reviews"], []string{fmt.Sprintf("%07d", len(s.rows["reviews"])), product, "ada", stars})
	}
}

func (s *shop) use(ruleText, spec string) {
	s.t.Helper()
	p, err := s.memory.plan(ruleText, spec)
	must(s.t, err)
	must(s.t, errors.Join(p.Missing...))
	s.plan, s.builder = p, p.NewBuilder(s)
	s.queue.Use(p)
}

func (s *shop) emit(key, document []byte) error {
	in, schema := connectapi.NewReader(key), s.plan.Definition.RowSchema()
	encoder := table.NewJSONEncoder(table.TypeOf(schema), table.JSONOptions{DecimalsAsText: true})
	text, err := encoder.Append(nil, connectapi.NewValue(schema, document))
	s.documents[in.Text()] = string(text)
	s.emitted++
	return err
}

// load reads some documents as a load does, without the queue.
func (s *shop) load(keys ...string) {
	s.t.Helper()
	var tuples []tablescan.Tuple
	for _, key := range keys {
		tuples = append(tuples, tablescan.TupleOf([]byte(key)))
	}
	must(s.t, s.plan.NewBuilder(s).Refresh(s.t.Context(), tuples, s.emit))
}

func (s *shop) insert(table int, row *sourcedb.Row) {
	s.t.Helper()
	must(s.t, s.queue.Note(Change{Table: s.tables[table].Name, After: row, CommittedMillis: s.now.UnixMilli()}))
	must(s.t, s.queue.Follow(s.t.Context(), s.builder, s.emit))
}

func (s *shop) insertReview(product string) {
	s.addReviews(product, 1, "5")
	s.insert(1, s.review("x", product, "ada", "5"))
}

// work does all that is due now.
func (s *shop) work() {
	s.t.Helper()
	for s.queue.HasTasks() || s.queue.IsGroupReadDue(s.now) {
		if s.queue.HasTasks() {
			must(s.t, s.queue.Advance(s.t.Context(), s.builder, s.emit))
			continue
		}
		r := s.queue.BeginGroupRead(s, s.now)
		must(s.t, r.Run(s.t.Context()))
		s.queue.EndGroupRead(r, s.now)
	}
}

func (s *shop) settle() {
	s.t.Helper()
	for range 3 {
		s.work()
		s.now = s.now.Add(groupInterval)
	}
	if s.queue.IsWaiting() {
		s.t.Fatal("the queue still has work")
	}
}

func (s *shop) expect(key, want string) {
	s.t.Helper()
	if got := s.documents[key]; !strings.Contains(got, want) {
		s.t.Errorf("document %s is %.300s, want one with %s", key, got, want)
	}
}

func productsWith(fields string) string {
	return `{"root": "products", "columns": ["id"], "embed": {` + fields + `}}`
}

const countAndAverage = `"n": {"table": "reviews", "count": true}, "rating": {"table": "reviews", "avg": "stars"}`

func TestAggregatesAreExactInAnyOrderOfTheRows(t *testing.T) {
	variable := connectapi.NewStruct("io.debezium.data.VariableScaleDecimal").
		Field("scale", connectapi.Int32Schema).Field("value", connectapi.BytesSchema).Optional().MustBuild()
	unsigned := connectapi.OptionalInt64Schema.Builder().Parameter("__debezium.source.column.type", "BIGINT UNSIGNED").MustBuild()
	for _, c := range []struct {
		schema       *connectapi.Schema
		values, want string
	}{
		{connectapi.OptionalInt32Schema, "", `"avg":null,"count":0,"list":[],"max":null,"min":null,"sum":null`},
		{connectapi.OptionalInt32Schema, "NULL", `"avg":null,"count":1,"list":[null],"max":null,"min":null,"sum":null`},
		{connectapi.OptionalInt32Schema, "10 NULL -2 9", `"avg":5.666666666666667,"count":4,"list":[10,null,-2,9],"max":10,"min":-2,"sum":17`},
		{connectapi.OptionalInt32Schema, "2147483647 2147483647", `"sum":4294967294`},
		{connectapi.OptionalInt64Schema, "9223372036854775807 9223372036854775806", `"min":9223372036854775806,"sum":"18446744073709551613"`},
		{unsigned, "-1 1", `"max":18446744073709551615,"min":1,"sum":"18446744073709551616"`},
		{connectapi.OptionalFloat64Schema, "1e100 1.5 -1e100", `"sum":1.5`},
		{decimalOf(4, 2).MustBuild(), "99.99 99.99 0.02", `"max":"99.99","min":"0.02","sum":"200.00"`},
		{decimalOf(4, 2).MustBuild(), "-1.00 -1.00 0.00", `"avg":"-0.66666667"`},
		{variable, "10 9.99999999999999999999 0.5", `"max":"10","min":"0.5","sum":"20.49999999999999999999"`},
		{variable, "1.0 1.00 3", `"avg":"1.66666667"`},
	} {
		s := newShop(t, c.schema)
		for value := range strings.FieldsSeq(c.values) {
			s.addReviews("hot", 1, value)
		}
		fields := `"count": {"table": "reviews", "count": true}`
		for _, f := range []function{sumOf, minOf, maxOf, avgOf, listOf} {
			fields += fmt.Sprintf(`, %q: {"table": "reviews", %[1]q: "stars"}`, f)
		}
		s.use("", productsWith(fields))

		s.load("hot")
		first := s.documents["hot"]
		slices.Reverse(s.rows["reviews"])
		s.load("hot")

		s.expect("hot", c.want)
		s.expect("hot", first)
		if want := 2 * len(s.rows["reviews"]); s.rowsRead != want {
			t.Errorf("two loads have read %d rows, want %d", s.rowsRead, want)
		}
	}
}

func TestAggregatesAreOfTheRowsAfterTheirRules(t *testing.T) {
	s := newShop(t, connectapi.OptionalInt32Schema)
	s.rows["reviews"] = [][]string{{"1", "hot", "bo", "1"}, {"2", "hot", "spam", "5"}, {"3", "hot", "al", "3"}}
	s.rows["tags"] = [][]string{{"1", "z"}, {"2", "a"}, {"3", "m"}}
	s.rows["links"] = [][]string{{"1", "hot", "3"}, {"2", "hot", "1"}, {"3", "hot", "gone"}, {"4", "other", "2"}}
	s.use(`[{"match": "reviews", "where": "row.author != 'spam'", "mask": {"author": "hash"}, "add": {"twice": "row.stars * 2"}}]`,
		productsWith(countAndAverage+`, "s": {"table": "reviews", "sum": "twice"}, "who": {"table": "reviews", "list": "author"},
			"t1": {"table": "tags", "through": "links", "list": "name"}, "t2": {"table": "tags", "through": "links", "count": true},
			"t3": {"table": "tags", "through": "links", "list": "name", "order_by": ["name"]}`))

	s.load("hot", "other")

	s.expect("hot", `"n":2,"rating":2.0,"s":"8","t1":["z","m"],"t2":2,"t3":["m","z"]`)
	s.expect("other", `"t1":["a"],"t2":1`)
	var hot struct{ Who []string }
	must(t, json.Unmarshal([]byte(s.documents["hot"]), &hot))
	if len(hot.Who) != 2 || len(hot.Who[0]) != 64 || !slices.Equal(s.plan.Masked, []string{"who"}) {
		t.Errorf("the list has %q, and the masked fields are %q", hot.Who, s.plan.Masked)
	}

	var place erasures.Place
	must(t, s.plan.Locate(&place, s.tables[1].Name, []map[string]string{{"id": "1"}}))
	if !slices.Equal(place.Keyless, []string{"d.who"}) || place.Matches != nil {
		t.Errorf("a review is forgotten in %+v, want only in the list", place)
	}
}

func TestMistakesInAggregatesAreNamed(t *testing.T) {
	s := newShop(t, connectapi.OptionalInt32Schema)
	for field, want := range map[string]string{
		`"sum": "stars"`:                        "masks column stars, so it has no sum",
		`"avg": "stars"`:                        "masks column stars, so it has no avg",
		`"min": "stars"`:                        "masks column stars, so it has no min",
		`"max": "author"`:                       "has no column author, or its rule excludes that. Correct max",
		`"list": "author"`:                      "Correct list",
		`"sum": "id"`:                           "has the type string, but sum needs a number",
		`"count": true, "sum": "id"`:            "both count and sum",
		`"count": true, "columns": ["id"]`:      "remove columns",
		`"count": true, "order_by": ["id"]`:     "remove order_by",
		`"list": "id", "mapping": {"id": {}}`:   "mapping beside embed",
		`"count": true, "through": "elsewhere"`: "there is no table elsewhere",
	} {
		p, err := s.memory.plan(`[{"match": "reviews", "exclude": ["author"], "mask": {"stars": "null"}}]`,
			productsWith(`"a": {"table": "reviews", "count": true}, "f": {"table": "reviews", `+field+`}`))
		if err == nil {
			err = errors.Join(p.Missing...)
		}
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "d.f") {
			t.Errorf("%s: the error is %v, want one with %q", field, err, want)
		}
	}
}

func TestAListCountsTowardMaxBytes(t *testing.T) {
	s := newShop(t, connectapi.OptionalInt32Schema)
	s.addReviews("hot", 2*largeGroupRows, "1")
	s.addReviews("other", 10, "1")
	s.use("", `{"root": "products", "max_bytes": 100, "embed": {"who": {"table": "reviews", "list": "author"}}}`)
	s.builder.LeftOut = NewLeftOut(LeftOutKeys{}, nil)

	s.insertReview("hot")
	s.insertReview("other")
	s.settle()

	s.expect("other", `"who":["ada",`)
	if keys := s.builder.LeftOut.Keys().Keys; s.documents["hot"] != "null" || !slices.Equal(keys, []string{"id=hot"}) {
		t.Errorf("the document is %.100s, and %q are left out", s.documents["hot"], keys)
	}
}

func TestManyChangesOfALargeGroupReadItAFewTimesAndHoldUpNothing(t *testing.T) {
	const reviews, changes = 5 * largeGroupRows, 1000
	s := newShop(t, connectapi.OptionalInt32Schema)
	s.addReviews("hot", reviews, "5")
	s.use("", productsWith(countAndAverage))
	began := s.now.UnixMilli()

	s.insertReview("hot")
	mark := s.queue.Mark()
	s.insertReview("other")
	s.expect("other", `"n":1,`)
	if b := s.queue.Backlog(); s.documents["hot"] != "" || s.queue.HasPassed(mark) || b != (Backlog{1, began}) {
		t.Fatalf("before the group is read, its document is %q, and the backlog %+v", s.documents["hot"], b)
	}

	for range changes - 1 {
		s.work()
		s.now = s.now.Add(10 * time.Second / changes)
		s.insertReview("hot")
	}
	if !s.queue.HasPassed(mark) || s.queue.HasPassed(s.queue.Mark()) || s.queue.Backlog().Documents != 1 {
		t.Errorf("barriers do not follow the reads; the backlog is %+v", s.queue.Backlog())
	}
	s.settle()

	s.expect("hot", fmt.Sprintf(`"n":%d,"rating":5.0`, reviews+changes))
	if s.rowsRead > 5*reviews || s.emitted > 6 {
		t.Errorf("%d rows were read, and %d documents written", s.rowsRead, s.emitted)
	}
}

func TestARequestedReadSurvivesARestart(t *testing.T) {
	s := newShop(t, connectapi.OptionalInt32Schema)
	s.addReviews("hot", largeGroupRows, "5")
	s.use("", productsWith(countAndAverage))
	s.insertReview("hot")
	s.work()
	s.insertReview("hot")

	tasks, canBeStored := s.queue.Tasks()
	stored, _ := json.Marshal(tasks)
	var restored []*Task
	must(t, json.Unmarshal(stored, &restored))
	if s.queue.Clear(); !canBeStored || !s.queue.Restore(restored) {
		t.Fatalf("%s is not restored", stored)
	}
	s.settle()

	s.expect("hot", fmt.Sprintf(`"n":%d,`, largeGroupRows+2))
}

func TestAPostponedChangeOfALargeGroupStaysInTheBacklogUntilItIsRead(t *testing.T) {
	s := newShop(t, connectapi.OptionalInt32Schema)
	s.addReviews("hot", largeGroupRows, "5")
	s.use("", productsWith(countAndAverage))
	s.insertReview("hot")
	s.work()

	const committed = 1234
	s.addReviews("hot", 1, "5")
	must(t, s.queue.Note(Change{Table: s.tables[1].Name, After: s.review("x", "hot", "ada", "5"), CommittedMillis: committed}))
	s.queue.Postpone()
	s.work()

	if b := s.queue.Backlog(); b != (Backlog{1, committed}) {
		t.Errorf("while the document has the old count, the backlog is %+v", b)
	}
	s.settle()
	s.expect("hot", fmt.Sprintf(`"n":%d,`, largeGroupRows+2))
}

func TestEachEditOfAnAggregateChangesTheIdentityOfItsDocuments(t *testing.T) {
	s, fieldOf := newShop(t, connectapi.OptionalInt32Schema), map[string]string{}
	for _, field := range []string{`"count": true`, `"sum": "stars"`, `"min": "stars"`, `"min": "author"`, `"list": "author"`, `"columns": ["id"]`} {
		s.use("", productsWith(`"f": {"table": "reviews", `+field+`}`))

		for _, id := range []string{"epoch " + s.plan.Definition.Epoch, "values " + s.plan.ValuesID, "fields " + s.plan.FieldIDs} {
			if other, isTaken := fieldOf[id]; isTaken {
				t.Errorf("%s and %s both have the %s", field, other, id)
			}
			fieldOf[id] = field
		}
	}
}

// By the ID, a live index gets the values under the former name while it is rebuilt.
func TestARenamedAggregateKeepsItsIDAndAddsNoShards(t *testing.T) {
	s := newShop(t, connectapi.OptionalInt32Schema)
	s.use("", productsWith(countAndAverage))
	before := s.plan.FieldIDs

	s.use("", productsWith(strings.Replace(countAndAverage, `"n"`, `"count"`, 1)))

	if s.plan.FieldIDs != before || slices.Contains(strings.Split(before, ","), "") || s.plan.EmbeddedNames() != nil {
		t.Errorf("the IDs %q have become %q, and the size counts %v", before, s.plan.FieldIDs, s.plan.EmbeddedNames())
	}
}

func TestAReadThatFailsOrMissesAChangeIsRepeated(t *testing.T) {
	s := newShop(t, connectapi.OptionalInt32Schema)
	s.addReviews("hot", largeGroupRows, "5")
	s.use("", productsWith(countAndAverage))
	s.insertReview("hot")

	s.queue.EndGroupRead(s.queue.BeginGroupRead(s, s.now), s.now)
	s.now = s.now.Add(groupInterval)
	r := s.queue.BeginGroupRead(s, s.now)
	must(t, r.Run(t.Context()))
	s.insertReview("hot")
	s.queue.EndGroupRead(r, s.now)
	s.settle()

	s.expect("hot", fmt.Sprintf(`"n":%d,`, largeGroupRows+2))
}

func TestAnOldSummaryDoesNotOutliveAChangeThatTheLogLacks(t *testing.T) {
	s := newShop(t, connectapi.OptionalInt32Schema)
	s.addReviews("hot", largeGroupRows, "5")
	s.use("", productsWith(countAndAverage))
	s.insertReview("hot")
	s.settle()

	s.rows["reviews"] = s.rows["reviews"][:2] // as by a cascade
	s.insert(0, rowOf("hot", "new"))
	s.settle()
	s.expect("hot", `"n":2,`)

	s.insertReview("hot") // the group is small now, so it does not wait
	s.expect("hot", `"n":3,`)
}

func TestDocumentsThatShareALargeGroupShareItsRead(t *testing.T) {
	const reviews, orders = 3 * largeGroupRows, 3 * taskValues
	s := newShop(t, connectapi.OptionalInt32Schema)
	s.addReviews("hot", reviews, "5")
	for i := range orders {
		s.rows["orders"] = append(s.rows["orders"], []string{fmt.Sprintf("%05d", i), "hot"})
	}
	s.use("", `{"root": "orders", "embed": {"p": {"table": "products", "embed": {`+countAndAverage+`}}}}`)

	s.insertReview("hot")
	s.settle()
	s.insertReview("hot")
	s.settle()

	for key := range maps.Keys(s.documents) {
		s.expect(key, fmt.Sprintf(`"n":%d,`, reviews+2))
	}
	if len(s.documents) != orders || s.emitted != 2*orders || s.rowsRead > 3*reviews {
		t.Errorf("%d documents were written %d times, from %d reviews", len(s.documents), s.emitted, s.rowsRead)
	}
}

func TestManyRowsOfAThroughTableAreCountedInPages(t *testing.T) {
	const links = 2*linkPageRows + 7
	s := newShop(t, connectapi.OptionalInt32Schema)
	for i := range links {
		id := fmt.Sprintf("%06d", i)
		s.rows["tags"], s.rows["links"] = append(s.rows["tags"], []string{id, "x"}), append(s.rows["links"], []string{id, "hot", id})
	}
	s.use("", productsWith(`"n": {"table": "tags", "through": "links", "count": true}`))

	s.load("hot")
	s.expect("hot", fmt.Sprintf(`"n":%d}`, links))

	s.rows["tags"] = s.rows["tags"][1:]
	s.insert(2, rowOf("000000", "x"))
	s.settle()
	s.expect("hot", fmt.Sprintf(`"n":%d}`, links-1))
}
