package topics

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/runtime/kafka/table"
)

// TestTenThousandConnectorsAreRead opens a config topic with 10,000 connectors of one task each, and logs how
// long that takes.
func TestTenThousandConnectorsAreRead(t *testing.T) {
	const n = 10_000
	_, clients := kafkatest.NewCluster(t)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	config, err := OpenConfig(ctx, clients, topicSpec("configs", 1), discardLog, ConfigListener{})
	if err != nil {
		t.Fatal(err)
	}
	defer config.Close()

	var rows []table.Record
	for i := range n {
		name := fmt.Sprintf("connector-%d", i)
		properties := encodeProperties(map[string]string{
			"name":                           name,
			"connector.class":                "org.apache.kafka.connect.file.FileStreamSinkConnector",
			"tasks.max":                      "1",
			"topics":                         fmt.Sprintf("topic-%d", i),
			"file":                           fmt.Sprintf("/var/lib/out/%d", i),
			"key.converter":                  "org.apache.kafka.connect.storage.StringConverter",
			"value.converter":                "org.apache.kafka.connect.json.JsonConverter",
			"value.converter.schemas.enable": "false",
		})
		rows = append(rows,
			table.Record{Key: []byte("connector-" + name), Value: properties},
			table.Record{Key: []byte("task-" + name + "-0"), Value: properties},
			table.Record{Key: []byte("commit-" + name), Value: []byte(`{"tasks":1}`)},
		)
	}
	if err := config.table.WriteApplied(ctx, rows...); err != nil {
		t.Fatal(err)
	}

	began := time.Now()
	reopened, err := OpenConfig(ctx, clients, topicSpec("configs", 1), discardLog, ConfigListener{})
	if err != nil {
		t.Fatal(err)
	}
	defer reopened.Close()
	t.Logf("%d connectors were read in %v", n, time.Since(began).Round(time.Millisecond))

	tasks := 0
	reopened.Each(func(_ string, _ map[string]string, n int) { tasks += n })
	if names := reopened.Names(); len(names) != n || tasks != n {
		t.Fatalf("%d connectors with %d tasks were read", len(names), tasks)
	}
}
