package installation

import (
	"os"
	"path/filepath"
	"slices"
)

// Plugin is a plugin that is part of Penstock. [Systems] says which URLs it takes in a pipeline.
type Plugin struct {
	Name    string
	Classes []string
}

// Plugins lists the bundled plugins.
var Plugins = []Plugin{
	{Name: "clickhouse", Classes: []string{"clickhouse"}},
	{Name: "datagen", Classes: []string{"blackhole", "datagen"}},
	{Name: "doris", Classes: []string{"doris", "starrocks"}},
	{Name: "elasticsearch", Classes: []string{"elasticsearch"}},
	{Name: "events", Classes: []string{"events", "topics"}},
	{Name: "file", Classes: []string{"file-sink", "file-source"}},
	{Name: "files", Classes: []string{"files"}},
	{Name: "http", Classes: []string{"http-sink", "http-source"}},
	{Name: "iceberg", Classes: []string{"delta", "hudi", "iceberg"}},
	{Name: "java"},
	{Name: "jdbc", Classes: []string{"jdbc-sink", "jdbc-source", "sqlite"}},
	{Name: "lake", Classes: []string{"lake", "sftp-sink"}},
	{Name: "meilisearch", Classes: []string{"meilisearch"}},
	{Name: "mongodb", Classes: []string{"mongodb", "mongodb-sink"}},
	{Name: "mysql", Classes: []string{"mysql"}},
	{Name: "postgres", Classes: []string{"postgres"}},
	{Name: "queues", Classes: []string{
		"amqp-sink", "amqp-source", "mqtt-sink", "mqtt-source", "nats-sink", "nats-source", "rabbitmq-sink", "rabbitmq-source",
	}},
	{Name: "redis", Classes: []string{"redis-sink", "redis-stream-source"}},
	{Name: "replicator", Classes: []string{"replicator", "replicator-checkpoint", "replicator-heartbeat", "replicator-source"}},
	{Name: "rocketmq", Classes: []string{"rocketmq-sink", "rocketmq-source"}},
}

// FilePrefix precedes the name of a plugin in that of its executable.
const FilePrefix = "penstock-connector-"

// MainFolder returns the folder of a bundled plugin's main package, relative to the top of the source tree.
func MainFolder(plugin string) string {
	if plugin == icebergName { // it is a module of its own
		return icebergFolder + "/cmd/" + FilePrefix + plugin
	}
	return "connectors/cmd/" + FilePrefix + plugin
}

// Command returns the command that installs a bundled plugin.
func Command(plugin string) string { return commandIn(ProgramDir(), plugin) }

// commandIn returns a target of make if the program's folder is bin in a clone.
func commandIn(programDir, plugin string) string {
	clone := filepath.Dir(programDir)
	if filepath.Base(programDir) == "bin" && exists(filepath.Join(clone, MainFolder(plugin))) {
		return "make build-plugin-" + plugin
	}
	return "penstock plugin install " + plugin
}

// CommandForClass returns the command that installs a connector class, or "" if no bundled plugin has it.
func CommandForClass(class string) string { return commandFor(PluginForClass(class)) }

// CommandForScheme returns the command that installs the "source" or "sink" for a kind of URL, or "" if no bundled
// plugin has one.
func CommandForScheme(classType, scheme string) string {
	return commandFor(PluginForScheme(classType, scheme))
}

func commandFor(plugin string) string {
	if plugin == "" {
		return ""
	}
	return Command(plugin)
}

// PluginForClass returns the name of the bundled plugin that has a connector class, or "".
func PluginForClass(class string) string {
	for _, p := range Plugins {
		if slices.Contains(p.Classes, class) {
			return p.Name
		}
	}
	return ""
}

// ProgramDir returns the folder of this program, and not that of a link to it. It returns "" if that is not known.
func ProgramDir() string {
	program, err := os.Executable()
	if err != nil {
		return ""
	}
	if target, err := filepath.EvalSymlinks(program); err == nil {
		program = target
	}
	return filepath.Dir(program)
}

// PluginDir returns the folder "plugins" beside this program. It need not exist.
func PluginDir() string { return filepath.Join(ProgramDir(), "plugins") }

// PathOf returns where a bundled plugin is installed, or else where it belongs.
func PathOf(plugin string) string {
	inFolder, beside := filepath.Join(PluginDir(), FilePrefix+plugin), filepath.Join(ProgramDir(), FilePrefix+plugin)
	if exists(inFolder) || exists(PluginDir()) && !exists(beside) {
		return inFolder
	}
	return beside
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
