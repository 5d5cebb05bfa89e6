package lake

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestEachCloudHasEachRecordOnceAfterAReplay(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.ForEachObjectStore(t, func(t *testing.T, store testenv.ObjectStore) {
		settings := []string{"location", store.Location + "/raw", "flush.size", "4", "format.class", "ParquetFormat"}
		ownNames := strings.NewReplacer("s3.endpoint", "store.url", "s3.access-key-id", "aws.access.key.id",
			"s3.secret-access-key", "aws.secret.access.key")
		for key, value := range store.Settings {
			settings = append(settings, ownNames.Replace(key), value)
		}
		if err := validate(t.Context(), configOf(t, settings...)); err != nil {
			t.Fatal(err)
		}

		var h *harness
		for _, end := range []int64{7, 10} {
			h = newHarness(t, settings...)
			h.assign("t", 0, 0)
			h.write(strs(0, end)...)
			h.commit(true)
		}

		checkStrs(t, (&bucket{}).download(t, h), 10)
		wantKeyError(t, validate(t.Context(), configOf(t, append(settings, "location", store.Location+"-missing")...)), "location")
	})
}
