package transform

import (
	"strings"

	"github.com/penstockio/penstock/runtime/transform/internal/debezium"
)

// Changes describes the form in which records tell of the changes of a table. It is for advice: where a configuration
// leaves it open what a transform does, the form is taken to be the more complete one.
type Changes struct {
	AreEvents       bool // the values are change events, and no plain rows
	HasDeleteEvents bool
	HasTombstones   bool // a delete leads to a record with a null value
}

// After returns the form of the changes after the transforms of a configuration.
func (c Changes) After(cfg map[string]string) Changes {
	r := &configReader{cfg: cfg}
	for _, alias := range r.aliases("transforms") {
		prefix := "transforms." + alias + "."
		class, predicate := shortName(r.value(prefix+"type")), r.value(prefix+"predicate")
		isForTombstones := shortName(r.value("predicates."+predicate+".type")) == "RecordIsTombstone" &&
			!strings.EqualFold(r.value(prefix+"negate"), "true")

		switch {
		case debezium.IsUnwrap(class):
			c = c.afterUnwrap(class, func(key string) string { return r.value(prefix + key) })
		case class == "TombstoneHandler" && predicate == "", class == "Filter" && isForTombstones:
			c.HasTombstones = false
		case class == "ExtractField$Value", class == "EventRouter", class == "Drop$Value":
			c.HasTombstones = c.HasTombstones || c.HasDeleteEvents
		}
	}
	return c
}

func (c Changes) afterUnwrap(class string, setting func(key string) string) Changes {
	makesTombstones, keepsTombstones := debezium.UnwrapTombstones(class, setting)
	isMade := makesTombstones && c.HasDeleteEvents

	if setting("predicate") != "" { // some records pass as they are
		c.HasTombstones = c.HasTombstones || isMade
		return c
	}
	return Changes{HasTombstones: isMade || keepsTombstones && c.HasTombstones}
}
