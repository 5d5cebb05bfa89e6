package load

import (
	"slices"
	"time"
)

// outages has the problem of each target that is away, by its name. All loads share it, so that only one of them at a time
// tries such a target.
type outages map[string]*problem

// note counts the failure of a range. One that is no outage shows that its target has responded.
func (o outages) note(f *Failure, now time.Time) {
	if f.Kind != TargetAway {
		if f.Target != "" {
			delete(o, f.Target)
		}
		return
	}

	if o[f.Target] == nil {
		o[f.Target] = &problem{}
	}
	o[f.Target].note(f, now)
}

// noteSuccess forgets the problems of a load and of its targets.
func (o outages) noteSuccess(l *load) {
	l.problem = problem{}
	for _, target := range l.Targets {
		delete(o, target)
	}
}

// holdsUp reports whether a target of a load is away, and has been tried a short while ago.
func (o outages) holdsUp(l *load, now time.Time) bool {
	return slices.ContainsFunc(l.Targets, func(target string) bool {
		return o[target] != nil && now.Before(o[target].retryAt)
	})
}

// probe reports whether a target of a load is away. It then leaves the attempt to this load alone.
func (o outages) probe(l *load, now time.Time) (isAway bool) {
	for _, target := range l.Targets {
		if outage := o[target]; outage != nil {
			isAway, outage.retryAt = true, now.Add(time.Second)
		}
	}
	return isAway
}

func (o outages) hasAllTargetsOf(l *load) bool {
	return !slices.ContainsFunc(l.Targets, func(target string) bool { return o[target] == nil })
}
