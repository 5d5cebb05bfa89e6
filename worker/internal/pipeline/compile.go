package pipeline

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipelinefile"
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
)

const (
	debeziumTopicsKey = "replica.debezium.topics"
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
	File     api.Pipeline // it has passed pipelinefile.Check
	ID       string
	Site     string // from SiteOf
	Secret   string
	Approved map[string]string // the values of ApprovedKey, by target
	Skipped  map[string]string // the values of tablestream.SkippedKey, by target
	Claims   map[string]string // the values of tablestream.ClaimKey, by target
	Classes  []*plugins.ConnectorClass

	HasOlderRules bool     // the topics may have records from before an edit of the rules, see [HasOlderRules]
	FormerNames   []string // see [FormerNames]
	Namespace     string   // with several servers, see [NamespaceOf]

	Unavailable []plugins.Problem // the files whose classes are not among Classes
}

// SiteOf returns letters and digits for a worker group. Unlike the id of a pipeline, they are known before that is stored.
func SiteOf(clusterID, group string) string {
	sum := sha256.Sum256([]byte(clusterID + "\x00" + group))
	return hex.EncodeToString(sum[:5])
}

// ErrUnknownScheme means that none of the classes takes a URL.
var ErrUnknownScheme = errors.New("no installed plugin takes this kind of URL")

// Compile returns the configurations of a pipeline's connectors, by the name of the target or pipelinefile.SourceName.
func Compile(in Input) (map[string]map[string]string, error) {
	if pipelinefile.HasServers(in.File) {
		return in.compileServers()
	}

	source, err := in.compileSource()
	configs, problems := map[string]map[string]string{pipelinefile.SourceName: source}, []error{err, in.checkMappings()}
	for _, name := range pipelinefile.TargetNames(in.File) {
		configs[name], err = in.compileTarget(name)
		problems = append(problems, err)
		if pipelinefile.HasFollower(in.File.Targets[name]) {
			configs[pipelinefile.FollowerName(name)], err = in.compileFollower(name)
			problems = append(problems, err)
		}
	}

	in.addSettingNames(configs)
	if pipelinefile.HasSourceConnector(in.File) {
		configs[pipelinefile.SourceConnectorName], err = in.compileSourceConnector()
		problems = append(problems, err)
	}
	return configs, errors.Join(problems...)
}

func (in Input) compileSource() (map[string]string, error) {
	source := in.File.Source
	e, err := in.findEndpoint(pipelinefile.SourceURL(in.File), "source")
	if err != nil {
		return nil, fmt.Errorf("source.url: %w", err)
	}
	if source.ReplicaIdentity != "" {
		if !slices.Contains(e.Parts(), "query."+identityParameter) {
			return nil, fmt.Errorf("source.%s: a source with %s:// has no such setting; remove it", identityParameter, e.url.Scheme)
		}
		e.url.Query[identityParameter] = source.ReplicaIdentity
	}
	isSlot := func(r connectapi.Resource) bool { return r.IsDeleted }
	if source.MaxRetainedWAL != "" && !slices.ContainsFunc(e.class.Capabilities.Resources, isSlot) {
		return nil, fmt.Errorf("source.max_retained_wal: a source with %s:// keeps no WAL for a pipeline; remove it", e.url.Scheme)
	}
	config, err := in.fill(e)
	if err != nil {
		return nil, fmt.Errorf("source.url: %w", err)
	}

	can := e.class.Capabilities
	if !can.TakesSignals() || len(can.Changes.TopicPrefix.Settings()) == 0 {
		return nil, fmt.Errorf("source.url: the plugin %s declares no prefix for its topics, or no signal topic", e.class.Name)
	}
	fixed := in.commonSettings(pipelinefile.SourceName, e.class)
	maps.Copy(fixed, map[string]string{
		can.Changes.TopicPrefix.Settings()[0]:   Prefix(in.File.Name, in.ID),
		tablestream.SecretKey:                   cmp.Or(in.File.MaskSecret, in.Secret),
		tablestream.RulesKey:                    encodeRules(in.File.Tables),
		tablestream.DocumentsKey:                "",
		debeziumTopicsKey:                       "",
		"topic.creation.default.partitions":     "1",
		"topic.creation.default.cleanup.policy": "delete",
	})
	config["topic.creation.default.replication.factor"] = "-1"
	config["topic.creation.default.max.message.bytes"] = strconv.Itoa(maxMessageBytes)

	if in.File.Topics == "debezium" {
		if _, exists := e.class.Config.Key(debeziumTopicsKey); !exists {
			return nil, fmt.Errorf("topics: the plugin %s can't write Debezium's events beside a table stream, since it has no "+
				"setting %s. Remove the setting, and create a connector for those events", e.class.Name, debeziumTopicsKey)
		}
		fixed[debeziumTopicsKey] = "true"
	}
	if len(in.File.Documents) > 0 {
		if _, exists := e.class.Config.Key(tablestream.DocumentsKey); !exists {
			return nil, fmt.Errorf("documents: the plugin %s can't join tables, since it has no setting %s. Upgrade it, or "+
				"remove the documents", e.class.Name, tablestream.DocumentsKey)
		}
		encoded, _ := json.Marshal(in.File.Documents) // texts always can be
		fixed[tablestream.DocumentsKey] = string(encoded)
	}
	if in.File.MaskSecret != "" {
		if _, exists := e.class.Config.Key(tablestream.SecretCheckKey); !exists {
			return nil, fmt.Errorf("mask_secret: the plugin %s can't check the secret, since it has no setting %s. Upgrade the plugin",
				e.class.Name, tablestream.SecretCheckKey)
		}
		fixed[tablestream.SecretCheckKey] = "true"
	}
	if fixed[tablestream.HidingIDKey] = ""; in.hiding() != nil {
		fixed[tablestream.HidingIDKey] = in.hiding().ID
	}
	if err := in.addModels(fixed, e); err != nil {
		return nil, err
	}
	if err := addAccess(fixed, "source", e, source.SSH, source.Auth); err != nil {
		return nil, err
	}
	if err := in.addOptions(fixed, e, pipelinefile.TargetNames(in.File)...); err != nil {
		return nil, err
	}
	if err := in.addDetails(fixed, e); err != nil {
		return nil, err
	}
	if err := in.addWayBack(fixed, e); err != nil {
		return nil, err
	}
	in.askForForeignKeys(fixed, e)
	in.askForWholeRows(config, e)
	if err := in.addPolling(fixed, e); err != nil {
		return nil, err
	}
	if err := in.addTopics(config, fixed, e); err != nil {
		return nil, err
	}
	return merge("source.config", config, in.sourceConfig(), fixed)
}

func encodeRules(rules []api.TableRule) string {
	if len(rules) == 0 {
		return ""
	}

	converted := make([]tablestream.Rule, len(rules))
	for i, rule := range rules {
		converted[i] = sourceRule(rule)
	}
	encoded, _ := json.Marshal(converted) // texts always can be
	return string(encoded)
}

func (in Input) compileTarget(name string) (map[string]string, error) {
	target, path := in.File.Targets[name], "targets."+name
	if pipelinefile.GetsEvents(target) {
		return in.compileEventWriter(name)
	}

	e, err := in.findEndpoint(target.URL, "sink")
	if err != nil {
		return nil, fmt.Errorf("%s.url: %w", path, err)
	}
	config, err := in.fill(e)
	if err != nil {
		return nil, fmt.Errorf("%s.url: %w", path, err)
	}

	fixed := in.commonSettings(name, e.class)
	maps.Copy(fixed, map[string]string{
		"topics":                     "",
		"topics.regex":               tablestream.TopicPattern(Prefix(in.File.Name, in.ID)),
		"consumer.override.group.id": "",
		"replica.owner":              in.File.Name + "/" + in.ID + "/" + name,
		ModeKey:                      cmp.Or(target.Mode, config[ModeKey]),
		"replica.adopt":              strings.Join(target.Adopt, ","),
		"replica.schema.changes":     in.File.SchemaChanges,
		tablestream.AttachKey:        "",
		TargetKey:                    name,
		TablesKey:                    strings.Join(target.Tables, ","),
		ApprovedKey:                  in.Approved[name],
	})
	if _, takesClaims := e.class.Config.Key(tablestream.ClaimKey); takesClaims {
		fixed[tablestream.ClaimKey] = in.Claims[name]
	}
	in.addWaitingRules(fixed, e, name)
	if target.Consistency == tablestream.Transactional {
		fixed["topics.regex"], fixed["tasks.max"] = tablestream.TopicPatternWithCommits(Prefix(in.File.Name, in.ID)), "1"
	}
	if target.Tasks > 0 {
		fixed["tasks.max"] = strconv.Itoa(target.Tasks)
	}
	if err := addAccess(fixed, path, e, target.SSH, target.Auth); err != nil {
		return nil, err
	}
	if err := in.addOptions(fixed, e, name); err != nil {
		return nil, err
	}
	if err := in.checkKeep(e, name); err != nil {
		return nil, err
	}
	if err := in.addSyncedAt(fixed, e, name); err != nil {
		return nil, err
	}
	if err := in.addTypes(fixed, e, name); err != nil {
		return nil, err
	}
	if err := in.addLayouts(fixed, e, name); err != nil {
		return nil, err
	}
	return merge(path+".config", config, target.Config, fixed)
}

// commonSettings returns the settings of all connectors that users can't change. An empty one stays unset.
func (in Input) commonSettings(name string, class *plugins.ConnectorClass) map[string]string {
	return map[string]string{
		"name":                 pipelinefile.ConnectorName(in.File.Name, name),
		"connector.class":      class.Name,
		"key.converter":        byteConverter,
		"value.converter":      byteConverter,
		"transforms":           "",
		"errors.tolerance":     "", // a skipped record would be rows that are missing
		runtime.OwnerKey:       "",
		tablestream.EnabledKey: "true",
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

// endpoint is a URL with the plugin that takes it.
type endpoint struct {
	connectapi.Endpoint
	class *plugins.ConnectorClass
	url   *pipelinefile.URL
}

// findEndpoint returns the first class of a type, "source" or "sink", that takes a URL.
func (in Input) findEndpoint(text, classType string) (endpoint, error) {
	url, err := pipelinefile.ParseURL(text)
	if err != nil {
		return endpoint{}, err
	}

	var schemes []string
	for _, class := range in.Classes {
		if class.Type() != classType || class.Capabilities == nil {
			continue
		}
		for _, e := range class.Capabilities.Endpoints {
			if slices.Contains(e.Schemes, url.Scheme) {
				return endpoint{e, class, url}, nil
			}
			schemes = append(schemes, e.Schemes...)
		}
	}

	return endpoint{}, in.errNoPlugin(plugins.URLKind{Type: classType, Scheme: url.Scheme}, schemes)
}

// fill returns the settings for a URL. It refuses one that lacks a part, or has one that would be ignored.
func (in Input) fill(e endpoint) (map[string]string, error) {
	const lowestNumber, highestNumber = 10_000, 1<<31 - 1
	hash := fnv.New32a()
	hash.Write([]byte(in.ID))

	parts := map[string]string{
		"host":     e.url.Host,
		"port":     e.url.Port,
		"user":     e.url.User,
		"password": e.url.Password,
		"path":     e.url.Path,
		"database": e.url.Database(),
		"query":    e.url.RawQuery,
		"pipeline": in.File.Name,
		"id":       in.ID,
		"site":     in.Site,
		"number":   strconv.Itoa(int(lowestNumber + hash.Sum32()%(highestNumber-lowestNumber))),
	}
	for name, value := range e.url.Query {
		parts["query."+name] = value
	}

	example := ""
	if e.Example != "" {
		example = ", as in " + e.Example
	}
	for _, name := range e.Needs {
		if parts[name] == "" {
			return nil, fmt.Errorf("it needs a %s%s", name, example)
		}
	}

	used := e.Parts()
	if slices.Contains(used, "path") {
		used = append(used, "database")
	}
	for _, name := range []string{"host", "port", "user", "password", "database"} {
		if parts[name] != "" && !slices.Contains(used, name) {
			return nil, fmt.Errorf("a URL with %s:// has no %s%s", e.url.Scheme, name, example)
		}
	}
	if err := checkParameters(e.url, used); err != nil {
		return nil, err
	}
	return e.Fill(func(name string) string { return parts[name] }), nil
}

func checkParameters(url *pipelinefile.URL, usedParts []string) error {
	if slices.Contains(usedParts, "query") {
		return nil
	}

	var known []string
	for _, part := range usedParts {
		if name, isParameter := strings.CutPrefix(part, "query."); isParameter {
			known = append(known, name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(url.Query)) {
		if !slices.Contains(known, name) {
			return fmt.Errorf("it has the unknown parameter %.40q. Its parameters are: %s. Other settings go under config",
				name, cmp.Or(strings.Join(known, ", "), "none"))
		}
	}
	return nil
}

// CheckChange returns an error if a pipeline can't become another.
func CheckChange(before, after api.Pipeline) error {
	if err := checkChangeOfServers(before, after); err != nil {
		return err
	}
	if before.Name != "" && pipelinefile.Polls(before) != pipelinefile.Polls(after) {
		return errors.New("source.changes can't change between log and poll. Delete the pipeline, and let a new one adopt its tables")
	}
	if before.Name != "" && pipelinefile.HasSourceConnector(before) != pipelinefile.HasSourceConnector(after) {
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
		if from, to := cmp.Or(old.Mode, "mirror"), cmp.Or(after.Targets[name].Mode, "mirror"); exists && from != to {
			return fmt.Errorf("targets.%s.mode can't change from %s to %s, since its tables have other columns and rows. "+
				"Add a target with a new name and another place instead", name, from, to)
		}
	}
	return nil
}
