// Package legacy holds what the worker knows about plugins that can't say it themselves: those that were built before
// there were conditions and capabilities, and the connectors of Kafka Connect. It is the only part of the worker that knows
// connectors by name, or that reads warnings as English text.
//
//   - activity.go turns an activity with prefixed lines into conditions, and texts.go gives known texts their codes.
//   - sentences.go finds the outcomes of signals and the problems of pipelines in the texts of released plugins and servers.
//   - capabilities.go supplies the capabilities of plugins that declare none.
//   - settingnames.go puts their messages into the words of a pipeline's URL and file.
//   - javaclasses.go names the Java classes that bundled connectors stand in for.
//
// The tables describe what was released. A connector of today declares its own conditions and capabilities instead.
package legacy
