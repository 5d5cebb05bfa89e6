// Package traffic remembers how many records the tasks of this worker move, and how far behind they are. The console
// draws its plots from it, so that it needs no Prometheus.
//
// Each running task passes a [Reading] to its [Meter] once a second. The [Store] keeps the latest values of each task,
// and for each connector a history of five minutes, an hour and a day (history.go). It has no goroutine, and begins
// empty after a restart. A [Timeline] is such a history for something that is not a connector, such as a pipeline.
package traffic
