package access

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/penstockio/penstock/internal/brokerinfo/mqttfilter"
)

// Operation is what a request wants to do. The numbers are those of Kafka's ACLs.
type Operation int8

// The operations. A rule for All applies to each of the others.
const (
	All Operation = iota + 2
	Read
	Write
	Create
	Delete
	Alter
	Describe
	ClusterAction
	DescribeConfigs
	AlterConfigs
	IdempotentWrite
	CreateTokens
	DescribeTokens
	TwoPhaseCommit
)

var operationNames = names[Operation]{"operation", All, []string{
	"all", "read", "write", "create", "delete", "alter", "describe", "cluster-action", "describe-configs",
	"alter-configs", "idempotent-write", "create-tokens", "describe-tokens", "two-phase-commit",
}}

func (op Operation) String() string { return operationNames.of(op) }

// MarshalText returns the name of the operation.
func (op Operation) MarshalText() ([]byte, error) { return []byte(op.String()), nil }

// UnmarshalText reads the name of an operation. Case and hyphens do not matter, so Kafka's names work too.
func (op *Operation) UnmarshalText(text []byte) error { return operationNames.parse(string(text), op) }

// ResourceType is a kind of resource. The numbers up to KafkaUser are those of Kafka's ACLs.
type ResourceType int8

// The types of resources. No request needs a DelegationToken or a KafkaUser, but Kafka's tools can store rules for them.
const (
	Topic ResourceType = iota + 2
	Group
	Cluster
	TransactionalID
	DelegationToken
	KafkaUser
	Connector
	Plugin     // a connector class
	Secret     // provider:path, as in a reference
	MQTTFilter // see FilterRights
	Bus        // an event bus

	resourceTypes = iota + 2
)

var resourceTypeNames = names[ResourceType]{"resource type", Topic, []string{
	"topic", "group", "cluster", "transactional-id", "delegation-token", "user", "connector", "plugin", "secret", "mqtt-filter",
	"bus",
}}

func (t ResourceType) String() string { return resourceTypeNames.of(t) }

// MarshalText returns the name of the type.
func (t ResourceType) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// UnmarshalText reads the name of a type.
func (t *ResourceType) UnmarshalText(text []byte) error {
	return resourceTypeNames.parse(string(text), t)
}

// Operations returns the operations that make sense for a type of resources, apart from All.
func (t ResourceType) Operations() []Operation {
	switch t {
	case Topic:
		return []Operation{Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs}
	case Group:
		return []Operation{Read, Delete, Describe, DescribeConfigs, AlterConfigs}
	case Cluster:
		return []Operation{Create, Alter, Describe, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite}
	case TransactionalID:
		return []Operation{Write, Describe, TwoPhaseCommit}
	case DelegationToken, Plugin:
		return []Operation{Describe}
	case KafkaUser:
		return []Operation{CreateTokens, DescribeTokens}
	case Connector:
		return []Operation{Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs}
	case Secret:
		return []Operation{Read}
	case Bus:
		return []Operation{Read, Write, Create, Delete, Alter, Describe, AlterConfigs}
	case MQTTFilter:
		return []Operation{Read, Write}
	}
	return nil
}

// names are the names of consecutive constants.
type names[T ~int8] struct {
	kind  string
	first T
	all   []string
}

func (n names[T]) of(value T) string {
	if i := int(value) - int(n.first); i >= 0 && i < len(n.all) {
		return n.all[i]
	}
	return fmt.Sprintf("%s %d", n.kind, int(value))
}

func (n names[T]) parse(text string, into *T) error {
	for i, name := range n.all {
		if strings.EqualFold(withoutSeparators(name), withoutSeparators(text)) {
			*into = n.first + T(i)
			return nil
		}
	}
	return invalidf("there is no %s %.50q; there are: %s", n.kind, text, strings.Join(n.all, ", "))
}

func withoutSeparators(name string) string {
	return strings.ReplaceAll(strings.ReplaceAll(name, "-", ""), "_", "")
}

// ClusterName is the name of the only resource of type Cluster.
const ClusterName = "kafka-cluster"

// Any is the wildcard of rules. It matches every resource of a type, every user or connector, and every address.
const Any = "*"

// The beginnings of subjects.
const (
	UserPrefix      = "User:"
	RolePrefix      = "Role:"
	ConnectorPrefix = "Connector:"
)

// Rule allows or denies one operation. It is what Kafka calls an ACL binding.
type Rule struct {
	Subject   string       `json:"subject"` // User:name, User:*, Role:name, Connector:name or Connector:*
	IsDenial  bool         `json:"deny,omitempty"`
	Operation Operation    `json:"op"`
	Type      ResourceType `json:"type"`
	Name      string       `json:"name"`             // of the resource, or Any
	IsPrefix  bool         `json:"prefix,omitempty"` // the rule applies to all names that begin with Name
	From      string       `json:"from"`             // an IP address, a range such as 10.0.0.0/8, or Any
}

// ParsePattern returns the Name and IsPrefix of a rule for a text such as orders, shop.* or *.
func ParsePattern(text string) (name string, isPrefix bool) {
	if text == Any {
		return Any, false
	}
	return strings.CutSuffix(text, Any)
}

// maxNameBytes limits the names in a rule.
const maxNameBytes = 1024

// ID returns the id of the rule, which follows from its content.
func (r Rule) ID() string {
	members := []string{
		r.Subject, strconv.FormatBool(r.IsDenial), r.Operation.String(), r.Type.String(),
		r.Name, strconv.FormatBool(r.IsPrefix), r.From,
	}
	sum := sha256.Sum256([]byte(strings.Join(members, "\n")))
	return hex.EncodeToString(sum[:8])
}

func (r Rule) String() string {
	decision, name, from := "allow", r.Name, ""
	if r.IsDenial {
		decision = "deny"
	}
	if r.IsPrefix {
		name += Any
	}
	if r.From != Any {
		from = " from " + r.From
	}
	return fmt.Sprintf("%s %s to %s %s:%s%s", decision, r.Subject, r.Operation, r.Type, name, from)
}

// Check returns an error if the rule could never apply, or not as its author expects.
func (r Rule) Check() error {
	if err := checkSubject(r.Subject); err != nil {
		return err
	}

	operations := r.Type.Operations()
	if operations == nil {
		return invalidf("an ACL needs a type of resources, such as topic")
	}
	if r.Operation != All && !slices.Contains(operations, r.Operation) {
		return invalidf("a %s has no operation %s; it has %v", r.Type, r.Operation, operations)
	}

	if err := checkName("the name of the "+r.Type.String(), r.Name, maxNameBytes); err != nil {
		return err
	}
	if strings.Contains(r.Name, Any) && !r.isForAnyName() {
		return invalidf("%q: a * can only stand alone, or at the end of a name to make it a prefix", r.Name)
	}
	if r.Type == MQTTFilter && (r.IsPrefix || !mqttfilter.IsFilter(r.Name)) {
		return invalidf("%q is no MQTT topic filter: it has + for one level and # for the rest, such as devices/%%c/#", r.Name)
	}
	if r.Type == Cluster && !r.Covers(Cluster, ClusterName) {
		return invalidf("the only valid name for the cluster is %s", ClusterName)
	}

	_, err := r.addresses()
	return err
}

func checkSubject(subject string) error {
	for _, prefix := range []string{UserPrefix, RolePrefix, ConnectorPrefix} {
		if name, hasPrefix := strings.CutPrefix(subject, prefix); hasPrefix && subject != RolePrefix+Any {
			return checkName("the name after "+prefix, name, maxNameBytes)
		}
	}
	return invalidf("the subject %.100q is none of User:name, User:*, Role:name, Connector:name and Connector:*", subject)
}

func checkName(what, name string, maxBytes int) error {
	if name == "" || len(name) > maxBytes {
		return invalidf("%s must have 1 to %d bytes, not %d", what, maxBytes, len(name))
	}
	if !utf8.ValidString(name) || strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return invalidf("%s, %q, has characters that can't be printed", what, name)
	}
	return nil
}

// addresses returns the range from which a rule applies. It is not valid if the rule applies to all addresses.
func (r Rule) addresses() (netip.Prefix, error) {
	if r.From == Any {
		return netip.Prefix{}, nil
	}
	if address, err := netip.ParseAddr(r.From); err == nil {
		address = address.Unmap().WithZone("")
		return netip.PrefixFrom(address, address.BitLen()), nil
	}

	prefix, err := netip.ParsePrefix(r.From)
	if err != nil || prefix.Addr().Is4In6() {
		return netip.Prefix{}, invalidf("%.100q is no IP address, no range such as 10.0.0.0/8, and not *", r.From)
	}
	return prefix, nil
}

func (r Rule) isForAnyName() bool { return r.Name == Any && !r.IsPrefix }

// Covers reports whether a resource is one of those that the rule is about.
func (r Rule) Covers(t ResourceType, name string) bool {
	if t == MQTTFilter && r.Type == t && mqttfilter.Covers(r.Name, name) {
		return true
	}
	return r.Type == t && (r.Name == name || r.isForAnyName() || r.IsPrefix && strings.HasPrefix(name, r.Name))
}

func (r Rule) appliesFrom(source netip.Addr) bool {
	addresses, _ := r.addresses() // stored rules were checked
	return !addresses.IsValid() || addresses.Contains(source)
}

// operationSet has a bit for each operation.
type operationSet uint16

func (s operationSet) has(op Operation) bool { return s&(1<<op) != 0 }

// operations returns what a rule allows or denies. As in Kafka, who may use or change something may also describe it.
func (r Rule) operations() operationSet {
	set := operationSet(1) << r.Operation
	switch {
	case r.Operation == All:
		return ^operationSet(0)
	case r.IsDenial:
	case r.Operation == Read, r.Operation == Write, r.Operation == Delete, r.Operation == Alter:
		set |= 1 << Describe
	case r.Operation == AlterConfigs:
		set |= 1 << DescribeConfigs
	}

	// Kafka has no connectors. It would make no sense to have rights on one and to be told that it does not exist.
	if (r.Type == Connector || r.Type == Bus) && !r.IsDenial {
		set |= 1 << Describe
	}
	return set
}

func compareRules(a, b Rule) int {
	return cmp.Or(
		cmp.Compare(a.Subject, b.Subject), cmp.Compare(a.Type, b.Type), cmp.Compare(a.Name, b.Name),
		cmp.Compare(a.Operation, b.Operation), cmp.Compare(a.From, b.From),
		compareBools(a.IsPrefix, b.IsPrefix), compareBools(a.IsDenial, b.IsDenial))
}

func compareBools(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}
