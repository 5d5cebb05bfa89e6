package offsets

import (
	"os"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"github.com/go-mysql-org/go-mysql/mysql"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
)

func goldenOffset(t *testing.T) connectapi.Offset {
	text, err := os.ReadFile("../../testdata/offset.json")
	if err != nil {
		t.Fatal(err)
	}
	stored, err := connectapi.CanonicalOffset(text)
	if err != nil {
		t.Fatal(err)
	}
	return stored
}

func TestOffsetKeepsItsFormat(t *testing.T) {
	stored := goldenOffset(t)

	o, err := Decode(stored, mysql.ParseMariadbGTIDSet)

	if err != nil || o.Stored() != stored {
		t.Errorf("got %s, %v\nwant %s", o.Stored(), err, stored)
	}
}

func TestOffsetThatAUserHasMovedForgetsItsOldPlace(t *testing.T) {
	moved := strings.Replace(string(goldenOffset(t)), `"pos":1200`, `"pos":4`, 1)

	o, err := Decode(connectapi.Offset(moved), mysql.ParseMariadbGTIDSet)

	if err != nil || o.History != "" || o.Fingerprint.Start != 0 || o.Partial.Rows != 0 {
		t.Errorf("got %+v, %v", o.Extension, err)
	}
}

func TestOffsetWithManyTablesStaysSmall(t *testing.T) {
	o, _ := Decode(goldenOffset(t), mysql.ParseMariadbGTIDSet)
	for i := range 20_000 {
		o.ConsistentJobs = append(o.ConsistentJobs, sourcedb.Job{Table: sourcedb.TableID{Namespace: "tenant_" + strconv.Itoa(i), Name: "orders"}})
	}

	stored := o.Stored()
	decoded, err := Decode(stored, mysql.ParseMariadbGTIDSet)

	if err != nil || len(stored) > 100_000 || !reflect.DeepEqual(decoded.ConsistentJobs, o.ConsistentJobs) {
		t.Errorf("%d bytes, %d jobs, %v", len(stored), len(decoded.ConsistentJobs), err)
	}
}
