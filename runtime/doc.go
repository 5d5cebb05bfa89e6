// Package runtime runs connectors on this worker. It is what Kafka Connect calls its Worker class.
//
// Each connector that has work units here has a Runner. The caller tells it the desired state: whether the connector
// itself runs here, which of its tasks do, and with which configurations. The runner compares this with what runs and
// starts, stops, pauses or resumes what differs. It reports states, and the task configurations that the connector
// makes, through callbacks.
//
// A runner consists of:
//
//   - runner.go: the loop that reconciles what runs with the desired state
//   - pluginprocess.go: the plugin process, which is started again after a crash
//   - connector.go: the connector itself, which makes the task configurations
//   - task.go, taskphase.go and taskbuilder.go: the tasks, whose work packages source and sink do
//   - taskrestarts.go: automatic restarts of failed tasks; restarts.go: restarts that users ask for
//   - rights.go: what a connector may read and write; secrets.go: restarts when a secret has changed
//   - memory.go: charging tasks and plugin processes to the budget of their owner
//   - drain.go: waiting until tasks have stopped
//   - status.go, observe.go, conditions.go, configwarnings.go and the files of metrics: what users see of all this
//
// The package does not take part in the worker group; the caller tells it when this worker has lost its place there. It
// knows no connector by name, and goes by the capabilities that plugins declare. The [Runtime] consists of these parts:
//
//   - environment resolves a configuration into secrets, permissions, clients and a plugin process, for all other parts
//   - supervisor makes the runners
//   - validator checks configurations (validate.go, unusedkeys.go, changes.go, conflicts.go)
//   - offsetEditor reads and changes offsets (offsets.go)
//   - rebuilder does the steps of a reload that need the plugin (reload.go)
//   - sourceOperator sends signals and cleans up (signals.go, cleanup.go)
//   - deadLetterOpener opens dead letter queues (deadletters.go)
//
// Invariants
//
//	I1  One goroutine for each connector changes what runs. It waits for a plugin only when it stops the process, and
//	    not without limit.
//	I2  When a plugin process dies, everything that ran in it fails with the reason, and is started again with a new
//	    process.
//	I3  After Runner.Close no plugin process and no task of the connector is left.
//	I4  A failure of one connector never affects another one, except that those of one owner share its memory.
//	I5  A task uses no topic that its connector may not, and ends when it loses a right that it uses.
package runtime
