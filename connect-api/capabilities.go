package connectapi

import (
	"errors"
	"fmt"
)

// Capabilities say what a connector can do, and what the worker has to know about it. They are rules over its settings, so
// the worker applies them to any configuration without starting the plugin. References to secrets are not resolved for
// that, and the defaults of settings do not apply. All fields are optional.
//
// The JSON form is part of the plugin protocol.
type Capabilities struct {
	// URLSchemes are the schemes of the URLs that name the connector's system, such as "postgres".
	URLSchemes []string `json:"url_schemes,omitempty"`

	// Endpoints say how a pipeline configures the connector for a URL. A source that has some can send a table stream, and a
	// sink can keep replicas of one.
	Endpoints []Endpoint `json:"endpoints,omitempty"`

	// LoadsRanges is true if the connector can load the tables of a pipeline in ranges, beside their streams. A source then reads
	// ranges, and a sink writes them, in the sessions of its OpenScanner. A pipeline does so if all its connectors can.
	LoadsRanges bool `json:"loads_ranges,omitempty"`

	// ReadsPages is true if a source loads a table whose keys are scattered in a few large ranges, in the order of its
	// pages. A pipeline's loads.max_range_time limits those.
	ReadsPages bool `json:"reads_pages,omitempty"`

	// OnlyPolls is true if a source has no change log, so that its pipelines need changes: poll.
	OnlyPolls bool `json:"only_polls,omitempty"`

	// KnowsOriginals is true if a source can send the values that no field holds in its server's own form. Its pipelines then
	// send them. It means nothing for a sink, since all sinks of pipelines read such records.
	KnowsOriginals bool `json:"originals,omitempty"`

	// Resources are what the connector must not share with another one.
	Resources []Resource `json:"resources,omitempty"`

	// OwnTopics are the topics in which the connector keeps its own state.
	OwnTopics []Derived `json:"own_topics,omitempty"`

	// Invalidations warn of changed settings, in addition to what follows from [ConfigKey.Affects].
	Invalidations []Invalidation `json:"invalidations,omitempty"`

	// Advice is shown when a user does something whose effect depends on the connector.
	Advice []Advice `json:"advice,omitempty"`

	// Changes is set for a source that sends the changes of a database.
	Changes *ChangeStream `json:"changes,omitempty"`

	// YieldsToJar is true if an installed Java class that is among [Info.Aliases] runs in place of this connector, unless
	// penstock.plugin is native. So installing the plugin does not take over connectors that run from that jar.
	YieldsToJar bool `json:"yields_to_jar,omitempty"`

	// SendsBytes is true for a source whose keys, values and headers are the bytes that its topics should get. A converter that
	// the connector does not name is then ByteArrayConverter, and not the worker's.
	SendsBytes bool `json:"sends_bytes,omitempty"`

	// The other fields are for sinks.

	// AppendsOnly holds if no record replaces or deletes another one. The worker then gives no warnings about keys.
	AppendsOnly Rule `json:"appends_only,omitempty"`

	// AppendedTopics is a list, with commas, of the topics for which that is so even if AppendsOnly does not hold.
	AppendedTopics Derived `json:"appended_topics,omitempty"`

	// NeedsOrder holds if the sink tells the newer of two changes of a key only by their order in a partition. The worker
	// then warns when a topic that is not appended gets more partitions.
	NeedsOrder Rule `json:"needs_order,omitempty"`

	// DeletesOnTombstones holds if only a tombstone deletes a row. The worker warns if the source sends none.
	DeletesOnTombstones Rule `json:"deletes_on_tombstones,omitempty"`

	// Removals says what the sink does when its source deletes a row or truncates a table. A sink without it that does not only
	// append stops at a truncation, unless it has [TruncateKey].
	Removals *Removals `json:"removals,omitempty"`

	// NeedsWholeRows is true if the sink can't keep the unchanged TOAST values that an update lacks. The source of its
	// pipeline then fetches them, if it can.
	NeedsWholeRows bool `json:"needs_whole_rows,omitempty"`

	// CutsOver is true if an application can take over the sink's replicas when their pipeline ends. See replica.CutoverTarget.
	CutsOver bool `json:"cuts_over,omitempty"`

	// TagsVersions is true if the sink can give a name to a version of a replica. See replica.Tagger.
	TagsVersions bool `json:"tags_versions,omitempty"`

	// RemovesRows is true if the sink can remove the past rows of a replica. See replica.Remover and replica.Rewriter.
	RemovesRows bool `json:"removes_rows,omitempty"`

	// PaysForRequests holds if the sink keeps its replicas in an object store, and counts its requests in replica.Traits.Traffic.
	// A new pipeline then has freshness: auto, unless its user gives it CommitIntervalSetting.
	PaysForRequests Rule `json:"pays_for_requests,omitempty"`

	// CommitIntervalSetting names the sink's own setting for how often it commits, if it has one. It is in seconds if its name
	// ends with "secs", and otherwise in milliseconds.
	CommitIntervalSetting string `json:"commit_interval_setting,omitempty"`

	// WritesPerCommit is about how many paid writes a small commit takes, with its table maintenance. Only plans use it.
	WritesPerCommit int `json:"writes_per_commit,omitempty"`

	// StoresOffsets holds if the target has offsets of its own, which count more than those of the consumer group.
	StoresOffsets Rule `json:"stores_offsets,omitempty"`

	// CanRebuild holds if the sink can write a new target while the old one serves; see [RebuildIDKey].
	CanRebuild Rule `json:"can_rebuild,omitempty"`

	// CopySettings are the settings with which the sink keeps a copy of the tables whose changes it reads.
	CopySettings map[string]string `json:"copy_settings,omitempty"`

	// IsSearchIndex is true for a sink that uses the mapping and the index settings of a table's rule. Its full schema follows from
	// the columns alone, so that it works with any source.
	IsSearchIndex bool `json:"search_index,omitempty"`

	// CopyNeedsRows is true if change events must be unwrapped to plain rows for the sink to keep such a copy.
	CopyNeedsRows bool `json:"copy_needs_rows,omitempty"`
}

// ChangeStream describes a source that sends the changes of a database in the form of Debezium's events.
type ChangeStream struct {
	// TopicPrefix is the name with which its topics begin. A configuration without one counts as that of another source.
	TopicPrefix Derived `json:"topic_prefix,omitempty"`

	// SendsRows holds if the events have rows of tables, and not documents.
	SendsRows Rule `json:"sends_rows,omitempty"`

	// NamesTopicsByTable holds if the topic of a table is PREFIX.DATABASE.TABLE or PREFIX.SCHEMA.TABLE.
	NamesTopicsByTable Rule `json:"names_topics_by_table,omitempty"`

	// HistoryTopic has the schema history, which no sink should read.
	HistoryTopic Derived `json:"history_topic,omitempty"`

	// SignalTopic is where the source reads signals, whose key is TopicPrefix. Without it, tables can't be resynced.
	SignalTopic Derived `json:"signal_topic,omitempty"`

	// NeedsBlockingSnapshot holds if an incremental snapshot would send other rows than the first one has.
	NeedsBlockingSnapshot Rule `json:"needs_blocking_snapshot,omitempty"`

	LacksDeletes    Rule   `json:"lacks_deletes,omitempty"`    // it sends neither events nor tombstones for deletes
	LacksTombstones Rule   `json:"lacks_tombstones,omitempty"` // no tombstone follows the event of a delete
	TombstoneAdvice string `json:"tombstone_advice,omitempty"` // what to set for tombstones, as in "set x=true"

	// JMXName is the name of the plugin in Debezium's beans, such as "postgres". With it, the worker also serves the
	// source's metrics by Debezium's names.
	JMXName Derived `json:"jmx_name,omitempty"`
}

// TruncateKey is the setting of every sink that says whether a truncation empties its table. If the user has left it out, the
// worker decides for each truncation by [Removals], and the tasks of a sink that may get one have the value "true".
const TruncateKey = "truncate.enabled"

// Removals describes how a sink treats deletes and truncations. By it, the worker passes such a record on, or stops the task
// before a row is wrongly kept or removed. A truncation that it passes on is a change event with the op t, also after transforms
// that unwrap events.
type Removals struct {
	// AppliesDeletes holds if a delete removes its row. A new sink then also gets truncations, where that is safe.
	AppliesDeletes Rule `json:"applies_deletes,omitempty"`

	// LacksDeleteSetting holds if the sink writes rows by their keys, and no setting says what a delete does. The task then stops at
	// the first delete, with DeleteChoices, as in "Set x=true to delete rows, or x=false to keep them".
	LacksDeleteSetting Rule   `json:"lacks_delete_setting,omitempty"`
	DeleteChoices      string `json:"delete_choices,omitempty"`

	// CanTruncate holds if the sink can empty a table. Otherwise TruncateAdvice may say what the user can do instead.
	CanTruncate    Rule   `json:"can_truncate,omitempty"`
	TruncateAdvice string `json:"truncate_advice,omitempty"`

	// StoresEvents holds if the sink writes a change event as it is, so that the event of a truncation is only data.
	StoresEvents Rule `json:"stores_events,omitempty"`

	// TableMap and TableName tell which topics share a table. TableMap is a list of pairs, as topic:table or topic=table. TableName
	// is for the other topics. ${topic} in its value stands for the topic, and so does TOPIC in the name of a setting. Without
	// either, a table is named like its topic.
	TableMap  Derived `json:"table_map,omitempty"`
	TableName Derived `json:"table_name,omitempty"`
}

// Resource is something that only one connector can use at a time. Validation warns if two connectors, of any classes,
// have a resource with the same Kind, Name and Server.
type Resource struct {
	Kind    string `json:"kind"`    // such as "replication slot"
	Setting string `json:"setting"` // that gives a connector another one

	Name   Derived `json:"name"`             // if it is empty for a configuration, that has no such resource
	Server Derived `json:"server,omitempty"` // within which the name is unique; its case does not matter

	// Harm is the warning. It follows "connector NAME has the same ". {} in it stands for the name of the resource.
	Harm string `json:"harm"`

	// IsDeleted is true if [Source.Delete] removes the resource. Delete is not called while another connector uses it.
	IsDeleted bool `json:"deleted,omitempty"`
}

// Invalidation is a warning for a change of a configuration that leaves something behind, or that comes too late. It is
// given if all of the fields that are set apply.
type Invalidation struct {
	Setting string   `json:"setting"` // at which the warning is shown
	Warning Template `json:"warning"` // filled from the new configuration

	Before  Rule    `json:"before,omitempty"`  // holds for the old configuration
	After   Rule    `json:"after,omitempty"`   // holds for the new one
	Changed Derived `json:"changed,omitempty"` // differs between them
	Kept    Derived `json:"kept,omitempty"`    // is the same in both
	HasRun  bool    `json:"has_run,omitempty"` // the connector has used a topic
}

// Advice is a text for an occasion.
type Advice struct {
	On   Occasion `json:"on"`
	When Rule     `json:"when,omitempty"` // empty: for every configuration
	Text Template `json:"text"`
}

// Occasion is something that a user does with a connector.
type Occasion string

// The occasions that the worker knows. It ignores advice for others.
const (
	OnOffsetsChange  Occasion = "offsets-change"  // its offsets are changed
	OnReread         Occasion = "reread"          // those of a sink are moved back
	OnRebuild        Occasion = "rebuild"         // a rebuild of its target begins
	OnRefusedRebuild Occasion = "refused-rebuild" // a rebuild is asked of a sink that is not capable of it

	// OnRewrites is when the commits of a pipeline rewrite many unchanged rows of a table, or when a plan has a large table.
	OnRewrites Occasion = "rewrites"
)

// AdviceOn returns the advice for a configuration on an occasion.
func (c *Capabilities) AdviceOn(occasion Occasion, cfg map[string]string) (texts []string) {
	for _, advice := range c.Advice {
		if advice.On == occasion && (advice.When == "" || advice.When.Holds(cfg)) {
			text, _ := advice.Text.Fill(cfg)
			texts = append(texts, text)
		}
	}
	return texts
}

// TopicPrefix returns the prefix of the topics of a source of database changes, or "" for any other connector.
func (c *Capabilities) TopicPrefix(cfg map[string]string) string {
	if c.Changes == nil {
		return ""
	}
	return c.Changes.TopicPrefix.Of(cfg)
}

// TakesSignals reports whether the connector is a source that reads a signal topic.
func (c *Capabilities) TakesSignals() bool {
	return c.Changes != nil && len(c.Changes.SignalTopic) > 0
}

// Applies reports whether the warning is due when one configuration replaces another.
func (i Invalidation) Applies(before, after map[string]string, hasRun bool) bool {
	meetsRules := (i.Before == "" || i.Before.Holds(before)) && (i.After == "" || i.After.Holds(after))
	hasChanged := len(i.Changed) == 0 || i.Changed.Of(before) != i.Changed.Of(after)
	return meetsRules && hasChanged && i.Kept.Of(before) == i.Kept.Of(after) && (hasRun || !i.HasRun)
}

// Check returns an error if a rule or a template is malformed, or if a required field is missing. A worker refuses a
// plugin with such capabilities.
func (c *Capabilities) Check() error {
	var errs []error
	rules := []Rule{c.AppendsOnly, c.NeedsOrder, c.DeletesOnTombstones, c.StoresOffsets, c.CanRebuild, c.PaysForRequests}
	values := append([]Derived{c.AppendedTopics}, c.OwnTopics...)

	if s := c.Changes; s != nil {
		rules = append(rules, s.SendsRows, s.NamesTopicsByTable, s.NeedsBlockingSnapshot, s.LacksDeletes, s.LacksTombstones)
		values = append(values, s.TopicPrefix, s.HistoryTopic, s.SignalTopic, s.JMXName)
	}
	if r := c.Removals; r != nil {
		rules = append(rules, r.AppliesDeletes, r.LacksDeleteSetting, r.CanTruncate, r.StoresEvents)
		values = append(values, r.TableMap, r.TableName)
	}
	for _, e := range c.Endpoints {
		errs = append(errs, e.check())
	}
	for _, r := range c.Resources {
		values = append(values, r.Name, r.Server)
		if r.Kind == "" || r.Setting == "" || r.Harm == "" {
			errs = append(errs, fmt.Errorf("the resource %.100q needs a kind, a setting and a harm", r.Kind))
		}
	}
	for _, i := range c.Invalidations {
		rules, values = append(rules, i.Before, i.After), append(values, i.Changed, i.Kept)
		errs = append(errs, i.Warning.check())
	}
	for _, advice := range c.Advice {
		rules, errs = append(rules, advice.When), append(errs, advice.Text.check())
	}

	for _, rule := range rules {
		errs = append(errs, rule.check())
	}
	for _, value := range values {
		errs = append(errs, value.check())
	}
	return errors.Join(errs...)
}
