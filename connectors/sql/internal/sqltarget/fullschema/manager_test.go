package fullschema

import (
	"os"
	"slices"
	"testing"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema/ddl"
)

func TestStoredSchemaOfVersion1IsRead(t *testing.T) {
	text, err := os.ReadFile("testdata/schema-record-v1.json")
	if err != nil {
		t.Fatal(err)
	}

	record, err := decodeSchemaRecord(replica.Name{}, text)
	if err != nil {
		t.Fatal(err)
	}

	key := record.Objects[len(record.Objects)-1]
	if !record.IsReady || record.Structure.Columns[0].Identity != tablestream.ByDefault || key.Kind != ddl.ForeignKey ||
		key.Parent.Table != "parents" || !key.IsDeferred {
		t.Errorf("the record is %+v", record)
	}
	if _, err := decodeSchemaRecord(replica.Name{}, []byte(`{"version": 2}`)); err == nil {
		t.Error("a later version is accepted")
	}
}

func TestOptionalMembersOfAStoredSchemaAreRead(t *testing.T) {
	text, err := os.ReadFile("testdata/schema-record-v1-optional.json")
	if err != nil {
		t.Fatal(err)
	}

	record, err := decodeSchemaRecord(replica.Name{}, text)

	if err != nil || !slices.Equal(record.Uncomputed, []string{"price"}) || !record.Objects[0].IsNoInherit {
		t.Errorf("got %+v and %v", record, err)
	}
}
