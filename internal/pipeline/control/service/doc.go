// Package service runs the pipelines of a worker. Package pipeline makes the decisions, and this package carries them out.
//
// A pipeline is a record in the config topic, from which one source connector and one sink connector for each target follow. The
// herder runs those like any others, and knows nothing else about pipelines. The [Service] has six parts:
//
//   - The editor stores what users apply, and makes the connectors match it (editor.go, actions.go, reconcile.go, status.go).
//     It also says what applying a file would do (plan.go). A pipeline that was created as a connector also has settings
//     (settings.go) and the states of Kafka Connect (connectorstates.go), and leaves its tables to the next one (successors.go).
//   - The flows ask each source for barriers and loads, and bound its topics (flows.go, flowmaintenance.go). They also measure
//     its lag, and store its progress (lag.go, captured.go). Like the editor, they work on the leader.
//   - The verifier compares targets with their source, repairs cascades, and resyncs tables by comparison (verifier.go,
//     cascades.go, documents.go, comparisons.go). It works on the worker that runs the source's task.
//   - The job runner works beside the verifier. It runs the jobs that must outlast a crash, such as making a tag (jobs.go).
//   - The loader copies ranges of tables (loads.go). It works on every worker, so more workers load faster.
//   - The recorder keeps a day of each pipeline's lag and throughput for the console (history.go). It works on every worker.
//
// The service reaches connectors only through the [Herder] and the interfaces in runtime.go. Its tests fake those, and run the rest
// under a fake clock (world_test.go).
package service
