package access

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// Decision is the result of a check, with its reason.
type Decision struct {
	IsAllowed bool   `json:"allowed"`
	Reason    string `json:"reason"`
	Rule      *Rule  `json:"rule,omitempty"` // that decides; nil if none does
	Matching  []Rule `json:"matching"`       // all rules that apply
}

// Denials returns the rules that deny the session an operation on some resources of a type.
func (s *Session) Denials(op Operation, t ResourceType) []Rule {
	if r := s.rights(); r.isSuper || r.isOpen {
		return nil
	}
	return s.ownRules(func(r Rule) bool {
		return r.IsDenial && r.Type == t && r.operations().has(op) && r.appliesFrom(s.Address)
	})
}

// Explain returns what IsAllowed does, with the reason. It looks at each rule of the session.
func (s *Session) Explain(op Operation, t ResourceType, name string) Decision {
	d := Decision{IsAllowed: s.IsAllowed(op, t, name), Matching: []Rule{}}
	var fromElsewhere []Rule
	for _, rule := range s.ownRules(func(r Rule) bool { return r.Covers(t, name) && r.operations().has(op) }) {
		if rule.appliesFrom(s.Address) {
			d.Matching = append(d.Matching, rule)
		} else if !rule.IsDenial {
			fromElsewhere = append(fromElsewhere, rule)
		}
	}
	slices.SortFunc(d.Matching, compareRules)
	denial := slices.IndexFunc(d.Matching, func(r Rule) bool { return r.IsDenial })

	switch r, problem := s.rights(), s.store.Problem(); {
	case r.ended != nil:
		d.Reason = r.ended.Error()
	case t == Topic && s.store.IsOwnTopic(name):
		d.Reason = "this topic holds the users and ACLs: only super users may use it, and nobody may alter or delete it"
	case r.isOpen:
		d.Reason = "the server has no users, so everybody may do everything"
	case r.isSuper:
		d.Reason = "a super user may do everything"
	case problem != nil:
		d.Reason = problem.Error()
	case denial >= 0:
		d.Rule, d.Reason = &d.Matching[denial], "an ACL denies it, which wins over any that allows it"
	case len(d.Matching) > 0 && !d.IsAllowed:
		d.Reason = "it belongs to the workers, so only an ACL with its exact name allows that"
	case len(d.Matching) > 0:
		d.Rule, d.Reason = &d.Matching[0], "an ACL allows it, and none denies it"
	case r.allowsByDefault:
		d.Reason = "a connector that a super user has made may do whatever no ACL denies, until an ACL allows it something"
	case len(fromElsewhere) > 0:
		d.Reason = "no ACL allows it from this address, but one does from " + slices.MinFunc(fromElsewhere, compareRules).From
	default:
		d.Reason = "no ACL allows it"
	}
	return d
}

// Lint returns a sentence for each thing in the store that is probably not meant as it is.
func (s *Store) Lint() []string {
	var findings []string
	users := s.Users()
	canLogIn := func(u User) bool { return u.IsSuper && !u.IsDisabled && len(u.Credentials) > 0 }
	if !s.IsOpen() && len(s.cfg.SuperUsers) == 0 && !slices.ContainsFunc(users, canLogIn) {
		findings = append(findings, "no super user has a password")
	}

	known := map[string]bool{UserPrefix + Any: true, UserPrefix + Anonymous: true}
	for _, user := range users {
		known[UserPrefix+user.Name] = true
		for _, role := range user.Roles {
			known[RolePrefix+role] = true
		}
	}

	rules := s.Rules(func(Rule) bool { return true })
	denials := indexDenials(rules)
	for _, rule := range rules {
		if finding := lintRule(rule, denials[rule.Subject], denials[UserPrefix+Any]); finding != "" {
			findings = append(findings, fmt.Sprintf("ACL %s (%s) %s", rule.ID(), rule, finding))
		}
		if !known[rule.Subject] && !strings.HasPrefix(rule.Subject, ConnectorPrefix) {
			known[rule.Subject] = true
			findings = append(findings, rule.Subject+" has ACLs, but is no stored user or role of one: they apply only to "+
				"certificates and tokens")
		}
	}
	return findings
}

// indexDenials returns an index of the denials of each subject, and of User:*.
func indexDenials(rules []Rule) map[string]*ruleIndex {
	bySubject := map[string][]Rule{UserPrefix + Any: nil}
	for _, rule := range rules {
		bySubject[rule.Subject] = append(bySubject[rule.Subject], rule)
	}

	indexes := map[string]*ruleIndex{}
	for subject, own := range bySubject {
		indexes[subject] = newRuleIndex(slices.DeleteFunc(own, func(r Rule) bool { return !r.IsDenial }))
	}
	return indexes
}

func lintRule(rule Rule, ownDenials, denialsForAll *ruleIndex) string {
	if rule.IsDenial {
		return ""
	}

	name := rule.Name
	if rule.IsPrefix || rule.isForAnyName() {
		name += "\x00" // see IsAllowedAny
	}
	v := ownDenials.lookUp(rule.Type, name, netip.Addr{})
	if !strings.HasPrefix(rule.Subject, ConnectorPrefix) {
		v.add(denialsForAll.lookUp(rule.Type, name, netip.Addr{}))
	}

	switch {
	case v.denied.has(rule.Operation):
		return "has no effect, because another ACL denies all of it"
	case rule.Subject == UserPrefix+Any || rule.Subject == UserPrefix+Anonymous:
		return "also applies to Kafka clients that have not logged in"
	case rule.Type == Topic && rule.isForAnyName():
		return "includes the dead letters of all connectors, and the topics of workers that this server does not know"
	case rule.Type == Cluster && rule.operations().has(Alter):
		return "allows to change ACLs, and so to get any other permission"
	}
	return ""
}
