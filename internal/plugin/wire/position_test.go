package wire

import (
	"testing"

	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

func TestMarksMustBeInTheOrderOfTheirRows(t *testing.T) {
	if _, err := DecodeMarks([]*connectpb.Position{{Rows: 2}, {Rows: 1}}, 2); err == nil {
		t.Error("an old position may stand after later rows")
	}
}
