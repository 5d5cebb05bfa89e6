package runtime

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/runtime/deadletter"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/runtime/sink"
)

// All connectors of a worker use its connections, so a broker gives them its rights. The runtime checks theirs itself.

// OwnerKey is the key of a stored configuration that says whose rights the connector has. Users can neither set nor see it,
// but a super user can remove it by giving it an empty value.
const OwnerKey = "penstock.owner"

// FormatOwner returns the value of OwnerKey for a user. It escapes all that could be taken for a reference.
func FormatOwner(user access.Identity) string {
	owner := url.Values{"user": {user.User}, "role": slices.Sorted(slices.Values(user.Roles))}.Encode()
	if user.WasStored {
		owner += "&stored=true"
	}
	return owner
}

// OwnerOf returns the owner of a connector. Its User is "" if there is none.
func OwnerOf(cfg map[string]string) access.Identity {
	values, _ := url.ParseQuery(cfg[OwnerKey])
	if cfg[OwnerKey] != "" && values.Get("user") == "" { // a damaged value must not give the rights of having no owner
		return access.Identity{User: access.Anonymous}
	}
	return access.Identity{User: values.Get("user"), Roles: values["role"], WasStored: values.Has("stored")}
}

// HasLostOwner reports whether the owner of a connector is disabled or was deleted.
func HasLostOwner(users *access.Store, cfg map[string]string) bool {
	return cfg[OwnerKey] != "" && users.ConnectorSession(cfg["name"], OwnerOf(cfg)).CheckOwner() != nil
}

// clientsFor returns what makes the Kafka clients of a connector. Their groups, transactional ids and new topics
// count for its owner.
func (e *environment) clientsFor(cfg map[string]string) *kafka.Clients {
	return e.clients.OwnedBy(OwnerOf(cfg).User)
}

// allowlistOf returns the hosts that may be called with the URLs of a connector's owner. It returns nil, which allows all
// hosts, for a connector without an owner.
func (e *environment) allowlistOf(owner string) *httpclient.Allowlist {
	if owner == "" {
		return nil
	}
	return e.cfg.TenantHosts.Excluding(e.cfg.Sandbox.CheckAddress)
}

// restrictionsOf returns the limits for the plugin of a connector.
func (e *environment) restrictionsOf(class *plugins.ConnectorClass, cfg map[string]string) plugins.Restrictions {
	if OwnerOf(cfg).User == "" {
		return plugins.Restrictions{}
	}

	// A tenant can choose any prefix. The hashes have the keys of rows, so they go with the topics of those rows.
	limits := plugins.Restrictions{Hosts: e.cfg.TenantHosts, Sandbox: e.cfg.Sandbox}
	prefix := plugins.CapabilitiesOf(class).TopicPrefix(cfg)
	if e.rightsOf(cfg["name"], cfg).has(right{access.Write, access.Topic, prefix + "."}) {
		limits.HashPrefix = prefix
	}
	return limits
}

// right is an operation on a resource.
type right struct {
	op       access.Operation
	resource access.ResourceType
	name     string
}

// errSubscriptionChanged ends a sink task that has to find its topics anew. That is no failure.
var errSubscriptionChanged = errors.New("the topics that the sink may read have changed")

// connectorRights checks what a connector may do. It remembers what it has allowed, so that a task can be ended when a right
// is taken away. It is safe for concurrent use.
type connectorRights struct {
	rt        *environment
	connector string
	session   *access.Session
	hasOwner  bool

	mu      sync.Mutex
	granted map[right]bool  // true: the task fails without it; false: it only leaves a topic out
	onLoss  func(why error) // nil: nobody watches
}

func (e *environment) rightsOf(connector string, cfg map[string]string) *connectorRights {
	subject := connector
	if sink := cfg[connectapi.RebuildOfKey]; sink != "" { // only a super user can set that
		subject = sink
	}
	return &connectorRights{
		rt:        e,
		hasOwner:  cfg[OwnerKey] != "",
		connector: connector,
		session:   e.cfg.Secrets.Access.ConnectorSession(subject, OwnerOf(cfg)),
		granted:   map[right]bool{},
	}
}

// checkOwner returns an error if the connector's owner has left. That user has chosen where its records and secrets go.
func (c *connectorRights) checkOwner() error {
	if err := c.session.CheckOwner(); err != nil {
		return fmt.Errorf("connector %s does not run, since %w", c.connector, err)
	}
	return nil
}

// isReserved reports whether no rule can give a right.
func (c *connectorRights) isReserved(wanted right) bool {
	isInternal := slices.Contains(c.rt.cfg.InternalTopics, wanted.name)
	return wanted.resource == access.Topic &&
		(wanted.name == c.rt.cfg.Secrets.Access.Topic() || isInternal && c.session.User != "")
}

func (c *connectorRights) has(wanted right) bool {
	return !c.isReserved(wanted) && c.session.IsAllowed(wanted.op, wanted.resource, wanted.name)
}

// check returns an error that says how to get a right, unless the connector has it. A denial goes into the audit log.
func (c *connectorRights) check(wanted right) error {
	isAllowed := c.session.Check("", wanted.op, wanted.resource, wanted.name)
	switch {
	case c.isReserved(wanted):
		return &deniedError{fmt.Sprintf("connector %s can't use topic %s, which is an internal one of the workers: "+
			"name another topic", c.connector, wanted.name)}
	case isAllowed:
		return nil
	}

	lack := fmt.Sprintf("connector %s lacks the right %s on %s %s", c.connector, wanted.op, wanted.resource, wanted.name)
	if rule := c.session.Explain(wanted.op, wanted.resource, wanted.name).Rule; rule != nil {
		return &deniedError{fmt.Sprintf("%s, because the ACL %s denies it: %s", lack, rule.ID(), rule)}
	}

	subject := "--connector " + shellWord(strings.TrimPrefix(c.session.Principal(), access.ConnectorPrefix))
	if owner := c.session.User; owner != "" {
		lack += ", as does its owner " + owner
		subject = "--user " + shellWord(owner)
	}
	return &deniedError{fmt.Sprintf("%s. To allow it, run: penstock acl add --allow %s --%s %s --op %s",
		lack, subject, wanted.resource, shellWord(wanted.name), wanted.op)}
}

var plainWord = regexp.MustCompile(`^[\w.:@/-]+$`)

// shellWord quotes a name for a command that an administrator will copy.
func shellWord(name string) string {
	if plainWord.MatchString(name) {
		return name
	}
	return "'" + strings.ReplaceAll(name, "'", `'\''`) + "'"
}

// deniedError is an error of the kind access.ErrDenied.
type deniedError struct{ message string }

func (e *deniedError) Error() string { return e.message }
func (e *deniedError) Unwrap() error { return access.ErrDenied }

// require is check for a right that the connector goes on using. A denial also ends the task, whatever the caller does with
// the error.
func (c *connectorRights) require(op access.Operation, resource access.ResourceType, name string) error {
	c.mu.Lock()
	defer c.mu.Unlock()

	wanted := right{op, resource, name}
	err := c.check(wanted)
	if err == nil {
		c.granted[wanted] = true
	} else if c.onLoss != nil {
		c.onLoss(err)
	}
	return err
}

// mayRead reports whether a sink may read a topic that it can do without.
func (c *connectorRights) mayRead(topic string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	wanted := right{access.Read, access.Topic, topic}
	isAllowed := c.has(wanted)
	if isAllowed && !c.granted[wanted] {
		c.granted[wanted] = false
	}
	return isAllowed
}

// requireOwnResources checks the consumer group and the offset topic that a connector has chosen.
func (c *connectorRights) requireOwnResources(cfg map[string]string) error {
	group := strings.TrimSpace(cfg[consumerGroupKey])
	if group != "" && group != "connect-"+c.connector {
		if err := c.require(access.Read, access.Group, group); err != nil {
			return err
		}
	}

	topic := strings.TrimSpace(cfg[offsetTopicKey])
	if topic == "" || topic == c.rt.cfg.OffsetTopic {
		return nil
	}
	return errors.Join(c.require(access.Read, access.Topic, topic), c.require(access.Write, access.Topic, topic))
}

// checkDeadLetterQueue returns an error if the connector may not write to its dead letter queue, without which no task
// starts. An internal topic is left to checkOwnTopic.
func (c *connectorRights) checkDeadLetterQueue(cfg map[string]string) error {
	wanted := right{access.Write, access.Topic, deadletter.TopicOf(cfg)}
	if wanted.name == "" || c.isReserved(wanted) {
		return nil
	}
	return c.check(wanted)
}

// CheckKeepsTopics returns an error if a sink would no longer be allowed to read a topic that it has used and still names.
// With topics.regex it would not even fail.
func (e *environment) CheckKeepsTopics(cfg map[string]string, used []string) error {
	rights, reads := e.rightsOf(cfg["name"], cfg), sink.Guess(cfg)
	for _, topic := range used {
		if wanted := (right{access.Read, access.Topic, topic}); !rights.has(wanted) && reads(topic) {
			return rights.check(wanted)
		}
	}
	return nil
}

// requireForTask checks all that is known before a task starts. The topics of a source are not.
func (c *connectorRights) requireForTask(connector, task map[string]string, isSink bool) error {
	problems := []error{c.checkOwner(), c.requireOwnResources(connector)}
	if topic := deadletter.TopicOf(connector); topic != "" {
		problems = append(problems, c.require(access.Write, access.Topic, topic))
	}
	if isSink {
		// The group with the connector's name needs no rule that allows it, but a rule can deny it.
		group := c.rt.consumerGroup(c.connector, connector)
		if d := c.session.Explain(access.Read, access.Group, group); d.Rule != nil && d.Rule.IsDenial {
			problems = append(problems, c.require(access.Read, access.Group, group))
		}
		for _, topic := range kafka.SplitList(task["topics"]) {
			problems = append(problems, c.require(access.Read, access.Topic, topic))
		}
	}
	return errors.Join(problems...)
}

// watch returns a context for a task, which ends with ctx or when the task lacks a right. Its cause then says which.
func (c *connectorRights) watch(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	c.onLoss = cancel

	store := c.rt.cfg.Secrets.Access
	changed := store.Changed()
	go func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-changed:
			}

			changed = store.Changed()
			if err := c.findLoss(); err != nil {
				cancel(err)
			}
		}
	}()
	return ctx, func() { cancel(nil) }
}

// findLoss returns an error if the connector no longer has a right that it had.
func (c *connectorRights) findLoss() (loss error) {
	if err := c.checkOwner(); err != nil {
		return err
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	for used, isNeeded := range c.granted {
		if c.has(used) {
			continue
		}
		if isNeeded {
			return c.check(used)
		}
		loss = errSubscriptionChanged
	}
	return loss
}

// requireOfCaller checks a right of the user who has asked for some work, if there is one.
func requireOfCaller(ctx context.Context, op access.Operation, topic string) error {
	if caller := access.FromContext(ctx); caller != nil {
		return caller.Require(op, access.Topic, topic)
	}
	return nil
}
