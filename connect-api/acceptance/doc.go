// Package acceptance tests a finished plugin, in whatever language it is written, by using it as a worker does. It checks
// what the plugin says about its connectors, which wrong configurations it finds, and that its tasks read, write, stop
// and resume, also after they were killed. It checks the capabilities and conditions that it sees, and with [Table] what a sink makes
// of change events.
//
// A test names the executable, and has a function that makes data for a source, or checks the target of a sink:
//
//	func TestAcceptance(t *testing.T) {
//		acceptance.Run(t, acceptance.Source{
//			Binary:    binary,
//			Connector: "lines",
//			Config:    map[string]string{"file": path, "topic": "lines"},
//			Produce:   func(t *testing.T, from, n int) { appendLines(t, path, from, n) },
//			Want:      func(i int) string { return fmt.Sprintf("line %d", i) },
//		})
//	}
//
// No worker, broker or network is needed. The command penstock-acceptance runs the same tests without Go.
package acceptance
