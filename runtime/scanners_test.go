package runtime

import (
	"log/slog"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

func TestAReleasedReaderLeavesItsProcessToTheNextCallerUnlessItIsATenants(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	r := newTestRuntime(t)
	r.plugins = registryWith(t, "internal/plugin/testplugin")
	r.plugins.KeepWarm()

	for owner, wantsWarm := range map[string]bool{"": true, "ada": false} {
		cfg := map[string]string{"name": "numbers", connectorClassKey: "numbers", OwnerKey: owner}
		reader, err := r.StartSinkReader(t.Context(), "numbers", cfg)
		if err != nil {
			t.Fatal(err)
		}
		class, _ := r.ClassOf(t.Context(), cfg)

		reader.Release()

		warm := r.plugins.TakeWarm(class, slog.Default())
		if (warm == reader.process) != wantsWarm || reader.HasEnded() == wantsWarm {
			t.Errorf("with the owner %q, the process is kept warm: %t; it has ended: %t", owner, warm != nil, reader.HasEnded())
		}
		reader.Stop()
	}
}
