package java

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// options are the arguments with which the worker starts the plugin.
type options struct {
	jars      string // a folder, or one jar
	java      string // the executable
	libraries string // the folder with Kafka's own jars
	heap      string
	jvmArgs   []string

	source, sink string // the class to run; both empty: describe all classes
}

// Connectors returns the connectors that the plugin serves when it is started with these arguments.
func Connectors(ctx context.Context, args []string) ([]connectapi.Connector, error) {
	var o options
	flags := flag.NewFlagSet("penstock-connector-java", flag.ContinueOnError)
	flags.StringVar(&o.jars, "jars", "", "the folder with the jars of a connector")
	flags.StringVar(&o.java, "java", "java", "the Java executable")
	flags.StringVar(&o.libraries, "libraries", "", "the folder with Kafka's jars")
	flags.StringVar(&o.heap, "heap", "256m", "the heap of connectors without the setting "+heapKey)
	flags.StringVar(&o.source, "source", "", "the source connector to run")
	flags.StringVar(&o.sink, "sink", "", "the sink connector to run")
	flags.Func("jvm-arg", "another argument of Java; it may be repeated", func(arg string) error {
		o.jvmArgs = append(o.jvmArgs, arg)
		return nil
	})
	if err := flags.Parse(args); err != nil {
		return nil, err
	}
	if o.jars == "" {
		return nil, errors.New("this plugin runs the connectors of Kafka Connect. The worker starts it: " +
			"put it into plugin.path, and each connector's folder into the folder java beside it")
	}

	machines := &pool{options: o}
	if name := cmp.Or(o.source, o.sink); name != "" {
		return []connectapi.Connector{newConnector(machines, class{name: name, isSink: o.sink != ""}).definition()}, nil
	}
	return describeAll(ctx, machines)
}

// The keys of a connector that the host reads itself.
const (
	heapKey     = "java.heap"
	logLevelKey = "java.log.level"
)

var (
	heapSyntax = regexp.MustCompile(`^[1-9][0-9]{0,5}[mMgG]$`)
	logLevels  = []string{"error", "warn", "info", "debug", "trace"}
)

var hostKeys = []connectapi.ConfigKey{
	{
		Name:       heapKey,
		Group:      "Java",
		Importance: connectapi.Low,
		Doc:        "The largest heap of this connector on each worker, such as 512m or 2g. The default is the worker's java.heap.",
	},
	{
		Name:       logLevelKey,
		Group:      "Java",
		Importance: connectapi.Low,
		Default:    new("info"),
		OneOf:      logLevels,
		Doc:        "The lowest level that the connector logs. The worker's own level applies, too.",
	},
}

var otherKeys = []connectapi.OtherKey{
	{Pattern: `java\.(opts|home|plugin\.path)`, Refused: "it decides which code runs, so only the worker's configuration can set it"},
	{Pattern: `.*\.config\.providers(\..*)?`, Refused: "only the worker's configuration can define providers"},
	{Pattern: `.*`}, // Java connectors read many keys that they don't declare, such as those of their drivers
}

// machineSettings are what a connector's configuration decides about its JVM.
type machineSettings struct{ heap, logLevel string }

func (o options) settingsFor(cfg map[string]string) (machineSettings, error) {
	s := machineSettings{
		heap:     cmp.Or(strings.TrimSpace(cfg[heapKey]), o.heap),
		logLevel: cmp.Or(strings.ToLower(strings.TrimSpace(cfg[logLevelKey])), "info"),
	}
	if !heapSyntax.MatchString(s.heap) {
		return s, connectapi.ConfigError(heapKey, fmt.Errorf("%s=%.40s is no size such as 512m or 2g", heapKey, s.heap))
	}
	if !slices.Contains(logLevels, s.logLevel) {
		return s, connectapi.ConfigError(logLevelKey, fmt.Errorf("%s must be one of %v", logLevelKey, logLevels))
	}
	return s, nil
}
