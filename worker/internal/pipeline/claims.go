package pipeline

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
)

// NewClaim returns a value of [tablestream.ClaimKey] for a target. It is later than the target's earlier claim, which may be empty.
func NewClaim(file api.Pipeline, target, earlier string, now time.Time) string {
	last, _ := tablestream.ParseClaim(earlier) // this function has made it
	url := pipelinefile.MaskedURL(pipelinefile.FirstSource(file).URL)
	job := sha256.Sum256([]byte(file.Name + "\x00" + target + "\x00" + url))
	return tablestream.Claim{Millis: max(now.UnixMilli(), last.Millis+1), Job: hex.EncodeToString(job[:5])}.String()
}

// Claims returns the claims of a file's targets. A target gets a new claim when it is added, and when it is told to adopt other
// tables. Otherwise it keeps the one in the stored connectors, so that applying a file again takes no tables back.
func Claims(before, file api.Pipeline, connectors map[string]map[string]string, now time.Time) map[string]string {
	claims := map[string]string{}
	for name, target := range file.Targets {
		claims[name] = connectors[pipelinefile.ConnectorName(file.Name, name)][tablestream.ClaimKey]
		if old, exists := before.Targets[name]; !exists || len(target.Adopt) > 0 && !slices.Equal(old.Adopt, target.Adopt) {
			claims[name] = NewClaim(file, name, claims[name], now)
		}
	}
	return claims
}
