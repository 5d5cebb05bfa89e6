// Package search finds messages for the REST interface: by id, by key, by time, and those that are parked. It implements
// messages.Finder.
//
// A search has one stream of messages for each partition, and for an id or a key one more for the parked messages
// (streams.go). It merges them by time. Its cursor is the position in each stream, so the broker keeps nothing between two
// pages. view.go turns a record into what users see.
//
// # Invariants
//
//  1. A search sees every message that was acknowledged before it began, or says how many offsets it has left out. It
//     can miss a parked one in the moment in which that is moved to free space.
//  2. Few searches run at once, and each has a deadline and bounded memory.
//  3. Records of transactions that are open or aborted are never shown.
package search
