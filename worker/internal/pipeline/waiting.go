package pipeline

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/copies"
	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
)

// MaxSkips limits the topics of a target whose waiting changes can be given up at once, since they are part of its configuration.
const MaxSkips = 1000

// hidingOf returns what the rules of a file hide, or nil if they hide nothing.
func hidingOf(file api.Pipeline) *tablestream.Hiding {
	if !slices.ContainsFunc(file.Tables, func(r api.TableRule) bool { return sourceRule(r).HidesColumns() }) {
		return nil
	}

	h := &tablestream.Hiding{Documents: slices.Sorted(maps.Keys(file.Documents))}
	for _, r := range file.Tables {
		h.Rules = append(h.Rules, tablestream.Rule{
			Match: r.Match, To: r.To, Exclude: r.Exclude, Mask: r.Mask, Columns: r.Columns, Extract: sourceRule(r).Extract,
		})
	}
	encoded, _ := json.Marshal(h.Rules) // texts always can be
	sum := sha256.Sum256(encoded)
	h.ID = hex.EncodeToString(sum[:6])

	for i, r := range file.Tables { // an edit of these hides nothing, so they are no part of the ID
		h.Rules[i].Rename = r.Rename
		if len(r.Columns) > 0 {
			h.Rules[i].Add = r.Add
		}
	}
	if slices.ContainsFunc(file.Tables, func(r api.TableRule) bool { return len(r.Columns)+len(r.Extract) > 0 }) {
		h.Tables = map[string]string{}
		for name, d := range file.Documents {
			addTablesByPath(h.Tables, name, d.Root, d.Embed)
		}
	}
	return h
}

// addTablesByPath adds the table of a document or of an embedded field, and those that are embedded in it.
func addTablesByPath(tables map[string]string, path, table string, embedded map[string]api.Embedding) {
	tables[path] = table
	for field, e := range embedded {
		addTablesByPath(tables, path+"."+field, e.Table, e.Embed)
	}
}

// HasOlderRules reports whether the topics of a pipeline may have records that show what the rules of its next file
// hide. source is the present configuration of its source.
func HasOlderRules(before, after api.Pipeline, source map[string]string) bool {
	was, is := hidingOf(before), hidingOf(after)
	return is != nil && (was == nil || was.ID != is.ID || source[tablestream.HidingIDKey] != "")
}

// hiding returns what the sinks have to hide in older records. It returns nil if there are none, or if the source's plugin can't
// tell its records from them.
func (in Input) hiding() *tablestream.Hiding {
	if !in.HasOlderRules || !in.Sources[0].HasSetting(tablestream.HidingIDKey) {
		return nil
	}

	h := hidingOf(in.File)
	h.FormerNames, h.Rules = in.FormerNames, withNamespace(h.Rules, in.Namespace)
	return h
}

// FormerNames returns the names that the earlier files of a pipeline have given to streams, and that its next file does not give.
// configs has the present configurations of its connectors.
func FormerNames(before, after api.Pipeline, configs map[string]map[string]string) []string {
	namesIn := func(file api.Pipeline) []string {
		names := slices.Collect(maps.Keys(file.Documents))
		for _, r := range file.Tables {
			names = append(names, r.To)
		}
		return names
	}

	names, present := namesIn(before), namesIn(after)
	for _, config := range configs {
		var h tablestream.Hiding
		_ = json.Unmarshal([]byte(config[tablestream.HidingKey]), &h) // it may be empty
		names = append(names, h.FormerNames...)
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool {
		return name == "" || slices.Contains(present, name)
	})
}

// addWaitingRules adds what a user has decided about waiting changes to the settings of a target's sink, if that has
// such settings.
func (in Input) addWaitingRules(fixed map[string]string, sink *features.Part) {
	if !sink.HasSetting(tablestream.HidingKey) {
		return
	}

	fixed[tablestream.SkippedKey], fixed[tablestream.HidingKey] = in.Skipped[sink.Name], ""
	if h := in.hiding(); h != nil {
		encoded, _ := json.Marshal(h) // texts always can be
		fixed[tablestream.HidingKey] = string(encoded)
	}
}

// Approvals returns the next value of a sink's ApprovedKey. An edit of the rules approves those, so that a table does not take them
// for the outdated rules of a backup.
func Approvals(before, after api.Pipeline, stored string, now time.Time) string {
	if encodeRules(before.Tables) == encodeRules(after.Tables) {
		return stored
	}

	isReplaced := func(approval string) bool { return approval == "" || tablestream.ParseApprovalOfRules(approval) != 0 }
	return strings.Join(append(slices.DeleteFunc(strings.Split(stored, ","), isReplaced), tablestream.ApprovalOfRules(now)), ",")
}

// NeedsValidation reports whether a plugin has to check the next configuration of a connector. What an edit of the rules changes
// in a sink needs no check, so that a user can hide a column while its target is unreachable.
// The second step of a copy needs no check either, since the first step has just been validated.
func NeedsValidation(stored, next map[string]string) bool {
	stored, next = maps.Clone(stored), maps.Clone(next)
	if stored[copies.Key] == copies.Loads && next[copies.Key] == copies.Finishes {
		stored[copies.Key] = copies.Finishes
	}
	for _, key := range []string{tablestream.HidingKey, ApprovedKey} {
		delete(stored, key)
		delete(next, key)
	}
	return !maps.Equal(stored, next)
}

// UnhiddenWarnings returns a warning for each target that would get newly hidden columns with its waiting changes,
// since its plugin or that of the source is an old one, or since its events are queued. It has the configurations of
// the next file by their connectors.
func UnhiddenWarnings(before, after api.Pipeline, configs map[string]map[string]string) (warnings []string) {
	if !HasOlderRules(before, after, nil) {
		return nil
	}

	for _, name := range pipelinefile.TargetNames(after) {
		_, isOld := before.Targets[name]
		if isOld && configs[pipelinefile.ConnectorName(after.Name, name)][tablestream.HidingKey] == "" {
			warnings = append(warnings, name+": the changes that wait for this target still have the columns that the rules now "+
				"hide. Upgrade its plugin and that of the source, which then leave such columns out")
		}
		if isOld && pipelinefile.HasFollower(after.Targets[name]) {
			warnings = append(warnings, name+": events that are already queued for this target keep the columns that the rules "+
				"now hide. To give them up, remove the target, and add it under another name")
		}
	}
	return warnings
}

// WithSkips returns the configuration of a sink that gives up further records. It keeps the earlier skips that are ahead of the
// sink's committed offsets.
func WithSkips(
	config map[string]string, skips map[string]tablestream.Skip, committed map[string]int64,
) (map[string]string, error) {
	all := map[string]tablestream.Skip{}
	_ = json.Unmarshal([]byte(config[tablestream.SkippedKey]), &all) // it may be empty
	maps.Copy(all, skips)
	maps.DeleteFunc(all, func(topic string, skip tablestream.Skip) bool { return skip.Before <= committed[topic] })
	if len(all) > MaxSkips {
		return nil, fmt.Errorf("changes wait for %d tables, and those of at most %d can be given up at once: name fewer tables",
			len(all), MaxSkips)
	}

	config = maps.Clone(config)
	if delete(config, tablestream.SkippedKey); len(all) > 0 {
		encoded, _ := json.Marshal(all) // texts and numbers always can be
		config[tablestream.SkippedKey] = string(encoded)
	}
	return config, nil
}
