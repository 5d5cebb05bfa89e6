package verify

import (
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/rest/api"
)

// NotReplicated returns the messages in which a source names what it does not send. A comparison can't see such a table, since
// it reads the source through the plugin that replicates it.
func NotReplicated(conditions []api.ConditionGroup) (messages []string) {
	for _, group := range conditions {
		if group.Code == streamformat.CodeNotReplicated {
			messages = append(messages, group.Messages()...)
		}
	}
	return messages
}
