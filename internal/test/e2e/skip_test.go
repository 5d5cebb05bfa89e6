package e2e

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestSkipBringsAllTasksBackAndLeavesOutOneRecord(t *testing.T) {
	tier.In(t, tier.Oracle)

	for stage, bad := range map[string]string{"VALUE_CONVERTER": `{oops`, "TASK_PUT": `{"oops":"no time"}`} {
		t.Run(stage, func(t *testing.T) {
			t.Parallel()
			s := server(t, "lake")
			sh := newShell(t, s.Client().Base, s.Broker)
			good := func(id string) *kgo.Record { return value("orders", `{"id":"`+id+`","at":1769853600000}`) }
			produce(t, s, good("before"))
			folder := filepath.Join(s.Dir, "lake")
			s.Create(t, "out", config{
				"connector.class":                "lake",
				"topics":                         "orders",
				"tasks.max":                      "2",
				"location":                       "file://" + folder,
				"format.class":                   "JsonFormat",
				"partitioner.class":              "DailyPartitioner",
				"timestamp.extractor":            "RecordField",
				"timestamp.field":                "at",
				"value.converter":                jsonConverter,
				"value.converter.schemas.enable": "false",
				"errors.log.enable":              "true",
				"errors.log.include.messages":    "true",
				"rotate.schedule.interval.ms":    "1000",
			})
			produce(t, s, value("orders", bad), good("after")) // only now, since Create waits for the tasks to run
			sh.await("connector status out", "This one record has failed 2 tasks")

			sh.expect(1, "connector status out", stage, "penstock connector skip out")
			sh.expect(0, "connector logs out", "a record failed", "offset=1", "value=", "oops")
			sh.expect(2, "connector skip out", "orders:0:1@", "value: "+bad, "add --yes")
			sh.expect(0, "connector skip out --yes --wait 1m")

			testenv.Eventually(t, time.Minute, "all is committed", func() bool { return committed(t, s, "connect-out", "orders") == 3 })
			files, _ := filepath.Glob(filepath.Join(folder, "orders/*/*/*/*.json"))
			var lines []string
			for _, file := range files {
				lines = slices.AppendSeq(lines, strings.Lines(readFile(t, file)))
			}
			if len(lines) != 2 || !strings.Contains(lines[0], "before") || !strings.Contains(lines[1], "after") {
				t.Errorf("the lake has %q", lines)
			}
			sh.expect(4, "connector skip out --yes", "no task of out has failed at a record")
		})
	}
}
