package runtime

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/runtime/policy"
	"github.com/penstockio/penstock/runtime/source"
)

// The keys of source connectors for exactly-once delivery (KIP-618).
const (
	exactlyOnceSupportKey  = "exactly.once.support"
	transactionBoundaryKey = "transaction.boundary"
	transactionIntervalKey = "transaction.boundary.interval.ms"
)

func exactlyOnceKeys() []connectapi.ConfigKey {
	const group = "Exactly Once Support"
	supports, boundaries := []string{"requested", "required"}, []string{"poll", "interval", "connector"}
	return []connectapi.ConfigKey{
		{
			Name:       exactlyOnceSupportKey,
			Type:       connectapi.StringConfig,
			Default:    new("requested"),
			Suggested:  supports,
			Validators: oneOfIgnoringCase(supports),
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
			Suggested:  boundaries,
			Validators: oneOfIgnoringCase(boundaries),
			Importance: connectapi.Medium,
			Group:      group,
			Width:      connectapi.ShortWidth,
			Display:    "Transaction Boundary",
			Doc: "Where transactions end when the worker writes exactly once: after each batch (poll), after some time (interval), " +
				"or where the connector says (connector).",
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
				"If it is not set, the worker's offset.flush.interval.ms counts. " +
				"The transaction timeout follows it, unless " + transactionTimeoutKey + " is set.",
		},
	}
}

// exactlyOnce returns how the tasks of a source write exactly once, or nil if the worker lets them write at least once.
func (e *environment) exactlyOnce(cfg map[string]string) *source.ExactlyOnce {
	if !e.cfg.ExactlyOnce || IsReplica(cfg) { // markers would leave gaps in the offsets of a table stream, whose sinks drop repeats
		return nil
	}

	boundary := cmp.Or(cfg[transactionBoundaryKey], string(source.BoundaryPoll))
	ms, _ := strconv.ParseInt(strings.TrimSpace(cfg[transactionIntervalKey]), 10, 64) // 0 if it is not set
	interval := time.Duration(min(max(ms, 0), maxTransactionTimeout.Milliseconds())) * time.Millisecond
	return &source.ExactlyOnce{
		Boundary: source.Boundary(strings.ToLower(strings.TrimSpace(boundary))),
		Interval: cmp.Or(interval, e.cfg.OffsetCommitInterval),
	}
}

func oneOfIgnoringCase(words []string) []func(any) error {
	return []func(any) error{func(value any) error {
		if text, _ := value.(string); !slices.Contains(words, strings.ToLower(text)) {
			return errors.New("String must be one of: " + strings.Join(words, ", "))
		}
		return nil
	}}
}

// exactlyOnceProblems returns what a source's configuration demands and the worker or the plugin does not have, by key.
// validation is the plugin's answer for this configuration.
func exactlyOnceProblems(
	isEnabled bool, class *plugins.ConnectorClass, validation *host.Validation, cfg map[string]string,
) map[string][]string {
	problems := map[string][]string{}

	if policy.Is(cfg[exactlyOnceSupportKey], "required") {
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

	if policy.Is(cfg[transactionBoundaryKey], "connector") && !class.TransactionBoundaries {
		problems[transactionBoundaryKey] = []string{
			fmt.Sprintf("The connector %s does not mark transactions: use poll or interval.", class.Name),
		}
	}
	return problems
}
