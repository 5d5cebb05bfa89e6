// Package herder decides what runs on this worker, as Kafka Connect's DistributedHerder does. It also answers
// the calls of the REST interface.
//
// The [Herder] learns from the config topic what users want, and from the group which connectors and tasks
// belong to this worker. From both follows the desired state of each connector here, which its runner
// (package runtime) brings about. It consists of parts with one job each, which parts.go puts together.
//
// These follow the group:
//
//   - membership knows whether this worker is in its group, and who leads.
//   - scheduler applies assignments and changes of the config topic to the runners.
//   - taskPublisher sends the task configurations that connectors generate here to the leader.
//   - fencer fences the producers of earlier tasks, and sessionKeys renews the key for calls between workers.
//
// These answer questions:
//
//   - catalog knows the connectors: their configurations, capabilities and topics.
//   - statusReader describes their states and conditions, and pluginLister the plugins.
//
// These change something for users:
//
//   - configurator stores configurations, controller target states and restarts, and deleter deletes connectors.
//   - offsetEditor changes offsets, signaler sends signals, and deadLetterQueues replays dead letters.
//   - rebuilder builds the targets of sinks anew, with the help of the others.
//   - pipelineHost lets package internal/pipeline/control/service run pipelines, whose methods the herder has too.
//   - busHost stores what package internal/eventbus gives it. The scheduler tells that package which buses run here.
//
// The parts share these:
//
//   - eventLoop is the one goroutine on which the scheduler decides. It never waits for a topic, a plugin or
//     another worker.
//   - writeGate lets one write at a time go to the config topic, and owns the right to write what only the leader may
//     write.
//   - taskGate keeps new tasks of a connector from starting while earlier ones still stop on other workers.
//   - statusWriter writes states and conditions to the status topic.
//
// Configurations and states are read from local views of the topics, without waiting. A call that changes a
// configuration returns when the local view has the change. Configurations leave the herder only with masks in place
// of their secrets, and enter it only after the caller's rights were checked (configure.go). The leader seals the
// secrets that were stored in clear, once there are users, and notes which owners are stored users (rewriting.go).
//
// A connector or a task runs here only if the last assignment of the group gives it to this worker. The herder
// does not wait until a state has been written, and a newer state replaces one that still waits to be written. Only
// the end of a rebalance and the end of the worker wait for the status topic, for a few seconds at most.
package herder
