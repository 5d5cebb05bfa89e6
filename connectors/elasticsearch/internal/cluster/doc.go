// Package cluster talks to Elasticsearch or OpenSearch.
//
// A [Client] sends one request at a time and never repeats it. An [Admin] sends all requests but those that write documents,
// and waits for a server that is away. [JudgeStatus] and [JudgeItem] say what a response means; they go by its status before
// the names of errors, which change between releases. All requests are built with package esapi.
//
// No error and no reason for a wait has a secret of the [Options].
package cluster
