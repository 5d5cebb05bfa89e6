// Package pipelineconnector lets the routes of Kafka Connect serve a pipeline, as a connector of the class pipeline. It keeps
// nothing and decides nothing about pipelines. It only turns each request into one for the worker's pipelines, which check the
// caller's ACLs, and each result into the form of Kafka Connect.
//
// The connector's settings are the paths of the pipeline file, as package pipelinefile reads them. Its tasks are the sources
// and then the targets, each of which is really a connector of its own.
package pipelineconnector
