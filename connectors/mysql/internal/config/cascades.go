package config

import (
	"fmt"
	"regexp"

	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// CascadesExcludeKey is the setting that lists the tables whose cascades are not followed.
const CascadesExcludeKey = "cascades.exclude.list"

// ChildKeysSuffix follows the prefix in the name of the topic with the keys of child rows. With a dot, the sinks that read all
// topics of a prefix would get that topic too.
const ChildKeysSuffix = "-child-keys"

// KeepsChildKeys reports whether the source itself finds the rows that foreign keys change. Otherwise the worker finds them in a
// target.
func (s *Settings) KeepsChildKeys() bool { return !s.IsReplica || s.ReplicaCascades == "keys" }

// IgnoresCascadesInto reports whether the user does without the rows of a table that foreign keys change.
func (s *Settings) IgnoresCascadesInto(id schema.TableID) bool { return !s.cascades(id.String()) }

// CascadesAdvice returns the sentence that ends each error about the cascades into a table.
func CascadesAdvice(id schema.TableID) string {
	return fmt.Sprintf("To do without the rows that foreign keys change in that table, add %s to %s",
		regexp.QuoteMeta(id.String()), CascadesExcludeKey)
}

// KeylessChildAdvice explains why a cascade into a table without a key stops a connector.
func KeylessChildAdvice(id schema.TableID) string {
	return "The binlog lacks these rows, and they can only be found in a table with a key. Give the table a primary key " +
		"without a float, or use a pipeline, which resyncs it. " + CascadesAdvice(id)
}
