package topics

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/runtime/kafka/table"
)

func readFixture(t *testing.T, name string) []byte {
	t.Helper()
	value, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return value
}

func TestTheRecordOfAStoredCondition(t *testing.T) {
	value := readFixture(t, "condition-v2.json")
	want := StoredCondition{Task: 1, At: 1700000000000, Condition: connectapi.Condition{
		Code:     "value-lost",
		Subject:  connectapi.Subject{Topic: "t", Table: "orders", Column: "price", Setting: "types"},
		Severity: connectapi.SeverityDataLoss,
		Message:  "prices are cut",
		Remedy:   connectapi.Remedy{Action: "configure", Settings: map[string]string{"types": "price:double"}, Statement: "ALTER"},
		Count:    3,
	}}

	got, err := decodeStored(value)

	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Error(err, diff)
	}
	if diff := cmp.Diff(strings.TrimSpace(string(value)), string(encodeStored(want))); diff != "" {
		t.Error(diff)
	}
}

func TestAWarningOfVersion1IsShownReplacedAndResolvedAsACondition(t *testing.T) {
	ctx := testContext(t)
	_, clients := kafkatest.NewCluster(t)
	statuses, err := OpenStatuses(ctx, clients, topicSpec("status", 1), discardLog)
	if err != nil {
		t.Fatal(err)
	}
	defer statuses.Close()
	check := func(err error, messages ...string) {
		t.Helper()
		var got []string
		for _, c := range statuses.StoredConditions("c") {
			got = append(got, c.Code+": "+c.Message)
		}
		if err != nil || !slices.Equal(got, messages) {
			t.Fatalf("the conditions are %q (%v), want %q", got, err, messages)
		}
	}
	due := connectapi.Condition{Code: "snapshot-needed", Subject: connectapi.Subject{Table: "shop.orders"}, Message: "again"}
	old := table.Record{Key: []byte("status-warning-0123456789abcdef:connector-c"), Value: readFixture(t, "condition-v1.json")}

	check(statuses.table.WriteApplied(ctx, old), "snapshot-needed: table shop.orders needs a snapshot: it was altered")
	check(statuses.PutCondition(ctx, "c", 0, due), "snapshot-needed: again")
	check(statuses.DeleteConditions(ctx, "c", func(c StoredCondition) bool { return c.Code == due.Code }))
}

func TestOneCodeCannotCrowdOutOthers(t *testing.T) {
	s := &Statuses{conditions: map[string]map[string]StoredCondition{}}
	ofColumn := func(i int) connectapi.Condition {
		return connectapi.Condition{Code: "value-lost", Subject: connectapi.Subject{Column: fmt.Sprint(i)}}
	}
	for i := range maxStoredOfCode {
		s.applyCondition(fmt.Sprint(i, ":connector-c"), encodeStored(StoredCondition{Condition: ofColumn(i)}))
	}

	_, takesNew := s.placeFor("c", ofColumn(-1))
	_, takesKnown := s.placeFor("c", ofColumn(0))
	_, takesOther := s.placeFor("c", connectapi.Condition{Code: "target-lost"})

	if takesNew || !takesKnown || !takesOther {
		t.Errorf("there is room for a new subject: %v, a known one: %v, another code: %v", takesNew, takesKnown, takesOther)
	}
}
