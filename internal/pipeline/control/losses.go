package control

import (
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// IsFixedByResync reports whether loading some tables into all their targets fixes a stored condition of a server's source.
//
// That holds for a condition about the values of a column, if no task reports it any more: the settings have changed since, or the
// rows have, and the load reports again what it still has to replace. It does not hold if a history keeps the wrong values, or
// if the load would only read the same messages of a topic again.
func IsFixedByResync(f Flow, server string, resynced []connectapi.TableStatus, c connectapi.Condition) bool {
	if f.ReadsTopics || c.Subject.Column == "" {
		return false
	}

	concerned := tablesWithValuesOf(f, server, c.Subject.Table)
	staysWrong := func(table connectapi.TableStatus) bool {
		isSame := func(other connectapi.TableStatus) bool { return other.Topic == table.Topic }
		isHistory := func(target Side) bool { return target.Mode == "history" && f.Keeps(target, table) }
		return !slices.ContainsFunc(resynced, isSame) || isHalted(table) || slices.ContainsFunc(f.Targets, isHistory)
	}
	return len(concerned) > 0 && !slices.ContainsFunc(concerned, staysWrong)
}

// tablesWithValuesOf returns the tables of a pipeline that may have the values of a server's table. If none has its name, it is
// merged with others or embedded in documents, so any may.
func tablesWithValuesOf(f Flow, server, name string) []connectapi.TableStatus {
	var named, all []connectapi.TableStatus
	for topic, table := range f.Source.Tables {
		if f.ServerOf(topic) != server || table.State == connectapi.TableDropped {
			continue
		}
		all = append(all, table)
		if table.Table == name {
			named = append(named, table)
		}
	}

	if len(named) > 0 {
		return named
	}
	return all
}
