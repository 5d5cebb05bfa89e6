package kafka

import (
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/access"
)

// This file shows and changes quotas. throttle.go enforces them.

func (s *Server) describeQuotas(r *request, req *kmsg.DescribeClientQuotasRequest, resp *kmsg.DescribeClientQuotasResponse) {
	if !r.isAllowedOnCluster(access.DescribeConfigs) {
		resp.ErrorCode = kerr.ClusterAuthorizationFailed.Code
		return
	}
	if err := checkQuotaFilter(req.Components); err != nil {
		resp.ErrorCode, resp.ErrorMessage = errorCode(err), errorMessage(err)
		return
	}

	quotas := slices.DeleteFunc(s.access.Quotas(), func(q access.Quota) bool { return !matchesQuotaFilter(req, q.Entity) })
	if !r.reserveResponse(int64(len(quotas)) * configWithDetailsBytes) {
		return // the response is not sent
	}

	resp.Entries = []kmsg.DescribeClientQuotasResponseEntry{}
	for _, quota := range quotas {
		var entry kmsg.DescribeClientQuotasResponseEntry
		for _, part := range slices.Sorted(maps.Keys(quota.Entity)) {
			entry.Entity = append(entry.Entity, kmsg.DescribeClientQuotasResponseEntryEntity{Type: part, Name: quota.Entity[part]})
		}
		for _, key := range slices.Sorted(maps.Keys(quota.Limits)) {
			entry.Values = append(entry.Values, kmsg.DescribeClientQuotasResponseEntryValue{Key: key, Value: quota.Limits[key]})
		}
		resp.Entries = append(resp.Entries, entry)
	}
}

func checkQuotaFilter(components []kmsg.DescribeClientQuotasRequestComponent) error {
	seen := map[string]bool{}
	for _, c := range components {
		isKnown := slices.Contains([]string{access.UserEntity, access.ClientEntity, access.IPEntity}, c.EntityType)
		hasName := c.MatchType == kmsg.QuotasMatchTypeExact
		switch {
		case !isKnown && c.EntityType != "":
			return fmt.Errorf("there are no quotas for a %.50q: %w", c.EntityType, kerr.UnsupportedVersion)
		case !isKnown, seen[c.EntityType], c.MatchType < 0, c.MatchType > kmsg.QuotasMatchTypeAny, hasName != (c.Match != nil):
			return fmt.Errorf("a filter names each type once, and has a name only for an exact match: %w", kerr.InvalidRequest)
		}
		seen[c.EntityType] = true
	}

	if seen[access.IPEntity] && len(seen) > 1 {
		return fmt.Errorf("a filter for an ip can't have a user or a client-id: %w", kerr.InvalidRequest)
	}
	return nil
}

func matchesQuotaFilter(req *kmsg.DescribeClientQuotasRequest, entity access.Entity) bool {
	for _, c := range req.Components {
		name, hasPart := entity[c.EntityType]
		switch {
		case !hasPart,
			c.MatchType == kmsg.QuotasMatchTypeExact && (name == nil || *name != *c.Match),
			c.MatchType == kmsg.QuotasMatchTypeDefault && name != nil:
			return false
		}
	}
	return !req.Strict || len(entity) == len(req.Components)
}

func (s *Server) alterQuotas(r *request, req *kmsg.AlterClientQuotasRequest, resp *kmsg.AlterClientQuotasResponse) {
	resp.Entries = make([]kmsg.AlterClientQuotasResponseEntry, len(req.Entries))
	if !r.reserveResponse(int64(len(req.Entries)) * partitionErrorBytes) {
		return // the response is not sent
	}

	errs := s.changeEach(r, access.AlterConfigs, len(req.Entries), func(c *access.Changes, i int) error {
		change, removed, err := quotaChangeOf(req.Entries[i])
		if err != nil || req.ValidateOnly {
			return err
		}
		return c.SetQuota(change, removed...)
	})
	for i, err := range errs {
		entry := &resp.Entries[i]
		entry.ErrorCode, entry.ErrorMessage = errorCode(err), errorMessage(err)
		entry.Entity = []kmsg.AlterClientQuotasResponseEntryEntity{}
		for _, part := range req.Entries[i].Entity {
			entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasResponseEntryEntity{Type: part.Type, Name: part.Name})
		}
	}
}

// quotaChangeOf returns the limits that an entry sets, and the keys of those that it removes.
func quotaChangeOf(entry kmsg.AlterClientQuotasRequestEntry) (change access.Quota, removed []string, err error) {
	change = access.Quota{Entity: access.Entity{}, Limits: map[string]float64{}}
	for _, part := range entry.Entity {
		change.Entity[part.Type] = part.Name
	}
	for _, op := range entry.Ops {
		if op.Remove {
			removed = append(removed, op.Key)
		} else {
			change.Limits[op.Key] = op.Value
		}
	}

	if len(change.Entity) < len(entry.Entity) || len(change.Limits)+len(removed) < len(entry.Ops) {
		return change, nil, fmt.Errorf("a part of the entity or a key is named twice: %w", kerr.InvalidRequest)
	}
	return change, removed, change.Check()
}
