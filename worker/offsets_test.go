package worker

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/errs"
)

func TestOnlyASuperUserAddsSourceOffsetsToAFullView(t *testing.T) {
	w := startSecuredWorker(t)
	w.check(w.put(w.shop, "c", "file-source", "topic", "shop.a"))
	w.check(w.retry(func() error { return w.Stop(w.shop, "c") }))
	known := fileOffset("known")
	w.check(w.setOffsets(w.shop, "c", known))

	producer, err := kgo.NewClient(kgo.SeedBrokers(w.brokers), kgo.DefaultProduceTopic("connect-offsets"))
	w.check(err)
	defer producer.Close()
	large := connectapi.NewOffset("pad", strings.Repeat("x", 512<<10))
	for i := range 128 {
		record := kgo.KeyStringRecord(fmt.Sprintf(`["deleted",{"n":%d}]`, i), string(large))
		w.check(producer.ProduceSync(t.Context(), record).FirstErr())
	}

	longOffset := connectapi.NewOffset("position", 1, "pad", strings.Repeat("x", 300))
	for what, position := range map[string]connectapi.Position{
		"a new partition":           fileOffset("new"),
		"an unknown one is deleted": {Partition: fileOffset("new").Partition},
		"a longer offset":           {Partition: known.Partition, Offset: longOffset},
	} {
		err := w.setOffsets(w.shop, "c", position)
		if errs.KindOf(err) != errs.Invalid || !strings.Contains(err.Error(), "have a super user") {
			t.Errorf("%s: %v", what, err)
		}
	}
	for _, offset := range []connectapi.Offset{connectapi.NewOffset("position", 1000), "", known.Offset} {
		w.check(w.setOffsets(w.shop, "c", connectapi.Position{Partition: known.Partition, Offset: offset}))
	}
	w.check(w.setOffsets(w.admin, "c", fileOffset("new")))
}
