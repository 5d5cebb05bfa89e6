package runtime

import (
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/host"
	"github.com/penstockio/penstock/runtime/plugins"
)

// The keys of source connectors for exactly-once delivery (KIP-618).
const (
	exactlyOnceSupportKey  = "exactly.once.support"
	transactionBoundaryKey = "transaction.boundary"
	transactionIntervalKey = "transaction.boundary.interval.ms"
)

func exactlyOnceKeys() []connectapi.ConfigKey {
	const group = "Exactly Once Support"
	return []connectapi.ConfigKey{
		{
			Name:       exactlyOnceSupportKey,
			Type:       connectapi.StringConfig,
			Default:    new("requested"),
			OneOf:      []string{"requested", "required"},
			Importance: connectapi.Medium,
			Group:      group,
			Width:      connectapi.ShortWidth,
			Display:    "Exactly once support",
			Doc: "required: the connector is refused unless the worker writes exactly once and the connector says " +
				"that its positions never lose or repeat a record.",
		},
		{
			Name:       transactionBoundaryKey,
			Type:       connectapi.StringConfig,
			Default:    new("poll"),
			OneOf:      []string{"poll", "interval", "connector"},
			Importance: connectapi.Medium,
			Group:      group,
			Width:      connectapi.ShortWidth,
			Display:    "Transaction Boundary",
			Doc: "Where transactions end when the worker writes exactly once: after each batch, after some time, " +
				"or where the connector says.",
		},
		{
			Name:       transactionIntervalKey,
			Type:       connectapi.LongConfig,
			Min:        new(0.0),
			Importance: connectapi.Low,
			Group:      group,
			Width:      connectapi.ShortWidth,
			Display:    "Transaction boundary interval",
			Doc: "With transaction.boundary=interval: the time (ms) between the ends of two transactions. " +
				"If it is not set, the worker's offset.flush.interval.ms counts.",
		},
	}
}

// exactlyOnceProblems returns what a source's configuration demands and the worker or the plugin does not have, by key.
// validation is the plugin's answer for this configuration.
func exactlyOnceProblems(
	isEnabled bool, class *plugins.ConnectorClass, validation *host.Validation, cfg map[string]string,
) map[string][]string {
	problems := map[string][]string{}

	if cfg[exactlyOnceSupportKey] == "required" {
		if !isEnabled {
			problems[exactlyOnceSupportKey] = []string{
				"This worker does not write exactly once: set exactly.once.source.support=enabled on all workers, " +
					"or exactly.once.support=requested.",
			}
		} else if !validation.ExactlyOnce {
			problems[exactlyOnceSupportKey] = []string{fmt.Sprintf("The connector %s does not promise, "+
				"with this configuration, that its positions never lose or repeat a record.", class.Name)}
		}
	}

	if cfg[transactionBoundaryKey] == "connector" && !class.TransactionBoundaries {
		problems[transactionBoundaryKey] = []string{
			fmt.Sprintf("The connector %s does not mark transactions: use poll or interval.", class.Name),
		}
	}
	return problems
}
