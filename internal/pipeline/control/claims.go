package control

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/rest/api"
)

// NewClaim returns a value of [streamformat.ClaimKey] for a target. It is later than the target's earlier claim, which may be empty.
func NewClaim(file api.Pipeline, target, earlier string, now time.Time) string {
	last, _ := streamformat.ParseClaim(earlier) // this function has made it
	url := pipelinefile.MaskedURL(pipelinefile.FirstSource(file).URL)
	job := sha256.Sum256([]byte(file.Name + "\x00" + target + "\x00" + url))
	return streamformat.Claim{Millis: max(now.UnixMilli(), last.Millis+1), Job: hex.EncodeToString(job[:5])}.String()
}

// Claims returns the claims of a file's targets. A target gets a new claim when it is added, and when it is told to adopt other
// tables. Otherwise it keeps the one in the stored connectors, so that applying a file again takes no tables back.
func Claims(before, file api.Pipeline, connectors map[string]map[string]string, now time.Time) map[string]string {
	claims := map[string]string{}
	for name, target := range file.Targets {
		claims[name] = connectors[pipelinefile.ConnectorName(file.Name, name)][streamformat.ClaimKey]
		if old, exists := before.Targets[name]; !exists || len(target.Adopt) > 0 && !slices.Equal(old.Adopt, target.Adopt) {
			claims[name] = NewClaim(file, name, claims[name], now)
		}
	}
	return claims
}

// RenameWarnings returns a warning for each target that an edit seems to rename: it is new, and has the URL of a target that is
// removed. The tables there belong to the former name. Both files must be masked alike.
func RenameWarnings(before, after api.Pipeline) (warnings []api.PlanMessage) {
	for _, name := range pipelinefile.TargetNames(after) {
		target := after.Targets[name]
		if _, isOld := before.Targets[name]; isOld || pipelinefile.GetsEvents(target) {
			continue
		}

		for _, former := range pipelinefile.TargetNames(before) {
			if _, stays := after.Targets[former]; stays || before.Targets[former].URL != target.URL {
				continue
			}

			effect := "pause. Keep the name %s, or set adopt: true to have them resynced"
			if len(target.Adopt) > 0 {
				effect = "are resynced if adopt names them, and pause otherwise. To avoid that, keep the name %s"
			}
			const format = "it looks like target %[1]s under a new name. The tables that %[1]s has made belong to that name, so they "
			message := fmt.Sprintf(format, former) + fmt.Sprintf(effect, former)
			warnings = append(warnings, api.PlanMessage{Subject: name, Message: message})
		}
	}
	return warnings
}
