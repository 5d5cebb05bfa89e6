package iceberg

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

func TestAGapInOffsetsIsOnlyReportedIfNothingWasLeftOutOnPurpose(t *testing.T) {
	tier.In(t, tier.Full)
	row := jsonRecord(`{"id":1}`)
	tombstones := numbered(1, record{}, record{})
	message := jsonRecord(`{"op":"m","source":{"file":"log"},"ts_ms":1}`)

	for name, c := range map[string]struct {
		config  config
		leftOut []record // by the sink; the worker may have left out others
		warns   bool
	}{
		"offsets were set forward":   {nil, nil, true},
		"transform changes fields":   {withTransform("InsertField$Value", "topic.field=t"), nil, true},
		"transform drops records":    {withTransform("TombstoneHandler"), nil, false},
		"transform splits the topic": {withTransform("ExtractTopic$Value"), nil, false},
		"dead letters":               {config{"errors.tolerance": "all"}, nil, true},
		"events are unwrapped":       {withTransform("ExtractNewRecordState"), nil, true},
		"deletes are dropped":        {withTransform("UnwrapFromEnvelope"), nil, false},
		"tombstones in append mode":  {config{"iceberg.tables.write-mode": "append"}, tombstones, false},
		"tombstones without keys":    {nil, tombstones, false},
		"message after a marker":     {nil, numbered(2, message), false},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLake(t, config{"errors.tolerance": "none"})
			l.start(c.config).commit(row)
			l.resumeAt(1, c.config).commit(c.leftOut...)

			task := l.resumeAt(3, c.config)
			task.commit(numbered(3, row)...)

			if got := task.worker.activity; strings.Contains(got, "nothing from the offsets 1 to 2") != c.warns {
				t.Errorf("the activity is %q", got)
			}
		})
	}
}

func TestStatusWarnsOfAnEmptyTableThatTakesThePlaceOfAFullOne(t *testing.T) {
	l := newLake(t, nil)
	creator := l.start()
	creator.write(fruit.insert(1, "one")) // it creates the table, and commits nothing
	creator.crash()

	task := l.resumeAt(8)
	task.commit(fruit.insert(9, "nine").at(0, 8, 0))

	task.wantWarning("lacks its earlier rows: it was empty at offset 8")
}
