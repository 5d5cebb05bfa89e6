package icebergtarget_test

import (
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
)

func TestAPreparedTableKeepsItsColumns(t *testing.T) {
	small, large := connectapi.Int32Schema, connectapi.Int64Schema
	for want, source := range map[string]*replica.Table{
		"":                           tableWith("v", small, "added", large),
		"column v has the type int":  tableWith("v", large),
		"the source has no column v": tableWith("w", small),
	} {
		p := newPartitioned(t, inFolder(t), "", tableWith("v", small))
		source.IsPrepared, source.IsStaged = true, true

		err := p.step(source, func(s *replica.Step) error {
			s.From = nil // it is adopted
			return p.target.Stage(t.Context(), s)
		})

		if (err == nil) != (want == "") || err != nil && (!table.IsRejection(err) || !strings.Contains(err.Error(), want)) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
