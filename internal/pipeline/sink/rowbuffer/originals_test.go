package rowbuffer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/columntypes"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
)

func TestAValueThatACastWouldLoseStopsItsTable(t *testing.T) {
	rb := &Builder{Encoder: &Encoder{
		Table: &replica.Table{Columns: make([]replica.Column, 1)},
		Shape: &shapes.Shape{Columns: make([]shapes.Column, 1)},
		Casts: []*columntypes.Cast{{}},
	}}
	nan := tablestream.Original{Form: tablestream.MySQLText, Loss: tablestream.LossOfNumber, Data: []byte("NaN")}

	if err := rb.takeOriginals(tablestream.Originals(nil).Append(nan)); !strings.Contains(fmt.Sprint(err), `"NaN"`) {
		t.Errorf("NaN gives %v", err)
	}
}
