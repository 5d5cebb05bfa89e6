// Package features decides what works with which source and which target.
//
// [Resolve] turns a pipeline file and the installed plugins into a [Pipeline]. The table [All] has a row for each
// feature, with what the feature needs from the sources and the targets. The commands, the REST API, the console's form
// and the manual's page "What works with what" all get their answers from that table.
//
// A need is only met by a declaration: a way of reading lists its traits in needs.go, and a plugin has a setting or a
// capability. So a new kind of source refuses each feature until it declares what the feature needs.
//
// A key that a release has accepted without an effect is not refused, since its files have to keep running. It gets a
// warning, unless ignoring the key would leak or destroy data.
//
// Package pipelinefile checks what holds for every source and target, such as the form of a value.
package features
