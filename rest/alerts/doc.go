// Package alerts has the rules that say when somebody has to look at a node, and evaluates them.
//
// Each rule is written once, in rules.go. Its condition is an expression (expr.go), which has two forms: PromQL, for the
// file that Prometheus reads (prometheus.go), and a computation on the metrics of this process. So a node needs no
// Prometheus to know its alerts, and both agree.
//
// A [Monitor] evaluates the rules every 15 seconds. It gathers only the metrics that they name, and remembers about 20
// values of each series whose past a rule needs. It tells a webhook what has changed (webhook.go).
//
// A monitor knows only its own node. Alerts and silences are in memory, and begin anew with the process.
package alerts
