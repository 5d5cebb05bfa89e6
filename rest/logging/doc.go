// Package logging holds the levels of a process's loggers, which can be changed while it runs through
// /admin/loggers, as in Kafka Connect (KIP-495 and KIP-976).
//
// A logger is named by the attribute "logger" of its lines: log.With("logger", "worker.group"). So any
// package can name its own loggers without importing this one. The dots in names form a tree under "root"; a
// connector's logger is "connector." followed by its name. A logger without a level of its own has the level
// of its nearest ancestor that has one.
//
// A Ring keeps the recent lines that have the attribute "connector", for GET /api/v1/logs. Package runtime has removed
// the secrets from them before.
//
// Levels and lines are forgotten when the process ends.
package logging
