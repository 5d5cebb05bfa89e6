package verify

import (
	"testing"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/rest/api"
)

func TestOnlyATableWithoutCurrentRowsIsSkipped(t *testing.T) {
	for err, want := range map[error]string{
		tablescan.ErrNoRows:      api.VerdictSkipped,
		tablescan.ErrUnsupported: api.VerdictFailed,
		host.ErrCannotScan:       api.VerdictFailed,
	} {
		if got := withError(api.TableVerification{}, err).Verdict; got != want {
			t.Errorf("the verdict for %q is %s, want %s", err, got, want)
		}
	}
}
