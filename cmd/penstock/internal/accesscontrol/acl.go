package accesscontrol

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/rest/api"
)

func (s *session) aclCommand() *cobra.Command {
	return client.ParentCommand("acl", "Manage authorization with ACLs",
		s.addRulesCommand(), s.listRulesCommand(), s.removeRulesCommand(), s.testRuleCommand())
}

// ruleFlags are the flags that describe rules. There is a rule for each combination of their values.
type ruleFlags struct {
	isAllow, isDenial bool

	users, roles, connectors []string
	names                    map[access.ResourceType]*[]string
	isForCluster             bool
	operations, sources      []string
}

// resourceFlags has the flags that name resources. --connector names who has a right, so the resource is --on-connector.
var resourceFlags = []struct {
	name, doc string
	kind      access.ResourceType
}{
	{"topic", "topic", access.Topic},
	{"group", "consumer group", access.Group},
	{"txn", "transactional id", access.TransactionalID},
	{"on-connector", "connector that is seen, operated or changed", access.Connector},
	{"plugin", "connector class", access.Plugin},
	{"secret", "secret, as provider:path", access.Secret},
	{"bus", "event bus", access.Bus},
	{"mqtt-filter", "", access.MQTTFilter},
}

func addRuleFlags(command *cobra.Command) *ruleFlags {
	f, flags := &ruleFlags{names: map[access.ResourceType]*[]string{}}, command.Flags()
	flags.StringArrayVar(&f.users, "user", nil, "user who has the permission, or * for all")
	flags.StringArrayVar(&f.roles, "role", nil, "role that has the permission")
	flags.StringArrayVar(&f.connectors, "connector", nil, "connector whose tasks have the permission, or * for all")

	for _, flag := range resourceFlags {
		doc := flag.doc + ": a `name`, 'prefix*' or '*'"
		if flag.kind == access.MQTTFilter {
			doc = "MQTT topics: a `filter`, in which %u is the user and %c the client id"
		}
		f.names[flag.kind] = flags.StringArray(flag.name, nil, doc)
	}
	flags.BoolVar(&f.isForCluster, "cluster", false, "the cluster as a whole")
	flags.StringSliceVar(&f.operations, "op", nil, "read, write, create, delete, alter, describe, describe-configs, alter-configs or all")
	flags.StringSliceVar(&f.sources, "from", nil, "address of the client; in an ACL also a range such as 10.0.0.0/8")
	return f
}

func (f *ruleFlags) addDecisionFlags(command *cobra.Command) {
	command.Flags().BoolVar(&f.isAllow, "allow", false, "the ACL allows")
	command.Flags().BoolVar(&f.isDenial, "deny", false, "the ACL denies, whatever others allow")
	command.MarkFlagsMutuallyExclusive("allow", "deny")
}

func (f *ruleFlags) subjects() (subjects []string) {
	for prefix, names := range map[string][]string{
		access.UserPrefix: f.users, access.RolePrefix: f.roles, access.ConnectorPrefix: f.connectors,
	} {
		for _, name := range names {
			subjects = append(subjects, prefix+name)
		}
	}
	slices.Sort(subjects)
	return subjects
}

// resource is what a rule is about.
type resource struct {
	kind    access.ResourceType
	pattern string
}

func (r resource) String() string { return r.kind.String() + ":" + r.pattern }

func resourceOf(rule access.Rule) resource {
	if rule.IsPrefix {
		return resource{rule.Type, rule.Name + access.Any}
	}
	return resource{rule.Type, rule.Name}
}

func (f *ruleFlags) resources() (resources []resource) {
	for _, flag := range resourceFlags {
		for _, pattern := range *f.names[flag.kind] {
			resources = append(resources, resource{flag.kind, pattern})
		}
	}
	if f.isForCluster {
		resources = append(resources, resource{access.Cluster, access.ClusterName})
	}
	return resources
}

func (f *ruleFlags) parseOperations() ([]access.Operation, error) {
	operations := make([]access.Operation, len(f.operations))
	for i, name := range f.operations {
		if err := operations[i].UnmarshalText([]byte(name)); err != nil {
			return nil, exit.UsageErrorf("--op: %w", err)
		}
	}
	return operations, nil
}

const ruleAdvice = "name who (--user, --role or --connector), what (--topic, --group, --txn, --cluster, --on-connector, --plugin " +
	"or --secret), and the operation (--op)"

// rules returns the rules that the flags describe.
func (f *ruleFlags) rules() (rules []access.Rule, err error) {
	operations, err := f.parseOperations()
	if err != nil {
		return nil, err
	}
	sources := f.sources
	if len(sources) == 0 {
		sources = []string{access.Any}
	}

	for _, subject := range f.subjects() {
		for _, r := range f.resources() {
			rule := access.Rule{Subject: subject, IsDenial: f.isDenial, Type: r.kind}
			rule.Name, rule.IsPrefix = access.ParsePattern(r.pattern)
			for _, rule.Operation = range operations {
				for _, rule.From = range sources {
					rules = append(rules, rule)
				}
			}
		}
	}

	if len(rules) == 0 {
		return nil, exit.UsageErrorf(ruleAdvice)
	}
	for _, rule := range rules {
		if strings.Contains(rule.Name, access.Any) && (rule.IsPrefix || rule.Name != access.Any) {
			return nil, exit.UsageErrorf("%s: * can only be at the end of a name", resourceOf(rule))
		}
		if err := rule.Check(); err != nil {
			return nil, exit.UsageErrorf("%w", err)
		}
	}
	return rules, nil
}

// selectRules returns those of the server's rules that agree with all flags that are given.
func (s *session) selectRules(ctx context.Context, f *ruleFlags) ([]access.Rule, error) {
	operations, err := f.parseOperations()
	if err != nil {
		return nil, err
	}

	rules, err := s.Worker.Rules(ctx)
	subjects, resources := f.subjects(), f.resources()
	return slices.DeleteFunc(rules, func(rule access.Rule) bool {
		isOtherDecision := f.isAllow && rule.IsDenial || f.isDenial && !rule.IsDenial
		return isOtherDecision || isLeftOut(subjects, rule.Subject) || isLeftOut(resources, resourceOf(rule)) ||
			isLeftOut(operations, rule.Operation) || isLeftOut(f.sources, rule.From)
	}), err
}

// isLeftOut reports whether a flag was given, but not with a value.
func isLeftOut[T comparable](given []T, value T) bool {
	return len(given) > 0 && !slices.Contains(given, value)
}

// shownRule is a rule with its id.
type shownRule struct {
	ID string `json:"id"`
	access.Rule
}

func ruleTable(rules []access.Rule) *client.Table {
	t := client.NewTable("ID", "DECISION", "WHO", "OPERATION", "RESOURCE", "FROM")
	for _, rule := range rules {
		decision := "allow"
		if rule.IsDenial {
			decision = "deny"
		}
		t.Add(rule.ID(), decision, rule.Subject, rule.Operation, resourceOf(rule), rule.From)
	}
	return t
}

func (s *session) printRules(rules []access.Rule) error {
	shown := []shownRule{}
	for _, rule := range rules {
		shown = append(shown, shownRule{rule.ID(), rule})
	}
	return s.Print(shown, ruleTable(rules))
}

func (s *session) addRulesCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "add",
		Short: "Add ACLs",
		Args:  cobra.NoArgs,
		Example: "  penstock acl add --allow --user shop --topic 'shop.*' --op read,write\n" +
			"  penstock acl add --allow --user shop --on-connector 'shop-*' --op all",
	}
	f := addRuleFlags(command)
	f.addDecisionFlags(command)
	command.MarkFlagsOneRequired("allow", "deny")

	return s.Administrative(command, func(ctx context.Context, _ []string) error {
		rules, err := f.rules()
		if err != nil {
			return err
		}
		if err := s.Worker.ChangeRules(ctx, api.RuleChange{Add: rules}); err != nil {
			return err
		}
		return s.printRules(rules)
	})
}

func (s *session) listRulesCommand() *cobra.Command {
	command := &cobra.Command{Use: "list", Short: "List the ACLs, or those that match the flags", Args: cobra.NoArgs}
	f := addRuleFlags(command)
	f.addDecisionFlags(command)
	match := command.Flags().String("match", "", "only ACLs that apply to a resource, such as topic:orders")

	return s.Administrative(command, func(ctx context.Context, _ []string) error {
		var kind access.ResourceType
		kindName, name, hasName := strings.Cut(*match, ":")
		if *match != "" && (kind.UnmarshalText([]byte(kindName)) != nil || !hasName) {
			return exit.UsageErrorf("--match must be a type and a name, such as topic:orders, not %q", *match)
		}

		rules, err := s.selectRules(ctx, f)
		if err != nil {
			return err
		}
		return s.printRules(slices.DeleteFunc(rules, func(rule access.Rule) bool { return *match != "" && !rule.Covers(kind, name) }))
	})
}

func (s *session) removeRulesCommand() *cobra.Command {
	command := &cobra.Command{Use: "remove [ID...]", Short: "Remove ACLs, by their ids or by the flags of acl list"}
	f := addRuleFlags(command)
	f.addDecisionFlags(command)
	s.AddYesFlag(command)

	return s.Administrative(command, func(ctx context.Context, ids []string) error {
		if len(ids)+len(f.subjects())+len(f.resources()) == 0 {
			return exit.UsageErrorf("name the ids of the ACLs, or whom or what they are for")
		}
		rules, err := s.selectRules(ctx, f)
		if err != nil {
			return err
		}

		rules = slices.DeleteFunc(rules, func(rule access.Rule) bool { return isLeftOut(ids, rule.ID()) })
		if len(rules) < max(len(slices.Compact(slices.Sorted(slices.Values(ids)))), 1) {
			return exit.Errorf(exit.NotFound, "there is no such ACL, so nothing was changed: see penstock acl list")
		}

		if !s.IsConfirmed {
			_, _ = fmt.Fprint(s.Stderr, client.Printable(ruleTable(rules).String()))
		}
		if err := s.Confirm(ctx, "remove these ACLs"); err != nil {
			return err
		}
		if err := s.Worker.ChangeRules(ctx, api.RuleChange{Remove: rules}); err != nil {
			return err
		}
		return s.printRules(rules)
	})
}

// question returns what acl test asks.
func (f *ruleFlags) question() (q api.AccessQuestion, err error) {
	operations, err := f.parseOperations()
	if err != nil {
		return q, err
	}
	resources := f.resources()
	hasSeveral := max(len(f.users), len(f.connectors), len(f.sources)) > 1
	if len(operations) != 1 || len(resources) != 1 || len(f.subjects()) == 0 || hasSeveral {
		return q, exit.UsageErrorf(ruleAdvice + ", one of each")
	}

	q = api.AccessQuestion{
		User:      strings.Join(f.users, ""),
		Roles:     f.roles,
		Connector: strings.Join(f.connectors, ""),
		Operation: operations[0],
		Type:      resources[0].kind,
		Name:      resources[0].pattern,
	}
	if len(f.sources) > 0 {
		if q.From, err = netip.ParseAddr(f.sources[0]); err != nil {
			return q, exit.UsageErrorf("--from must be one IP address, not %q", f.sources[0])
		}
	}
	return q, nil
}

func (s *session) testRuleCommand() *cobra.Command {
	command := &cobra.Command{
		Use:     "test",
		Short:   "Say whether somebody may do something, which ACL decides, and why; the exit code is 1 if not",
		Args:    cobra.NoArgs,
		Example: "  penstock acl test --user shop --op write --topic orders",
	}
	f := addRuleFlags(command)

	return s.Administrative(command, func(ctx context.Context, _ []string) error {
		question, err := f.question()
		if err != nil {
			return err
		}
		decision, err := s.Worker.TestAccess(ctx, question)
		if err != nil {
			return err
		}

		if err := s.Print(decision, decisionTable(decision)); err != nil || decision.IsAllowed {
			return err
		}
		return exit.Errorf(exit.Finding, "it is denied")
	})
}

func decisionTable(decision access.Decision) *client.Table {
	result, rule := "denied", ""
	if decision.IsAllowed {
		result = "allowed"
	}
	if decision.Rule != nil {
		rule = decision.Rule.ID()
	}

	t := client.NewTable("RESULT", "RULE", "REASON")
	t.Add(result, rule, decision.Reason)
	if len(decision.Matching) > 0 {
		t.Footer = "\nThe ACLs that apply:\n" + ruleTable(decision.Matching).String()
	}
	return t
}
