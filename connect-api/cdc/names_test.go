package cdc

import (
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connect-api/sourcedb"
)

func tableWithNames(t *testing.T, mode string, columns ...string) (*sourcedb.Table, error) {
	s := mustSettings(t, "field.name.adjustment.mode", mode, "schema.name.adjustment.mode", mode)
	return textTable(s, "sales-2024 Q1", columns...)
}

func TestNamesAreAdjustedForAvro(t *testing.T) {
	for mode, want := range map[string][]string{
		"none":         {"p.d.sales-2024_Q1.Value", "@message", "@message", "1st", "naïve_x"},
		"avro":         {"p.d.sales_2024_Q1.Value", "_message", "_message", "_1st", "na_ve_x"},
		"avro_unicode": {"p.d.sales_u002d2024_u005fQ1.Value", "_u0040message", "_u0040message", "_u0031st", "na_u00efve_u005fx"},
	} {
		c, err := tableWithNames(t, mode, "@message", "1st", "naïve_x")
		if err != nil {
			t.Fatal(err)
		}

		value := eventsOf(c).events.Value.Fields()[0].Schema
		got := []string{value.Name()}
		for _, field := range slices.Concat(eventsOf(c).events.Key.Fields(), value.Fields()) {
			got = append(got, field.Name)
		}
		if !slices.Equal(got, want) || eventsOf(c).events.Topic != "p.d.sales-2024_Q1" {
			t.Errorf("%s: got %q in topic %s, want %q", mode, got, eventsOf(c).events.Topic, want)
		}
	}
}

func TestColumnsThatGetTheSameNameAreReported(t *testing.T) {
	_, err := tableWithNames(t, "avro", "a.b", "a-b")

	if err == nil || !strings.Contains(err.Error(), `"a.b" and "a-b"`) {
		t.Errorf("got %v", err)
	}
}
