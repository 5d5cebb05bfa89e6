package e2e

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// TestFranzGoOwn runs franz-go's own integration tests against the broker: groups with every balancer, static and not,
// transactions, produce, consume, pausing, partitions and topics that come and go, and share groups. Left out are the
// two tests that need a topic __consumer_offsets: this broker has none.
// KGO_TEST_RECORDS sets how many records the longest of them move.
func TestFranzGoOwn(t *testing.T) {
	tier.In(t, tier.Clients)
	t.Parallel()

	// TestShareGroupETL expects every record to be accepted in the end, although its consumers release some and close with others
	// that they have fetched. By chance that can happen to one record five times, which is the default limit of deliveries.
	config := filepath.Join(t.TempDir(), "broker.properties")
	write(t, config, "broker.group.share.delivery.count.limit=100\n")
	b := testenv.NewBroker(t, "--config", config)
	b.Start(t)

	ctx, cancel := context.WithTimeout(context.Background(), 6*time.Minute)
	defer cancel()
	records := "5000"
	if tier.IsLong() {
		records = "20000"
	}
	cmd := exec.CommandContext(ctx, "go", "test", "-trimpath", "-vet=off", "-count", "1", "-timeout", "5m", "-skip", "TestConsumeRegex$|TestConsumeRegexShareSkipsInternal|Fuzz", "github.com/twmb/franz-go/pkg/kgo")
	cmd.Dir = testenv.Root()
	cmd.Env = append(os.Environ(), "KGO_SEEDS="+b.Addr, "KGO_TEST_RF=1", "KGO_LOG_LEVEL=none",
		"KGO_TEST_RECORDS="+cmp.Or(os.Getenv("KGO_TEST_RECORDS"), records))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("franz-go's tests: %v\n%s", err, tail(out, 20_000))
	}
}

func tail(b []byte, n int) []byte { return b[max(0, len(b)-n):] }
