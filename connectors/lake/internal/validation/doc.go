// Package validation warns of the settings that have no effect because of others.
package validation
