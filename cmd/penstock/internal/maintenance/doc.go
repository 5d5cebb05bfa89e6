// Package maintenance has the commands doctor and backup, which check and back up a running server.
package maintenance
