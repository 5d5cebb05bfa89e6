package control

import (
	"encoding/json"
	"time"

	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
	"github.com/penstockio/penstock/rest/api"
)

// addPolling adds the setting with which a source does without its log.
func (in Input) addPolling(fixed map[string]string, source *features.Part) {
	fixed[pollspec.Key] = ""

	switch {
	case !in.Polls():
	case source.HasSetting(pollspec.Key):
		encoded, _ := json.Marshal(pipelinefile.PollingOf(in.File, source.Source)) // texts and numbers always can be
		fixed[pollspec.Key] = string(encoded)
	default:
		fixed[copies.Key] = in.CopySetting()
	}
}

// PollInterval returns the time between two rounds, or 0 if a pipeline does not poll. So much lag is no problem.
func PollInterval(file api.Pipeline) time.Duration {
	if !pipelinefile.KindOf(file).Polls() {
		return 0
	}
	return pipelinefile.PollingOf(file, file.Source).Every
}
