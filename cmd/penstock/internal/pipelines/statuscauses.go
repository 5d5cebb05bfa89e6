package pipelines

import (
	"fmt"
	"strings"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/pipelineclient"
)

// statusCauses collects the causes of paused and failed tables for a printed status, which explains each once below its rows.
// It has the names of the rows by their cause.
type statusCauses pipelineclient.GroupedNames

// cell returns the text for the column CAUSE of a row.
func (s statusCauses) cell(r pipelineclient.TableRow) string {
	switch {
	case r.Failure != "":
		pipelineclient.GroupedNames(s).Add("it is being loaded after a failure: "+r.Failure, r.Name+" in "+r.Target)
	case r.IsHalted() && r.Cause != "":
		pipelineclient.GroupedNames(s).Add(r.Cause, r.Name+" in "+r.Target)
	case r.IsCompared:
		return "compared: " + client.Summary(r.Cause)
	case r.WhyLoaded != "":
		return "loaded, since " + r.WhyLoaded + ": " + client.Summary(r.Cause)
	case r.Cause == "" && r.WaitingDocuments == 1:
		return "1 document waits to be rewritten"
	case r.Cause == "" && r.WaitingDocuments > 1:
		return fmt.Sprintf("about %d documents wait to be rewritten", r.WaitingDocuments)
	default:
		return client.Summary(r.Cause)
	}
	return "(see below)"
}

func (s statusCauses) notes() []string {
	return pipelineclient.GroupedNames(s).Lines(pipelineclient.NamesFirst)
}

// isRepeatedBy reports whether a message contains one of the causes.
func (s statusCauses) isRepeatedBy(message string) bool {
	for cause := range s {
		if strings.Contains(message, cause) {
			return true
		}
	}
	return false
}
