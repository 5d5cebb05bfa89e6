package wholedb

import (
	"errors"
	"os"
	"testing"

	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
)

func TestTheRecordOfVersion1IsReadWhole(t *testing.T) {
	text, err := os.ReadFile("testdata/record-1.json")
	if err != nil {
		t.Fatal(err)
	}

	if r, err := decodeRecord(string(text)); err != nil || r.Encode()+"\n" != string(text) {
		t.Errorf("it has become %+v: %v", r, err)
	}
	if _, err := decodeRecord(`{"version":2}`); err == nil {
		t.Error("a later version was accepted")
	}
}

func TestAnObjectIsNotCreatedWithoutOneThatItNeeds(t *testing.T) {
	objects := []dbobjects.Object{
		{Kind: "policy", Identity: "permissive", SQL: "-", Needs: []string{"policy restrictive"}},
		{Kind: "policy", Identity: "restrictive", SQL: "-"},
	}

	causes, _ := CreateAll(objects, func(dbobjects.Object) (cause, err error) { return errors.New("refused"), nil })

	if !errors.Is(causes["policy permissive"], ErrNeedsOther) {
		t.Errorf("the causes are %v", causes)
	}
}
