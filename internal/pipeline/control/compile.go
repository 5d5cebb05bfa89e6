package control

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/plugins"
)

// Settings of connectors that the worker reads again.
const (
	TargetKey   = "replica.target"
	TablesKey   = "replica.tables"
	ApprovedKey = "replica.approved"
	ModeKey     = "replica.mode"

	predecessorsKey = "replica.predecessors"
)

const (
	identityParameter = "replica_identity"
	byteConverter     = "org.apache.kafka.connect.converters.ByteArrayConverter"
	maxMessageBytes   = 16 << 20 // the largest batch of the worker's producers
)

// NewID returns the id of a new pipeline.
func NewID() string { return strings.ToLower(rand.Text()[:10]) }

// NewSecret returns the key of a new pipeline's masks.
func NewSecret() string { return rand.Text() + rand.Text() }

// Prefix returns the text with which the topics of a pipeline begin. With the id, a pipeline never reads what an earlier one of its
// name, or one of another worker group, has written.
func Prefix(name, id string) string { return name + "." + id }

// Input is what a pipeline's connectors are made from.
type Input struct {
	*features.Pipeline // its file has passed pipelinefile.Check

	ID       string
	Site     string // from SiteOf
	Secret   string
	Approved map[string]string // the values of ApprovedKey, by target
	Skipped  map[string]string // the values of streamspec.SkippedKey, by target
	Claims   map[string]string // the values of streamformat.ClaimKey, by target
	Classes  []*plugins.ConnectorClass

	Predecessors []string // the ids of the deleted pipelines whose tables it may take

	HasOlderRules bool        // the topics may have records from before an edit of the rules, see [HasOlderRules]
	FormerNames   FormerNames // see [FindFormerNames]
	Namespace     string      // with several servers, see [NamespaceOf]

	// These are of the pipeline that the file replaces, if there is one.
	StoredFile api.Pipeline
	Stored     map[string]map[string]string // the configurations, by the names of their connectors

	Unavailable []plugins.Problem // the files whose classes are not among Classes
}

// SiteOf returns letters and digits for a worker group. Unlike the id of a pipeline, they are known before that is stored.
func SiteOf(clusterID, group string) string {
	sum := sha256.Sum256([]byte(clusterID + "\x00" + group))
	return hex.EncodeToString(sum[:5])
}

// ErrUnknownScheme means that none of the classes takes a URL.
var ErrUnknownScheme = errors.New("no installed plugin takes this kind of URL")

// Compile returns the configurations of a pipeline's connectors, by their names among pipelinefile.PartNames. If the
// table of features refuses the file, the error has [features.Findings].
func Compile(in Input) (map[string]map[string]string, error) {
	configs := map[string]map[string]string{}
	if err := in.checkProtocols(); err != nil {
		return configs, err
	}

	problems := []error{in.Check(), in.compileSources(configs)}
	for _, target := range in.Targets {
		config, err := in.compileTarget(target)
		configs[target.Name], problems = config, append(problems, err)
		if pipelinefile.HasFollower(target.Target) {
			config, err = in.compileFollower(target)
			configs[pipelinefile.FollowerName(target.Name)], problems = config, append(problems, err)
		}
	}

	in.addSettingNames(configs)
	if in.HasConnector() {
		config, err := in.compileSourceConnector()
		configs[pipelinefile.SourceConnectorName], problems = config, append(problems, err)
	}
	return configs, errors.Join(problems...)
}

// checkProtocols refuses the plugins that speak another pipeline protocol. It comes first, since what such a plugin declares
// would only lead to misleading errors. A follower is a plain connector, and so is source.connector, which is no part.
func (in Input) checkProtocols() error {
	var problems []error
	for _, part := range slices.Concat(in.Sources, in.Targets) {
		if part.Class == nil || pipelinefile.HasFollower(part.Target) {
			continue
		}
		if err := part.Class.CheckPipelineProtocol(); err != nil {
			problems = append(problems, fmt.Errorf("%s: %w", part.Path, err))
		}
	}
	return errors.Join(problems...)
}

// compileSources adds the configuration of each server, up to the first that has an error.
func (in Input) compileSources(configs map[string]map[string]string) (err error) {
	for _, source := range in.Sources {
		if configs[source.Path], err = in.compileSource(source); err != nil {
			return err
		}
		if first := in.Sources[0]; source.Class != first.Class {
			return fmt.Errorf("sources: %s and %s are different kinds of databases. Give each kind a pipeline of its own",
				first.Name, source.Name)
		}
		if in.HasServers {
			in.addServer(configs[source.Path], source.Name)
		}
	}
	return nil
}

func (in Input) compileSource(source *features.Part) (map[string]string, error) {
	config, err := in.fill(source)
	if err != nil {
		return nil, fmt.Errorf("%s.url: %w", source.Path, err)
	}
	can := source.Can()
	if !can.TakesSignals() || len(can.Changes.TopicPrefix.Settings()) == 0 {
		return nil, fmt.Errorf("%s.url: the plugin %s declares no prefix for its topics, or no signal topic",
			source.Path, source.Class.Name)
	}

	fixed := in.commonSettings(source.Path, source.Class)
	maps.Copy(fixed, map[string]string{
		can.Changes.TopicPrefix.Settings()[0]:   ServerPrefix(in.File.Name, in.ID, source.Name),
		streamspec.SecretKey:                    cmp.Or(in.File.MaskSecret, in.Secret),
		streamspec.RulesKey:                     encodeRules(in.File),
		streamspec.DocumentsKey:                 "",
		streamspec.HidingIDKey:                  "",
		features.DebeziumTopicsKey:              "",
		"topic.creation.default.partitions":     "1",
		"topic.creation.default.cleanup.policy": "delete",
	})
	config["topic.creation.default.replication.factor"] = "-1"
	config["topic.creation.default.max.message.bytes"] = strconv.Itoa(maxMessageBytes)

	if in.File.Topics == "debezium" {
		fixed[features.DebeziumTopicsKey] = "true"
	}
	if len(in.File.Documents) > 0 {
		encoded, _ := json.Marshal(in.File.Documents) // texts always can be
		fixed[streamspec.DocumentsKey] = string(encoded)
	}
	if features.HasAggregates(in.File) {
		fixed[streamspec.DocumentsVersionKey] = "2"
	}
	if slices.ContainsFunc(in.File.Tables, shapesColumns) {
		fixed[streamspec.RulesVersionKey] = "2"
	}
	if in.File.MaskSecret != "" {
		fixed[streamspec.SecretCheckKey] = "true"
	}
	if hiding := in.hiding(); hiding != nil {
		fixed[streamspec.HidingIDKey] = hiding.ID
	}

	addAccess(fixed, source.Source.SSH, source.Source.Auth)
	in.addModels(fixed)
	in.addWishesOfTargets(config, fixed, source)
	in.addDetails(fixed, source)
	in.addCascades(fixed, source)
	in.addWayBack(fixed)
	in.addPolling(fixed, source)
	if err := in.addTopics(config, fixed, source); err != nil {
		return nil, err
	}

	given := maps.Clone(source.Source.Config)
	delete(given, copies.Key) // the kind of the pipeline has it
	return merge(source.Path+".config", config, given, fixed)
}

func shapesColumns(r api.TableRule) bool { return len(r.Columns)+len(r.Rename)+len(r.Extract) > 0 }

// encodeRules returns the value of streamspec.RulesKey.
func encodeRules(file api.Pipeline) string {
	var converted []streamspec.Rule
	for _, rule := range file.Tables {
		converted = append(converted, sourceRule(rule))
	}
	if len(file.Exclude)+len(file.Mask) > 0 {
		converted = append(converted, streamspec.Rule{IsCommon: true, Exclude: file.Exclude, Mask: file.Mask})
	}
	if converted == nil {
		return ""
	}

	encoded, _ := json.Marshal(converted) // texts always can be
	return string(encoded)
}

func (in Input) compileTarget(sink *features.Part) (map[string]string, error) {
	name, target := sink.Name, sink.Target
	if pipelinefile.GetsEvents(target) {
		return in.compileEventWriter(sink)
	}

	config, err := in.fill(sink)
	if err != nil {
		return nil, fmt.Errorf("%s.url: %w", sink.Path, err)
	}

	var predecessors []string
	for _, id := range in.Predecessors {
		predecessors = append(predecessors, ownerOf(in.File.Name, id, name))
	}

	fixed := in.commonSettings(name, sink.Class)
	maps.Copy(fixed, map[string]string{
		"topics":                     "",
		"topics.regex":               streamformat.TopicPattern(Prefix(in.File.Name, in.ID)),
		"consumer.override.group.id": "",
		"replica.owner":              ownerOf(in.File.Name, in.ID, name),
		ModeKey:                      cmp.Or(target.Mode, config[ModeKey]),
		"replica.adopt":              strings.Join(target.Adopt, ","),
		"replica.schema.changes":     in.File.SchemaChanges,
		streamspec.AttachKey:         "",
		TargetKey:                    name,
		TablesKey:                    strings.Join(target.Tables, ","),
		ApprovedKey:                  in.Approved[name],
		streamformat.ClaimKey:        in.Claims[name],
		predecessorsKey:              strings.Join(predecessors, ","),
	})
	if step := in.File.Copy.Step; step != "" {
		fixed[copies.Key] = step
	}
	if target.Consistency == streamspec.Transactional {
		fixed["topics.regex"], fixed["tasks.max"] = streamformat.TopicPatternWithCommits(Prefix(in.File.Name, in.ID)), "1"
	}
	if target.Tasks > 0 {
		fixed["tasks.max"] = strconv.Itoa(target.Tasks)
	}

	addAccess(fixed, target.SSH, target.Auth)
	addOptions(fixed, target)
	in.addWaitingRules(fixed, sink)
	in.addPastValues(fixed, sink)
	in.addLayouts(fixed, sink)
	in.addFreshness(fixed, sink)
	if sink.Can().IsSearchIndex && features.ResolveFile(in.File).Require(features.Verify) == nil {
		fixed[streamspec.LeaveOutKey] = "true" // the source can then send a row again by its key
	}

	config, err = merge(sink.Path+".config", config, target.Config, fixed)
	if err == nil && in.HasServers {
		in.addServers(config)
	}
	if err == nil {
		in.addWriteBudget(config, sink)
	}
	return config, cmp.Or(checkKeep(sink), err)
}

// ownerOf returns what marks the tables of a target as those of a pipeline.
func ownerOf(pipeline, id, target string) string { return pipeline + "/" + id + "/" + target }

// commonSettings returns the settings of all connectors that users can't change. An empty one stays unset.
func (in Input) commonSettings(name string, class *plugins.ConnectorClass) map[string]string {
	return map[string]string{
		"name":                pipelinefile.ConnectorName(in.File.Name, name),
		"connector.class":     class.Name,
		"key.converter":       byteConverter,
		"value.converter":     byteConverter,
		"transforms":          "",
		"errors.tolerance":    "", // a skipped record would be rows that are missing
		runtime.OwnerKey:      "",
		streamspec.EnabledKey: "true",
	}
}

// merge returns config with the user's settings and the fixed ones added.
func merge(path string, config, given, fixed map[string]string) (map[string]string, error) {
	for _, key := range slices.Sorted(maps.Keys(given)) {
		if _, isFixed := fixed[key]; isFixed {
			return nil, fmt.Errorf("%s: the pipeline decides %s itself; remove it", path, key)
		}
	}

	maps.Copy(config, given)
	for key, value := range fixed {
		if config[key] = value; value == "" {
			delete(config, key)
		}
	}
	return config, nil
}

// CheckChange returns an error if a pipeline can't become another.
func CheckChange(before, after api.Pipeline) error {
	if err := checkChangeOfServers(before, after); err != nil {
		return err
	}
	was, is := pipelinefile.KindOf(before), pipelinefile.KindOf(after)
	if before.Name != "" && was.Polls() != is.Polls() {
		return errors.New("source.changes can't change between log and poll. Delete the pipeline, and let a new one adopt its tables")
	}
	if before.Name != "" && was.HasConnector() != is.HasConnector() {
		return errors.New("source can't change between a url and a connector. Create a new pipeline")
	}
	if before.IsWayBack && !after.IsWayBack {
		return errors.New("way_back can't be removed, since the pipeline would then replace the old tables by itself")
	}
	if before.MaskSecret != "" && after.MaskSecret == "" {
		return errors.New("mask_secret can't be removed, since all hashes would change. Keep it, or set it to another secret")
	}
	for _, name := range pipelinefile.TargetNames(after) {
		old, exists := before.Targets[name]
		now := after.Targets[name]
		isSameKind := pipelinefile.GetsEvents(old) == pipelinefile.GetsEvents(now) && pipelinefile.IsWebhook(old) == pipelinefile.IsWebhook(now)
		if exists && (!isSameKind || pipelinefile.HasFollower(old) != pipelinefile.HasFollower(now)) {
			return fmt.Errorf("targets.%s can't become another kind of target. Add a target with a new name instead", name)
		}
		if exists && old.Names != now.Names {
			return fmt.Errorf("targets.%s.names can't be changed, since its tables are found by their names. "+
				"Add a target with a new name and another place instead", name)
		}
		if from, to := cmp.Or(old.Mode, "mirror"), cmp.Or(after.Targets[name].Mode, "mirror"); exists && from != to {
			return fmt.Errorf("targets.%s.mode can't change from %s to %s, since its tables have other columns and rows. "+
				"Add a target with a new name and another place instead", name, from, to)
		}
	}
	return nil
}
