package sink

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/settingname"
)

// Two pipelines may want the same tables, and they can't see each other. Each decides for one table at a time, from
// the table's state alone. If both took whatever they may adopt, they would take the tables from each other without
// end. If each kept the tables that it reached first, they would split the tables.
//
// So each target of a pipeline has a claim: the time at which a user asked for its tables. The state of a table has
// the claim of its owner, and both pipelines order two claims in the same way. All tables therefore end up with the
// same pipeline:
//
//   - A former owner takes a table back only with a later claim, which a user has to ask for.
//   - Of two pipelines that started together and both adopt, the later one gets the tables.
//   - Of two instances of one pipeline that started together and don't adopt, the earlier one gets the tables.
//
// In the last case a pipeline takes a table although no user has allowed that. So this case only settles a race to create the
// table (hasLostRaceFor). Claims never expire, so without that limit an instance that was stopped on its first day could come
// back months later, and take all tables of the other.

// claimTo returns the claim of this connector to a table of the source.
func (c *catalog) claimTo(source replica.Name) tablestate.Claim {
	parsed, _ := streamformat.ParseClaim(c.cfg.Claim) // Open has refused a claim that can't be parsed
	return tablestate.Claim{Claim: parsed, Adopts: matchesAny(c.cfg.Adopted, source)}
}

func checkClaim(text string) error {
	if _, err := streamformat.ParseClaim(text); err != nil {
		return connectapi.ConfigError(streamformat.ClaimKey, err)
	}
	return nil
}

// mayTake reports whether this connector may take a table that is not its own, for a table of the source (I2).
func (c *catalog) mayTake(s *tablestate.State, source replica.Name) bool {
	if c.isCopy() {
		return c.copyObstacle(s, source) == nil
	}
	if slices.Contains(c.cfg.Predecessors, s.Owner) { // that pipeline was deleted, so it can't take the table back
		return true
	}

	own, theirs := c.claimTo(source), s.Claim
	isLater := cmp.Or(cmp.Compare(own.Millis, theirs.Millis), cmp.Compare(c.cfg.Owner, s.Owner)) > 0

	switch {
	case slices.Contains(s.FormerOwners, c.cfg.Owner):
		return own.Adopts && own.Millis > theirs.Millis
	case own.Adopts != theirs.Adopts || !own.StartedWith(theirs):
		return own.Adopts
	case own.Adopts:
		return isLater
	}
	return own.Job == theirs.Job && !isLater && c.hasLostRaceFor(s)
}

// hasLostRaceFor reports whether another instance has only just created a table that this task was about to create. That is so if
// both instances are new, or if this task was already running at the time, as during a long first load.
func (c *catalog) hasLostRaceFor(s *tablestate.State) bool {
	createdAt := time.UnixMilli(s.CreatedMillis)
	areInstancesNew := time.Since(time.UnixMilli(s.Claim.Millis)) < tablestate.RaceTime
	return time.Since(createdAt) < tablestate.RaceTime && (areInstancesNew || c.openedAt.Before(createdAt))
}

// notOurs returns the obstacle of a table that this connector may not take.
func (c *catalog) notOurs(t *storedTable, source replica.Name) error {
	if c.isCopy() {
		return &replica.BlockedError{Err: fmt.Errorf("the target's table %s %w", t.name, c.copyObstacle(&t.state, source))}
	}

	s, owner := &t.state, fmt.Sprintf("another pipeline or target (%.200s)", t.state.Owner)
	if isFormer := slices.Contains(s.FormerOwners, t.cfg.Owner); isFormer || c.claimTo(source).Adopts {
		return &replica.BlockedError{Err: fmt.Errorf("the target has a table %s that now belongs to %s. "+
			"To take the table back, stop that pipeline, and run penstock sync --adopt. On a server, name the table in the "+
			"target's \"adopt\", and run penstock pipeline resume NAME --adopt", t.name, owner)}
	}

	who := "was not made by a pipeline"
	if s.Version != 0 && s.Copy == "" {
		who = "belongs to " + owner
	}
	remedy, effect := "Drop or rename it", "have its rows replaced"
	if s.KeepsPastRows() {
		remedy, effect = "Rename it", "take it over. Its past rows stay"
	}
	return &replica.BlockedError{Err: fmt.Errorf("the target has a table %s that %s. %s, or run penstock sync --adopt or name it in the "+
		"target's \"adopt\" (%s) to %s", t.name, who, remedy, settingname.Of("replica.adopt"), effect)}
}
