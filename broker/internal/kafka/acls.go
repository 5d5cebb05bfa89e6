package kafka

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/access"
)

// An ACL of Kafka is a rule of package access. Rules about connectors, plugins and secrets have no place in Kafka's protocol, so
// these requests neither show nor delete them.

// aclBytes is the memory that a rule takes in a response, besides its texts.
const aclBytes = 300

// checkAccessRequest returns an error unless the client may do an operation on the cluster, and there are users.
func (s *Server) checkAccessRequest(r *request, op access.Operation) error {
	if s.access.IsOpen() {
		return access.ErrOpen
	}
	if !r.isAllowedOnCluster(op) {
		return fmt.Errorf("%s lacks the right %s on the cluster: %w", r.session.Principal(), op, kerr.ClusterAuthorizationFailed)
	}
	return nil
}

func patternOf(rule access.Rule) kmsg.ACLResourcePatternType {
	if rule.IsPrefix {
		return kmsg.ACLResourcePatternTypePrefixed
	}
	return kmsg.ACLResourcePatternTypeLiteral
}

func permissionOf(rule access.Rule) kmsg.ACLPermissionType {
	if rule.IsDenial {
		return kmsg.ACLPermissionTypeDeny
	}
	return kmsg.ACLPermissionTypeAllow
}

// aclFilter selects rules. A text that is nil selects all.
type aclFilter kmsg.DeleteACLsRequestFilter

func (f aclFilter) check() error {
	isValid := f.ResourceType >= kmsg.ACLResourceTypeAny && f.ResourceType <= kmsg.ACLResourceTypeUser &&
		f.ResourcePatternType >= kmsg.ACLResourcePatternTypeAny && f.ResourcePatternType <= kmsg.ACLResourcePatternTypePrefixed &&
		f.PermissionType >= kmsg.ACLPermissionTypeAny && f.PermissionType <= kmsg.ACLPermissionTypeAllow &&
		f.Operation >= kmsg.ACLOperationAny && access.Operation(f.Operation) <= access.TwoPhaseCommit
	if !isValid {
		return fmt.Errorf("the filter has an unknown type, pattern, operation or permission: %w", kerr.InvalidRequest)
	}
	return nil
}

func (f aclFilter) matches(rule access.Rule) bool {
	switch {
	case rule.Type > access.KafkaUser,
		f.ResourceType != kmsg.ACLResourceTypeAny && access.ResourceType(f.ResourceType) != rule.Type,
		f.Operation != kmsg.ACLOperationAny && access.Operation(f.Operation) != rule.Operation,
		f.PermissionType != kmsg.ACLPermissionTypeAny && f.PermissionType != permissionOf(rule),
		f.Principal != nil && *f.Principal != rule.Subject,
		f.Host != nil && *f.Host != rule.From:
		return false
	case f.ResourcePatternType == kmsg.ACLResourcePatternTypeMatch:
		return f.ResourceName == nil || rule.Covers(rule.Type, *f.ResourceName)
	case f.ResourcePatternType != kmsg.ACLResourcePatternTypeAny && f.ResourcePatternType != patternOf(rule):
		return false
	}
	return f.ResourceName == nil || *f.ResourceName == rule.Name
}

func sizeOfRules(rules []access.Rule) (size int64) {
	for _, rule := range rules {
		size += aclBytes + int64(len(rule.Name)+len(rule.Subject))
	}
	return size
}

func (s *Server) describeACLs(r *request, req *kmsg.DescribeACLsRequest, resp *kmsg.DescribeACLsResponse) {
	resp.Resources = []kmsg.DescribeACLsResponseResource{}
	filter := aclFilter{
		ResourceType:        req.ResourceType,
		ResourceName:        req.ResourceName,
		ResourcePatternType: req.ResourcePatternType,
		Principal:           req.Principal,
		Host:                req.Host,
		Operation:           req.Operation,
		PermissionType:      req.PermissionType,
	}

	err := s.checkAccessRequest(r, access.Describe)
	if err == nil {
		err = filter.check()
	}
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = errorCode(err), errorMessage(err)
		return
	}
	rules := s.access.Rules(filter.matches)
	if !r.reserveResponse(sizeOfRules(rules)) {
		return // the response is not sent
	}

	places := map[access.Rule]int{} // of resources in the response
	for _, rule := range rules {
		resource := access.Rule{Type: rule.Type, Name: rule.Name, IsPrefix: rule.IsPrefix}
		if _, exists := places[resource]; !exists {
			places[resource] = len(resp.Resources)
			resp.Resources = append(resp.Resources, kmsg.DescribeACLsResponseResource{
				ResourceType:        kmsg.ACLResourceType(rule.Type),
				ResourceName:        rule.Name,
				ResourcePatternType: patternOf(rule),
			})
		}

		acls := &resp.Resources[places[resource]].ACLs
		*acls = append(*acls, kmsg.DescribeACLsResponseResourceACL{
			Principal:      rule.Subject,
			Host:           rule.From,
			Operation:      kmsg.ACLOperation(rule.Operation),
			PermissionType: permissionOf(rule),
		})
	}
}

// changeEach makes the n changes of a request together, and returns an error for each. One that is refused does not keep the
// others from being made.
func (s *Server) changeEach(r *request, op access.Operation, n int, change func(c *access.Changes, i int) error) []error {
	errs := make([]error, n)
	err := s.checkAccessRequest(r, op)
	if err == nil && n > access.MaxChanges {
		err = fmt.Errorf("a request can make %d changes at most: %w", access.MaxChanges, kerr.PolicyViolation)
	}
	if err == nil {
		r.turn.end()
		err = s.access.Change(r.ctx, r.session.Session, func(c *access.Changes) error {
			for i := range errs {
				errs[i] = change(c, i)
			}
			return nil
		})
	}

	for i := range errs {
		if errs[i] == nil {
			errs[i] = err
		}
	}
	return errs
}

func (s *Server) createACLs(r *request, req *kmsg.CreateACLsRequest, resp *kmsg.CreateACLsResponse) {
	resp.Results = make([]kmsg.CreateACLsResponseResult, len(req.Creations))
	if !r.reserveResponse(int64(len(req.Creations)) * partitionErrorBytes) {
		return // the response is not sent
	}

	errs := s.changeEach(r, access.Alter, len(req.Creations), func(c *access.Changes, i int) error {
		rule, err := ruleOf(req.Creations[i])
		if err != nil {
			return err
		}
		return c.AddRule(rule)
	})
	for i, err := range errs {
		resp.Results[i].ErrorCode, resp.Results[i].ErrorMessage = errorCode(err), errorMessage(err)
	}
}

func ruleOf(acl kmsg.CreateACLsRequestCreation) (access.Rule, error) {
	rule := access.Rule{
		Subject:   acl.Principal,
		IsDenial:  acl.PermissionType == kmsg.ACLPermissionTypeDeny,
		Operation: access.Operation(acl.Operation),
		Type:      access.ResourceType(acl.ResourceType),
		Name:      acl.ResourceName,
		IsPrefix:  acl.ResourcePatternType == kmsg.ACLResourcePatternTypePrefixed,
		From:      acl.Host,
	}
	if rule.Type > access.KafkaUser || patternOf(rule) != acl.ResourcePatternType || permissionOf(rule) != acl.PermissionType {
		return rule, fmt.Errorf("an ACL must allow or deny, and be for a literal or prefixed resource: %w", kerr.InvalidRequest)
	}
	return rule, nil
}

func (s *Server) deleteACLs(r *request, req *kmsg.DeleteACLsRequest, resp *kmsg.DeleteACLsResponse) {
	resp.Results = make([]kmsg.DeleteACLsResponseResult, len(req.Filters))
	if !r.reserveResponse(int64(len(req.Filters)) * partitionErrorBytes) {
		return // the response is not sent
	}

	deleted, total := make([][]access.Rule, len(req.Filters)), 0
	errs := s.changeEach(r, access.Alter, len(req.Filters), func(c *access.Changes, i int) error {
		filter := aclFilter(req.Filters[i])
		if err := filter.check(); err != nil {
			return err
		}
		rules := s.access.Rules(filter.matches)
		if total += len(rules); total > access.MaxChanges {
			return fmt.Errorf("a request can delete %d ACLs at most: %w", access.MaxChanges, kerr.PolicyViolation)
		}

		for _, rule := range rules {
			if err := c.RemoveRule(rule); err != nil {
				return err
			}
		}
		deleted[i] = rules
		return nil
	})

	for _, rules := range deleted { // the turn has ended, and one short filter can match thousands
		if !r.reserveResponse(sizeOfRules(rules)) {
			return // the response is not sent
		}
	}

	for i, err := range errs {
		result := &resp.Results[i]
		result.ErrorCode, result.ErrorMessage = errorCode(err), errorMessage(err)
		result.MatchingACLs = []kmsg.DeleteACLsResponseResultMatchingACL{}
		if err != nil {
			continue
		}

		for _, rule := range deleted[i] {
			result.MatchingACLs = append(result.MatchingACLs, kmsg.DeleteACLsResponseResultMatchingACL{
				ResourceType:        kmsg.ACLResourceType(rule.Type),
				ResourceName:        rule.Name,
				ResourcePatternType: patternOf(rule),
				Principal:           rule.Subject,
				Host:                rule.From,
				Operation:           kmsg.ACLOperation(rule.Operation),
				PermissionType:      permissionOf(rule),
			})
		}
	}
}
