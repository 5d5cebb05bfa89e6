// Package housekeeping decides when package upkeep runs on the tables that a task has committed to.
package housekeeping
