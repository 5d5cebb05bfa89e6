package runtime

import (
	gometrics "runtime/metrics"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

// TestTaskWithHostilePluginFails runs plugins whose few bytes stand for more than the memory of any machine. The task
// must fail with the reason in its status, and the worker must not need much memory for that.
func TestTaskWithHostilePluginFails(t *testing.T) {
	tier.In(t, tier.Full)
	r := newTestRuntime(t)
	r.plugins = registryWith(t, "internal/plugin/hostileplugin")

	for _, c := range []struct {
		mode      string
		converter string
		trace     string
	}{
		{"two billion rows", "org.apache.kafka.connect.json.JsonConverter", "it says it has 2147483648 rows"},
		{"arrays of nothing", "org.apache.kafka.connect.json.JsonConverter", "more than 65536 structs without fields"},
		{"arrays of nothing", "org.apache.kafka.connect.storage.StringConverter", "more than 65536 structs without fields"},
	} {
		t.Run(c.mode+" for "+c.converter, func(t *testing.T) {
			r.forgetReports()
			runner := r.NewRunner("bad", r.callbacks())
			defer runner.Close()

			r.start(runner, map[string]string{
				"name":             "bad",
				connectorClassKey:  "hostile",
				"mode":             c.mode,
				"value.converter":  c.converter,
				restartAttemptsKey: "0",
			})
			r.waitUntil("the task has failed", func() bool {
				if size := heapSize(); size > 1<<30 {
					t.Fatalf("the worker's heap has %d MiB", size>>20)
				}
				return r.status(0).State == Failed
			})

			if trace := r.status(0).Trace; !strings.Contains(trace, c.trace) {
				t.Errorf("the reported reason is %.500q, want %q", trace, c.trace)
			}
		})
	}
}

func heapSize() uint64 {
	sample := []gometrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	gometrics.Read(sample)
	return sample[0].Value.Uint64()
}
