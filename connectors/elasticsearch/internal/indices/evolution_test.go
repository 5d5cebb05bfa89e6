package indices

import (
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/document"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
)

func TestAChosenIntegerTypeCutsOffNoFractions(t *testing.T) {
	chosen := mapping.Chosen{{Path: "f"}: "long"}
	row := connectapi.NewStruct("row").Field("f", connectapi.NewDecimal(2).MustBuild()).MustBuild()
	fields := document.NewEncoder(row, document.Options{IsMapped: true}, document.Target{}).Fields

	mismatches := mapping.FindMismatches(fields, "items", mapping.Mapping{"f": mapping.OfType("long")}, chosen)

	if err := mismatchError(&config.Settings{}, "items", mismatches, chosen); !strings.Contains(err.Error(), "Add items:f:double") {
		t.Errorf("got %v", err)
	}
}

func TestAMismatchNamesTheRebuildThatItAdvises(t *testing.T) {
	row := connectapi.NewStruct("row").Field("f", connectapi.NewDecimal(2).MustBuild()).MustBuild()
	fields := document.NewEncoder(row, document.Options{IsMapped: true}, document.Target{}).Fields
	mismatches := mapping.FindMismatches(fields, "items", mapping.Mapping{"f": mapping.OfType("long")}, nil)

	err := mismatchError(&config.Settings{}, "items", mismatches, nil)

	if !strings.Contains(err.Error(), "--from-snapshot") || connectapi.RemedyOf(err) != connectapi.ActionRebuildFromSnapshot {
		t.Errorf("the remedy is %q for: %v", connectapi.RemedyOf(err), err)
	}
}
