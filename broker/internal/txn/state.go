package txn

import "slices"

// State is the state of a transactional id. The numbers are the same as in Kafka, and are stored in the log.
type State uint8

// The states. The package's documentation has the transitions.
const (
	Empty          State = 0 // the holder has not begun a transaction yet
	Ongoing        State = 1 // a transaction is open
	PrepareCommit  State = 2 // the transaction is being committed
	PrepareAbort   State = 3 // the transaction is being aborted
	CompleteCommit State = 4 // the last transaction was committed
	CompleteAbort  State = 5 // the last transaction was aborted
	Dead           State = 6 // the transactional id was forgotten

	// PrepareEpochFence is Kafka's state between fencing a producer and aborting its transaction. This broker does both
	// in one step, so no transactional id is ever in this state. It exists because clients can filter by it.
	PrepareEpochFence State = 7
)

var stateNames = []string{
	Empty:             "Empty",
	Ongoing:           "Ongoing",
	PrepareCommit:     "PrepareCommit",
	PrepareAbort:      "PrepareAbort",
	CompleteCommit:    "CompleteCommit",
	CompleteAbort:     "CompleteAbort",
	Dead:              "Dead",
	PrepareEpochFence: "PrepareEpochFence",
}

func (s State) String() string {
	if int(s) < len(stateNames) {
		return stateNames[s]
	}
	return "Unknown"
}

// ParseState returns the state with a name, and false if there is none.
func ParseState(name string) (State, bool) {
	i := slices.Index(stateNames, name)
	return State(max(i, 0)), i >= 0
}

// isPrepared reports whether the outcome of the transaction is decided, but its end is not complete.
func (s State) isPrepared() bool { return s == PrepareCommit || s == PrepareAbort }

// isOpen reports whether there is a transaction that has not ended.
func (s State) isOpen() bool { return s == Ongoing || s.isPrepared() }
