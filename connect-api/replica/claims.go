package replica

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Two pipelines may want the same tables, and they can't see each other. Each decides for one table at a time, from the table's state
// alone. If both took whatever they may adopt, they would take the tables from each other without end. If each only kept what it has
// reached first, they would split the tables.
//
// So each target of a pipeline has a claim: the time at which a user has asked for its tables. The state of a table has the claim of its
// owner, and both pipelines order two claims in the same way. All tables therefore end up with the same pipeline:
//
//   - A former owner takes a table back only with a later claim, which a user has to ask for.
//   - Of two pipelines that have started together and both adopt, the later one gets the tables.
//   - Of two instances of one pipeline that have started together and don't adopt, the earlier one gets the tables. The later one has
//     only just created those that it loses, and would have paused at all of them if it had been a little slower.

// togetherness is how far the claims of two pipelines that have started together may be apart.
const togetherness = time.Minute

// claim is a [tablestream.Claim] to one table. The zero value stands for an owner that has none.
type claim struct {
	tablestream.Claim
	Adopts bool `json:"adopts,omitempty"` // replica.adopt names the table
}

// claimTo returns the claim of this connector to a table of the source.
func (w *writer) claimTo(source Name) claim {
	parsed, _ := tablestream.ParseClaim(w.cfg.Claim) // Open has checked it
	return claim{parsed, matchesAny(w.cfg.Adopted, source)}
}

func checkClaim(text string) error {
	if _, err := tablestream.ParseClaim(text); err != nil {
		return connectapi.ConfigError(tablestream.ClaimKey, err)
	}
	return nil
}

// mayTake reports whether this connector may take the table of another owner, or of none, for a table of the source (I2).
func (w *writer) mayTake(s *state, source Name) bool {
	own, theirs := w.claimTo(source), s.Claim
	apart := time.Duration(own.Millis-theirs.Millis) * time.Millisecond
	areRivals := own.Millis != 0 && theirs.Millis != 0 && apart.Abs() < togetherness && own.Adopts == theirs.Adopts
	isLater := cmp.Or(cmp.Compare(own.Millis, theirs.Millis), cmp.Compare(w.cfg.Owner, s.Owner)) > 0

	switch {
	case slices.Contains(s.FormerOwners, w.cfg.Owner):
		return own.Adopts && own.Millis > theirs.Millis
	case areRivals && own.Adopts:
		return isLater
	case areRivals:
		return own.Job == theirs.Job && !isLater
	}
	return own.Adopts
}

// succeed notes that the table had another state before this connector has taken it.
func (s *state) succeed(former state) {
	isOurs := func(owner string) bool { return owner == s.Owner }
	s.FormerOwners = slices.DeleteFunc(append(slices.Clone(former.FormerOwners), former.Owner), isOurs)

	// The former owner must not take the table back by itself, even if its clock is ahead.
	if s.Claim.Adopts && former.Claim.Millis != 0 {
		s.Claim.Millis = max(s.Claim.Millis, former.Claim.Millis+1)
	}
}

// notOurs returns the obstacle of a table that this connector may not take.
func (t *replica) notOurs(source Name) error {
	s, owner := &t.state, fmt.Sprintf("another pipeline or target (%.200s)", t.state.Owner)
	if isFormer := slices.Contains(s.FormerOwners, t.cfg.Owner); isFormer || t.claimTo(source).Adopts {
		return &BlockedError{Err: fmt.Errorf("the target has a table %s that belongs to %s, whose claim came after this one's. "+
			"To take the table back, stop that pipeline, and run penstock sync --adopt. On a server, name the table in the "+
			"target's \"adopt\", and run penstock pipeline resume NAME --adopt", t.name, owner)}
	}

	who := "was not made by a pipeline"
	if s.Version != 0 {
		who = "belongs to " + owner
	}
	remedy, effect := "Drop or rename it", "have its rows replaced"
	if s.keepsPastRows() {
		remedy, effect = "Rename it", "take it over. Its past rows stay"
	}
	return &BlockedError{Err: fmt.Errorf("the target has a table %s that %s. %s, or run penstock sync --adopt or name it in the "+
		"target's \"adopt\" (replica.adopt) to %s", t.name, who, remedy, effect)}
}
