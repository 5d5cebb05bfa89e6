package server

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/broker"
	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/providers"
	"github.com/penstockio/penstock/worker"
)

// Settings are the configuration of a node. All its parts share one set of keys.
type Settings struct {
	values  map[string]string
	origins map[string]string // where each value comes from, for errors

	file     string            // the configuration file, or ""
	blanks   map[string]string // by key, the blanks that were dropped from the end of its value in the file
	warnings []string          // about the file

	// formerDataDir is the data-dir that the file gives unless it is decoded. It is "" if that is the same, or overridden.
	formerDataDir string

	// unreadVariables has the environment variables that would configure an image of Kafka Connect, each with our name for it.
	unreadVariables map[string]string

	hasJoined bool // join was called, so this server runs only a worker

	// These are for the server of penstock sync, which can do with its socket alone.
	lacksRESTListener, lacksBrokerListener bool
	onStarted                              func(*worker.Worker, *broker.Broker) // may be nil
	isLocal                                bool                                 // a command runs the server for its own time
	pipelinesReleased                      <-chan struct{}                      // see worker.Options
	expectedPipeline                       *api.Pipeline                        // see worker.Options
	isForOnePipeline                       bool
	onlyPlans                              bool      // see runOnCopy
	runsOnce                               bool      // it stops when its command has ended
	keepsStartLock                         bool      // see takeStartLock
	notes                                  io.Writer // for what the user must see although the log is off; may be nil

	remoteState *remoteState // nil: the data directory is a folder that lasts
	probes      *probes      // nil without --probe-listen
}

const (
	defaultShutdownTimeout = "30s"
	defaultBrokerListeners = "127.0.0.1:9092"
	defaultRESTListener    = "127.0.0.1:8083"
	DefaultDataDir         = "penstock-data"
)

// flagOrigin is the origin of a setting from the command line.
const flagOrigin = "a flag"

// envPrefix begins the names of environment variables that set keys: PENSTOCK_PLUGIN_PATH sets plugin.path.
const envPrefix = "PENSTOCK_"

// LoadSettings reads the configuration. A flag takes precedence over the environment, and the environment
// over the file. If file is "", the environment variable PENSTOCK_CONFIG may name one. For KnownKeys see
// parseEnvironment.
func LoadSettings(file string, environment []string, flags map[string]string, knownKeys []string) (*Settings, error) {
	s := &Settings{values: map[string]string{}, origins: map[string]string{}}
	fromEnvironment := parseEnvironment(environment, knownKeys)
	if file == "" {
		file = fromEnvironment["config"]
	}
	delete(fromEnvironment, "config") // it tells where the settings are, and is none itself

	s.file = file
	if file != "" {
		if err := s.readFile(file); err != nil {
			return nil, err
		}
	}
	s.merge(fromEnvironment, "the environment")
	s.merge(flags, flagOrigin)
	s.keepFormerPaths()
	s.findUnreadVariables(environment, knownKeys)
	return s, nil
}

// findUnreadVariables notes the variables such as CONNECT_GROUP_ID whose keys have another value here.
func (s *Settings) findUnreadVariables(environment, knownKeys []string) {
	s.unreadVariables = map[string]string{}
	for _, variable := range environment {
		name, value, _ := strings.Cut(variable, "=")
		rest, isOfConnect := strings.CutPrefix(name, "CONNECT_")
		if !isOfConnect {
			continue
		}

		for key := range parseEnvironment([]string{envPrefix + rest + "="}, knownKeys) {
			isKey := slices.Contains(knownKeys, key) || hasOpenPrefix(key)
			if isKey && s.values[key] != value {
				s.unreadVariables[name] = envPrefix + rest
			}
		}
	}
}

func (s *Settings) merge(values map[string]string, origin string) {
	for key, value := range values {
		s.values[key], s.origins[key] = value, origin
		delete(s.blanks, key)
		if key == "data-dir" {
			s.formerDataDir = ""
		}
	}
}

// Get returns the value of a key, or a default if it is empty.
func (s *Settings) Get(key, defaultValue string) string {
	if value := s.values[key]; value != "" {
		return value
	}
	return defaultValue
}

// getBool returns the value of a key that is false unless it is set.
func (s *Settings) getBool(key string) (bool, error) {
	value := strings.ToLower(strings.TrimSpace(s.Get(key, "false")))
	if value != "true" && value != "false" {
		return false, fmt.Errorf("%s=%s (from %s) must be true or false", key, s.values[key], s.origins[key])
	}
	return value == "true", nil
}

// readCount sets count to the value of a key, if it has one.
func (s *Settings) readCount(key string, count *int) error {
	value, err := strconv.Atoi(strings.TrimSpace(s.Get(key, strconv.Itoa(*count))))
	if err != nil || value < 1 {
		return fmt.Errorf("%s=%s (from %s) must be a number above 0", key, s.values[key], s.origins[key])
	}
	*count = value
	return nil
}

// withPrefix returns the settings whose keys begin with a prefix. The keys in the result don't have it.
func (s *Settings) withPrefix(prefix string) map[string]string {
	found := map[string]string{}
	for key, value := range s.values {
		if rest, ok := strings.CutPrefix(key, prefix); ok {
			found[rest] = value
		}
	}
	return found
}

// resolveReferences replaces references to config.providers, such as ${file:…}, by the values that they stand for. These
// may be secret: the method Error of the result removes them from an error's text.
func (s *Settings) resolveReferences() (*providers.Resolved, error) {
	p, err := providers.New(s.values)
	if err != nil {
		return nil, fmt.Errorf("reading the configuration: %w", err)
	}
	resolved, err := p.Resolve(s.values)
	if err != nil {
		return nil, fmt.Errorf("reading the configuration: %w", err)
	}
	s.values = resolved.Values
	s.keepFormerPaths()
	return resolved, nil
}

// parseEnvironment returns the settings in environment variables. The name of a variable does not tell whether the key has
// dots or dashes, so it is looked up in KnownKeys. If it is none of them, every underscore stands for a dot.
func parseEnvironment(environment, knownKeys []string) map[string]string {
	keys := map[string]string{}
	for _, key := range knownKeys {
		keys[envName(key)] = key
	}

	values := map[string]string{}
	for _, variable := range environment {
		name, value, _ := strings.Cut(variable, "=")
		rest, ok := strings.CutPrefix(name, envPrefix)
		isPluginCookie := rest == "PLUGIN" // tells a plugin that a worker has started it; it is not a setting
		if !ok || isPluginCookie || client.IsVariable(name) {
			continue
		}
		key, isKnown := keys[name]
		if !isKnown {
			key = strings.ToLower(strings.ReplaceAll(rest, "_", "."))
		}
		values[key] = value
	}
	return values
}

func envName(key string) string {
	return envPrefix + strings.ToUpper(strings.NewReplacer(".", "_", "-", "_").Replace(key))
}

// openPrefixes are the beginnings of keys of which there is no complete list, such as those of Kafka clients.
var openPrefixes = []string{
	"producer.",
	"consumer.",
	"admin.",
	"config.storage.",
	"offset.storage.",
	"status.storage.",
	"schema.storage.",
	"access.storage.",
	"security.",
	"ssl.",
	"sasl.",
	"client.id",
	"metadata.max.age.ms",
	"request.timeout.ms",
	"connections.max.idle.ms",
	"broker.",
	providers.KeyPrefix + ".",
}

func hasOpenPrefix(key string) bool {
	return slices.ContainsFunc(openPrefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// converterKeys returns the keys that the worker's converters read.
func (s *Settings) converterKeys() []string {
	var keys []string
	for _, converter := range []string{"key.converter", "value.converter", "header.converter"} {
		classes := []string{s.values[converter]}
		if classes[0] == "" {
			classes = []string{"JsonConverter", "JsonSchemaConverter"} // the defaults of older and newer groups
		}
		for _, class := range classes {
			definition, err := convert.Definition(class)
			if err != nil {
				continue // the worker refuses the class
			}
			for _, key := range definition.Keys() {
				keys = append(keys, converter+"."+key.Name)
			}
		}
		keys = append(keys, converter+".schemas.enable") // people set it with any converter
	}
	return keys
}

// findUnknown returns a sentence for each key that nothing reads, with the known key that may have been
// meant. Keys of Kafka Connect without effect are not among them; see worker.IgnoredKeys.
func (s *Settings) findUnknown(knownKeys []string) []string {
	knownKeys = slices.Concat(knownKeys, s.converterKeys())
	var problems []string
	for _, key := range slices.Sorted(maps.Keys(s.values)) {
		isIgnored := len(worker.IgnoredKeys(map[string]string{key: ""})) > 0
		if slices.Contains(knownKeys, key) || hasOpenPrefix(key) || isIgnored {
			continue
		}

		problem := fmt.Sprintf("%s (from %s) is not a known setting", key, s.origins[key])
		nearest, edits := connectapi.Nearest(key, knownKeys)
		isTypo := edits <= len(key)/3
		if converter, _, isOfConverter := strings.Cut(key, ".converter."); isOfConverter {
			isTypo = isTypo && strings.HasPrefix(nearest, converter) // another converter's key is no help
		}
		if slices.Contains(knownKeys, "broker."+key) || strings.HasPrefix(key, "log.retention.") {
			nearest, isTypo = "broker."+key, true
		}
		if isTypo {
			problem += "; did you mean " + nearest + "?"
		}
		problems = append(problems, problem)
	}
	return problems
}
