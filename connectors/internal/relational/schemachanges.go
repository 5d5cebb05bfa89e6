package relational

import (
	"fmt"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
)

const resendsKey = "reload.after.schema.change"

// ResendsAfterDDL reports whether a table is sent again when DDL has given its older rows other values. By default that is not so
// for a table whose older rows the user has not wanted at the first start. readsRows says whether snapshot.mode wants any.
func (s *Settings) ResendsAfterDDL(id sourcedb.TableID, readsRows bool) bool {
	if s.HasWritten(cdc.Choice{Key: resendsKey}) {
		return s.HasWritten(cdc.Choice{Key: resendsKey, Value: "true"})
	}
	return readsRows && s.IsInFirstSnapshot(id)
}

// WarnOfMoreEvents names the events that a configuration for Debezium gets here, and did not get there. It also warns
// any connector that creates compacted topics of truncations.
func (s *Settings) WarnOfMoreEvents(readsRows bool) (warnings []error) {
	if s.IsReplica {
		return nil
	}
	isDebeziums, compacts := strings.HasSuffix(strings.TrimSpace(s.Raw["connector.class"]), "Connector"), false
	for key, value := range s.Raw {
		isPolicy := strings.HasPrefix(key, "topic.creation.") && strings.HasSuffix(key, ".cleanup.policy")
		compacts = compacts || isPolicy && strings.Contains(value, "compact")
	}

	warnUnlessWritten := func(key, event, debezium string) {
		if !s.HasWritten(cdc.Choice{Key: key}) {
			text := fmt.Sprintf("unlike Debezium, the connector %s. To turn that off, set %s=%s", event, key, debezium)
			warnings = append(warnings, &connectapi.ConfigWarning{Key: key, Text: text})
		}
	}

	if isDebeziums || compacts {
		warnUnlessWritten("skipped.operations", "sends an event for a TRUNCATE. That has no key, so the task fails if its topic is compacted", "t")
	}
	if isDebeziums && readsRows {
		warnUnlessWritten(resendsKey, "sends the rows of a table again when DDL has given them other values", "false")
	}
	return warnings
}
