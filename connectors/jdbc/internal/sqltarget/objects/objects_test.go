package objects

import (
	"errors"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
)

func TestTheRecordOfVersion1IsReadWhole(t *testing.T) {
	text, err := os.ReadFile("testdata/record-1.json")
	if err != nil {
		t.Fatal(err)
	}

	if r, err := decodeRecord(string(text)); err != nil || r.encode()+"\n" != string(text) {
		t.Errorf("it has become %+v: %v", r, err)
	}
	if _, err := decodeRecord(`{"version":2}`); err == nil {
		t.Error("a later version was accepted")
	}
}

func TestOnlyTheNameOfTheDatabaseIsRewritten(t *testing.T) {
	r := newRewriter(&dbobjects.Database{Objects: []dbobjects.Object{
		{Name: tablestream.Name{Namespace: "shop", Table: "t"}}, {Name: tablestream.Name{Namespace: "shop", Table: "shop"}},
	}}, "new")
	random := rand.New(rand.NewPCG(1, 2))

	// In these, § stands for the database.
	common := []string{"§.t", "§ . `t`.id", "§.shop.t", "shop.id", "myshop.t", "other.shop.t", "'it''s shop.t'", "/* it's */", "-- it's\n", "`'`"}
	for mode, own := range map[string][]string{
		"":                                 {`"shop.t"`, `'\' shop.t'`},
		"ANSI_QUOTES,NO_BACKSLASH_ESCAPES": {`§."t"`, `'\'`},
	} {
		parts := append(own, common...)
		for range 50 {
			random.Shuffle(len(parts), func(i, j int) { parts[i], parts[j] = parts[j], parts[i] })
			text, name := strings.Join(parts, " "), []string{"shop", "`shop`"}[random.IntN(2)]

			got := r.rewrite(dbobjects.Object{SQL: strings.ReplaceAll(text, "§", name), Settings: map[string]string{"sql_mode": mode}})

			if got != strings.ReplaceAll(text, "§", "`new`") {
				t.Fatalf("%s\nhas become\n%s", text, got)
			}
		}
	}
}

func TestAnObjectIsNotCreatedWithoutOneThatItNeeds(t *testing.T) {
	objects := []dbobjects.Object{
		{Kind: "policy", Identity: "permissive", SQL: "-", Needs: []string{"policy restrictive"}},
		{Kind: "policy", Identity: "restrictive", SQL: "-"},
	}

	causes, _ := createAll(objects, func(dbobjects.Object) (cause, err error) { return errors.New("refused"), nil })

	if !errors.Is(causes["policy permissive"], errNeedsOther) {
		t.Errorf("the causes are %v", causes)
	}
}
