package compat

import (
	"slices"
	"testing"

	"github.com/tidwall/gjson"
)

// transientOffsetFields are in an offset or not, depending on what else the database has logged at that moment.
var transientOffsetFields = []string{"lsn_proc", "txId", "last", "partial", "quiet_from"}

// observeOffsets returns the source partitions and the names of the fields in their offsets. A source often recovers
// from a field that it can't find, so its records alone do not show that it has lost what the field said.
func (p *pipeline) observeOffsets(t *testing.T) facts {
	current := facts{}
	for _, source := range []string{"default", "byid", "bytime", "byboth"} {
		offsets := gjson.GetBytes(get(t, p.server.REST+"/connectors/"+source+"/offsets"), "offsets")
		for _, entry := range offsets.Array() {
			partition := entry.Get(`partition|@pretty:{"sortKeys":true}|@ugly`).Raw
			addOffsetFields(current, source+" "+partition+" offset", entry.Get("offset"))
		}
	}
	return current
}

// addOffsetFields adds the fields of an object at any depth. An offset is flat, so it has objects as strings of JSON.
func addOffsetFields(current facts, subject string, object gjson.Result) {
	for name, value := range gjson.Parse(object.String()).Map() {
		if !slices.Contains(transientOffsetFields, name) {
			current.add(subject + "." + name)
			addOffsetFields(current, subject+"."+name, value)
		}
	}
}
