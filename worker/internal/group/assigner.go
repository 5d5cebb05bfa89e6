package group

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/worker/internal/assign"
)

// assigner computes the assignments of all members while this member leads the group.
type assigner struct {
	cfg Config
	log *slog.Logger

	// owners has the URL of the worker that runs each unit after the last rebalance. revoked has the units that
	// the last rebalance revoked, which the next one hands out. Both are nil while another member leads.
	owners  map[assign.Unit]string
	revoked map[assign.Unit]bool

	sharedKeyIDs []string // see Assignment

	// delayEnds is the time until which the work of a crashed worker is kept for it; zero if there is no such
	// work. Every member notes it, so that a new leader goes on with the same delay.
	delayEnds time.Time

	sharedURLs map[string][]string // member ids by URL, for each URL that several members had in the last rebalance
}

// resign forgets what only the leader knows.
func (a *assigner) resign() {
	a.owners, a.revoked, a.sharedKeyIDs = nil, nil, nil
}

// assign returns the assignments of all members that have joined.
func (a *assigner) assign(
	ctx context.Context, joined *kmsg.JoinGroupResponse,
) ([]kmsg.SyncGroupRequestGroupAssignment, error) {
	a.owners = nil
	members, err := decodeMembers(joined)
	if err != nil {
		return nil, err
	}
	a.warnOfSharedURLs(members)

	a.sharedKeyIDs = slices.Clone(a.cfg.KeyIDs)
	for _, member := range members {
		a.sharedKeyIDs = slices.DeleteFunc(a.sharedKeyIDs, func(id string) bool { return !slices.Contains(member.KeyIDs, id) })
	}

	highestOffset, lowestOffset := int64(0), int64(math.MaxInt64)
	for _, member := range members {
		highestOffset = max(highestOffset, member.ConfigOffset)
		lowestOffset = min(lowestOffset, member.ConfigOffset)
	}

	// Work is assigned by a configuration that is at least as new as that of every member.
	if a.cfg.View.Offset() < highestOffset {
		if err := a.cfg.View.ReadToEnd(ctx); err != nil {
			return nil, err
		}
	}
	message := assignmentMessage{
		Leader:       joined.LeaderID,
		LeaderURL:    a.cfg.URL,
		ConfigOffset: a.cfg.View.Offset(),

		// The encoding has no stable offset of 0. With 1 the same tasks have to wait, since the config topic never begins
		// with a commit record.
		StableOffset: max(lowestOffset, 1),
	}

	var plans map[string]assign.Plan
	if message.ConfigOffset < highestOffset {
		message.Error = errorConfigMismatch
	} else {
		var delay time.Duration
		plans, delay = a.plan(ctx, members)
		message.DelayMs = int32(delay.Milliseconds())
	}

	assignments := make([]kmsg.SyncGroupRequestGroupAssignment, 0, len(members))
	for id := range members {
		message.Assigned, message.Revoked = plans[id].Add, plans[id].Revoke
		assignment := kmsg.NewSyncGroupRequestGroupAssignment()
		assignment.MemberID = id
		assignment.MemberAssignment = message.encode(versionSessioned)
		assignments = append(assignments, assignment)
	}
	return assignments, nil
}

// decodeMembers returns what each member said about itself when it joined, by its id.
func decodeMembers(joined *kmsg.JoinGroupResponse) (map[string]metadataMessage, error) {
	members := map[string]metadataMessage{}
	for _, member := range joined.Members {
		metadata, err := decodeMetadata(member.ProtocolMetadata)
		if err != nil {
			return nil, fmt.Errorf("member %s: %w", member.MemberID, err)
		}
		members[member.MemberID] = metadata
	}
	return members, nil
}

// plan returns what each member has to do, and how long the work of a worker that crashed is still kept for it.
func (a *assigner) plan(
	ctx context.Context, members map[string]metadataMessage,
) (plans map[string]assign.Plan, delay time.Duration) {
	configured := a.cfg.View.Configured()
	reserved, delay := a.reserve(ctx, members, configured)
	running := map[string][]assign.Unit{}
	for id, member := range members {
		running[id] = member.Running
	}
	plans = assign.Compute(running, configured, reserved)

	a.owners, a.revoked = map[assign.Unit]string{}, map[assign.Unit]bool{}
	for id, member := range members {
		for _, unit := range plans[id].Revoke {
			a.revoked[unit] = true
		}
		for _, unit := range append(without(member.Running, plans[id].Revoke), plans[id].Add...) {
			a.owners[unit] = member.URL
		}
	}
	return plans, delay
}

// warnOfSharedURLs logs a warning about workers that are advertised at the same address, once for the same
// members. Calls for one of them reach the other, and nobody can tell who runs what.
func (a *assigner) warnOfSharedURLs(members map[string]metadataMessage) {
	sharedURLs := map[string][]string{}
	for id, member := range members {
		sharedURLs[member.URL] = append(sharedURLs[member.URL], id)
	}
	maps.DeleteFunc(sharedURLs, func(_ string, ids []string) bool { return len(ids) < 2 })

	for url, ids := range sharedURLs {
		slices.Sort(ids)
		if !slices.Equal(ids, a.sharedURLs[url]) {
			a.log.Warn("workers of this group are advertised at the same address, so requests for one of them reach another: "+
				"give each its own rest.advertised.host.name and rest.advertised.port", "url", url, "members", ids)
		}
	}
	a.sharedURLs = sharedURLs
}

// reserve returns for whom units are reserved that nobody runs. A unit that a present member ran last is reserved
// for that member. The units of a worker that crashed are kept for it until the scheduled delay is over: they are
// reserved for "", so that nobody gets them. reserve also returns how much of the delay is left.
func (a *assigner) reserve(
	ctx context.Context, members map[string]metadataMessage, configured map[string]assign.Work,
) (reserved map[assign.Unit]string, delay time.Duration) {
	idle := a.idleUnits(members, configured)
	if len(idle) == 0 {
		a.delayEnds = time.Time{}
		return nil, 0
	}
	lastOwners, err := a.cfg.View.LastOwners(ctx, idle)
	if err != nil {
		a.log.Warn("reading who last ran which connectors and tasks failed; "+
			"those that nobody runs are assigned at once to any worker", "error", err)
		return nil, 0
	}

	memberAt := map[string]string{}
	for id, member := range members {
		memberAt[member.URL] = id
	}
	reserved = map[assign.Unit]string{}
	var crashed []assign.Unit
	for _, unit := range idle {
		owner, ok := lastOwners[unit]
		if !ok {
			continue
		}
		if id, isBack := memberAt[owner.URL]; isBack {
			reserved[unit] = id
		} else if owner.Crashed {
			crashed = append(crashed, unit)
		}
	}

	if len(crashed) == 0 || a.cfg.MaxRebalanceDelay <= 0 {
		a.delayEnds = time.Time{}
		return reserved, 0
	}
	if a.delayEnds.IsZero() {
		a.delayEnds = time.Now().Add(a.cfg.MaxRebalanceDelay)
		a.log.Info("a worker has disappeared without stopping its work, which is kept for it for a while",
			"units", len(crashed), "for", a.cfg.MaxRebalanceDelay)
	}
	delay = time.Until(a.delayEnds)
	if delay <= 0 {
		a.delayEnds = time.Time{}
		return reserved, 0
	}
	for _, unit := range crashed {
		reserved[unit] = ""
	}
	return reserved, delay
}

// idleUnits returns the units that no member runs. It leaves out those that the last rebalance revoked: they must not
// go back to the members that gave them up.
func (a *assigner) idleUnits(
	members map[string]metadataMessage, configured map[string]assign.Work,
) []assign.Unit {
	isRunning := map[assign.Unit]bool{}
	for _, member := range members {
		for _, unit := range member.Running {
			isRunning[unit] = true
		}
	}

	var idle []assign.Unit
	for _, unit := range assign.Units(configured) {
		if !isRunning[unit] && !a.revoked[unit] {
			idle = append(idle, unit)
		}
	}
	return idle
}

// without returns a copy of units in which the removed ones are missing.
func without(units, removed []assign.Unit) []assign.Unit {
	isRemoved := make(map[assign.Unit]bool, len(removed))
	for _, unit := range removed {
		isRemoved[unit] = true
	}

	return slices.DeleteFunc(slices.Clone(units), func(unit assign.Unit) bool { return isRemoved[unit] })
}
