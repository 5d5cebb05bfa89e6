// Package settings has the keys of the connector, and what follows from them: defaults (settings.go), the catalog (catalog.go), and
// the tables of a record (router.go). It also validates a configuration (validate.go), and warns of keys without effect (idlekeys.go).
package settings
