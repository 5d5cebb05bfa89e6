// Package repair finds damage in a stopped broker's data directory and takes it out.
//
// Verify reads everything and reports what is damaged or missing. Repair makes such a log usable again: damaged
// stretches are replaced by padding, after their bytes were copied aside, and the index is deleted, so that the next
// start builds it again from what is left. Repair also reports which records of the main log are lost. MarkRestored is
// for data that went back to an earlier state in a way that the broker can't notice.
//
// LossCheck is for a store that builds the index again at its start. The store refuses to start if records are gone that
// were neither deleted nor given up by a repair. After a repair it notices only some new losses, see isAccepted.
//
// Invariants:
//
//  1. Verify changes nothing, and so does Repair when there is nothing to repair.
//  2. No offset is given twice: the ends of queues that lost their last records are kept in the directory's meta file.
//     Only if the index can't be read, nobody knows these ends.
//  3. What a repair lost is accepted for good: later rebuilds of the index don't refuse to start because of it.
//
// Tests that need a running store are in broker/internal/store.
package repair
