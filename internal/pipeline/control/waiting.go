package control

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/rest/api"
)

// MaxSkips limits the topics of a target whose waiting changes can be given up at once, since they are part of its configuration.
const MaxSkips = 1000

// hidingOf returns what the rules of a file hide, or nil if they hide nothing.
func hidingOf(file api.Pipeline) *streamspec.Hiding {
	if !slices.ContainsFunc(pipelinefile.HidingRules(file), func(r api.TableRule) bool { return sourceRule(r).HidesColumns() }) {
		return nil
	}
	return describeRules(file)
}

// describeRules is like hidingOf, but also describes rules that hide nothing.
func describeRules(file api.Pipeline) *streamspec.Hiding {
	rules := pipelinefile.HidingRules(file)
	h := &streamspec.Hiding{Documents: slices.Sorted(maps.Keys(file.Documents))}
	for _, r := range rules {
		rule := streamspec.Rule{
			Match: r.Match, To: r.To, Exclude: r.Exclude, Mask: r.Mask, Columns: r.Columns, Extract: sourceRule(r).Extract,
		}
		if rule.HidesColumns() { // a former expression may have revealed a hidden column
			rule.Add = r.Add
		}
		h.Rules = append(h.Rules, rule)
	}
	encoded, _ := json.Marshal(h.Rules) // texts always can be
	sum := sha256.Sum256(encoded)
	h.ID = hex.EncodeToString(sum[:6])

	for i, r := range rules { // an edit of these hides nothing, so they are no part of the ID
		h.Rules[i].Rename, h.Rules[i].Allow, h.Rules[i].NewColumns = r.Rename, r.Allow, r.NewColumns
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
	return is != nil && (was == nil || was.ID != is.ID || source[streamspec.HidingIDKey] != "")
}

// hiding returns what the sinks have to hide in older records. It returns nil if there are none.
func (in Input) hiding() *streamspec.Hiding {
	if !in.HasOlderRules {
		return nil
	}

	h := hidingOf(in.File)
	h.FormerNames, h.FormerColumns = in.FormerNames.Streams, in.FormerNames.Columns
	h.Rules = withNamespace(h.Rules, in.Namespace)
	return h
}

// FormerNames has the names that waiting changes may have, and that the present rules do not know.
type FormerNames struct {
	Streams []string            // see streamspec.Hiding.FormerNames
	Columns map[string][]string // see streamspec.Hiding.FormerColumns
}

// FindFormerNames returns the names that the earlier files of a pipeline have given to streams, and that its next file does not
// give. configs has the present configurations of the connectors, and renames what the source's servers say about their tables.
func FindFormerNames(before, after api.Pipeline, configs map[string]map[string]string, renames ...plans.Renames) FormerNames {
	namesIn := func(file api.Pipeline) []string {
		names := slices.Collect(maps.Keys(file.Documents))
		for _, r := range file.Tables {
			names = append(names, r.To)
		}
		return names
	}

	found := FormerNames{Streams: namesIn(before), Columns: map[string][]string{}}
	for _, config := range configs {
		var h streamspec.Hiding
		_ = json.Unmarshal([]byte(config[streamspec.HidingKey]), &h) // it may be empty
		found.Streams = append(found.Streams, h.FormerNames...)
		maps.Copy(found.Columns, h.FormerColumns)
	}
	for _, r := range renames {
		found.addRenames(r, describeRules(after))
	}

	present := namesIn(after)
	slices.Sort(found.Streams)
	found.Streams = slices.DeleteFunc(slices.Compact(found.Streams), func(name string) bool {
		return name == "" || slices.Contains(present, name)
	})
	return found
}

// addRenames adds the former names of tables, and the other names of the columns that a rule may hide.
func (n *FormerNames) addRenames(renames plans.Renames, h *streamspec.Hiding) {
	n.Streams = append(n.Streams, renames.Streams...)
	for _, names := range renames.Columns {
		for _, hidden := range names {
			if !slices.ContainsFunc(h.Rules, func(r streamspec.Rule) bool { return r.HidesName(hidden) }) {
				continue
			}
			for _, other := range names {
				if other != hidden {
					n.Columns[other] = slices.Compact(slices.Sorted(slices.Values(append(n.Columns[other], hidden))))
				}
			}
		}
	}
}

// addPastValues adds what a user has decided about the clear values that a target keeps of hidden columns. To hash those, its sink
// needs the secret.
func (in Input) addPastValues(fixed map[string]string, sink *features.Part) {
	fixed[streamspec.PastValuesKey], fixed[streamspec.SecretKey] = sink.Target.PastValues, ""
	if sink.Target.PastValues == streamspec.ErasePastValues {
		fixed[streamspec.SecretKey] = cmp.Or(in.File.MaskSecret, in.Secret)
	}
}

// addWaitingRules adds what a user has decided about waiting changes to the settings of a target's sink.
func (in Input) addWaitingRules(fixed map[string]string, sink *features.Part) {
	fixed[streamspec.SkippedKey], fixed[streamspec.HidingKey] = in.Skipped[sink.Name], encodeHiding(in.hiding())

	// An adoption needs the rules too. Without an ID they take no record for an older one.
	mayAdopt := len(sink.Target.Adopt) > 0 || len(in.Predecessors) > 0
	if !in.HasOlderRules && mayAdopt && !pipelinefile.KindOf(in.File).IsCopy() {
		h := describeRules(in.File)
		h.ID, h.Rules = "", withNamespace(h.Rules, in.Namespace)
		fixed[streamspec.HidingKey] = encodeHiding(h)
	}
}

// encodeHiding returns the value of streamspec.HidingKey. h may be nil.
func encodeHiding(h *streamspec.Hiding) string {
	if h == nil {
		return ""
	}

	encoded, _ := json.Marshal(h) // texts always can be
	return string(encoded)
}

// Approvals returns the next value of a sink's ApprovedKey. An edit of the rules approves those, so that a table does not take them
// for the outdated rules of a backup.
func Approvals(before, after api.Pipeline, stored string, now time.Time) string {
	if encodeRules(before) == encodeRules(after) {
		return stored
	}

	isReplaced := func(approval string) bool { return approval == "" || streamformat.ParseApprovalOfRules(approval) != 0 }
	return strings.Join(append(slices.DeleteFunc(strings.Split(stored, ","), isReplaced), streamformat.ApprovalOfRules(now)), ",")
}

// NeedsValidation reports whether a plugin has to check the next configuration of a connector. What an edit of the rules changes
// in a sink needs no check, so that a user can hide a column while its target is unreachable.
// The second step of a copy needs no check either, since the first step has just been validated.
func NeedsValidation(stored, next map[string]string) bool {
	stored, next = maps.Clone(stored), maps.Clone(next)
	if stored[copies.Key] == copies.Loads && next[copies.Key] == copies.Finishes {
		stored[copies.Key] = copies.Finishes
	}
	for _, key := range []string{streamspec.HidingKey, ApprovedKey} {
		delete(stored, key)
		delete(next, key)
	}
	return !maps.Equal(stored, next)
}

// WithSkips returns the configuration of a sink that gives up further records. It keeps the earlier skips that are ahead of the
// sink's committed offsets.
func WithSkips(
	config map[string]string, skips map[string]streamspec.Skip, committed map[string]int64,
) (map[string]string, error) {
	all := map[string]streamspec.Skip{}
	_ = json.Unmarshal([]byte(config[streamspec.SkippedKey]), &all) // it may be empty
	maps.Copy(all, skips)
	maps.DeleteFunc(all, func(topic string, skip streamspec.Skip) bool { return skip.Before <= committed[topic] })
	if len(all) > MaxSkips {
		return nil, fmt.Errorf("changes wait for %d tables, and those of at most %d can be given up at once: name fewer tables",
			len(all), MaxSkips)
	}

	config = maps.Clone(config)
	if delete(config, streamspec.SkippedKey); len(all) > 0 {
		encoded, _ := json.Marshal(all) // texts and numbers always can be
		config[streamspec.SkippedKey] = string(encoded)
	}
	return config, nil
}
