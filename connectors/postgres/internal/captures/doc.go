// Package captures makes the [Capture] that turns the rows of one shape of a table into events. It handles values that their
// schema can't hold, and warns when ALTER TABLE has changed rows without events.
package captures
