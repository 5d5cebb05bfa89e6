package access

import (
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/access/audit"
	"github.com/penstockio/penstock/internal/brokerinfo/mqttfilter"
)

// FilterRights is a snapshot of the ACLs on topic filters for one MQTT client. It is safe for concurrent use.
type FilterRights struct {
	session        *Session
	isUnrestricted bool
	rules          []filterRule
}

// filterRule is a rule as it applies to one client.
type filterRule struct {
	filter     string // empty: the rule is about all names
	operations operationSet
	isDenial   bool
}

// FilterRights returns the rules for MQTT filters that apply to the session now. In them %u stands for the user, and %c for
// the client id. If what they stand for has a slash or a wildcard, a rule allows nothing, or denies everything.
func (s *Session) FilterRights(clientID string) *FilterRights {
	f := &FilterRights{session: s, isUnrestricted: s.IsUnrestricted()}
	if f.isUnrestricted || s.store.Problem() != nil {
		return f
	}

	for _, rule := range s.ownRules(func(r Rule) bool { return r.Type == MQTTFilter && r.appliesFrom(s.Address) }) {
		isUnfit := func(placeholder, value string) bool {
			return strings.Contains(rule.Name, placeholder) && (value == "" || strings.ContainsAny(value, "/+#"))
		}
		isFit := !isUnfit("%u", s.User) && !isUnfit("%c", clientID)

		own := filterRule{operations: rule.operations(), isDenial: rule.IsDenial}
		if isFit && !rule.isForAnyName() {
			own.filter = strings.NewReplacer("%u", s.User, "%c", clientID).Replace(rule.Name)
		}
		if isFit || rule.IsDenial {
			f.rules = append(f.rules, own)
		}
	}
	return f
}

// Allows reports whether a rule allows an operation on all names that a filter matches, and none denies it on all of them. A
// name is a filter, too.
func (f *FilterRights) Allows(op Operation, filter string) bool {
	isAllowed := f.isUnrestricted
	for _, r := range f.rules {
		if r.operations.has(op) && (r.filter == "" || mqttfilter.Covers(r.filter, filter)) {
			if r.isDenial {
				return false
			}
			isAllowed = true
		}
	}
	return isAllowed
}

// DeniesSome reports whether a rule denies an operation on any name that a filter matches.
func (f *FilterRights) DeniesSome(op Operation, filter string) bool {
	return slices.ContainsFunc(f.rules, func(r filterRule) bool {
		return r.isDenial && r.operations.has(op) && (r.filter == "" || mqttfilter.Overlap(r.filter, filter))
	})
}

// Check is Allows for a request. It writes the result into the audit log, as Session.Check does.
func (f *FilterRights) Check(request string, op Operation, filter string) bool {
	s, isAllowed := f.session, f.Allows(op, filter)
	if log := s.store.cfg.Audit; (!isAllowed || log.RecordsAllows()) && !s.rights().isOpen {
		event := s.event(audit.Check)
		event.Request, event.Operation, event.OK = request, op.String(), isAllowed
		event.Resource = MQTTFilter.String() + ":" + filter[:min(len(filter), maxNameBytes)]
		log.Note(event, nil)
	}
	return isAllowed
}

// IsWorkerTopic reports whether the workers keep their own state in a topic.
func (s *Store) IsWorkerTopic(name string) bool { return slices.Contains(s.cfg.WorkerTopics, name) }
