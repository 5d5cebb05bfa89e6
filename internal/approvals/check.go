package approvals

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/kafka"
)

const (
	maxTextBytes    = 1000
	maxGroupBytes   = 255
	maxOffsets      = 256
	maxRequestBytes = 16 << 10
)

// membersOfKinds has the members that each kind of request needs. It can have no others, so that an approver sees
// nothing that has no effect.
var membersOfKinds = map[api.RequestKind][]string{
	api.RequestTopic:      {"partitions and topic"},
	api.RequestPartitions: {"partitions and topic"},
	api.RequestAccess:     {"operations and topic", "group and operations"},
	api.RequestOffsets:    {"group and offsets"},
}

func membersOf(r api.NewRequest) string {
	isSet := map[string]bool{
		"topic":      r.Topic != "",
		"group":      r.Group != "",
		"partitions": r.Partitions != 0,
		"operations": len(r.Operations) > 0,
		"offsets":    len(r.Offsets) > 0,
	}
	maps.DeleteFunc(isSet, func(_ string, isSet bool) bool { return !isSet })
	return strings.Join(slices.Sorted(maps.Keys(isSet)), " and ")
}

func invalidf(format string, args ...any) error { return errs.Errorf(errs.Invalid, format, args...) }

// check returns an error unless a request is complete and names exact resources.
func check(r api.NewRequest) error {
	switch members := membersOfKinds[r.Kind]; {
	case members == nil:
		return invalidf("the kind of a request is topic, partitions, access or offsets, not %.50q", r.Kind)
	case !slices.Contains(members, membersOf(r)):
		return invalidf("a request of the kind %s needs exactly %s", r.Kind, strings.Join(members, ", or "))
	case strings.TrimSpace(r.Reason) == "":
		return invalidf("a request needs a reason")
	case r.Partitions < 0:
		return invalidf("the number of partitions must be positive")
	case strings.Contains(r.Topic+r.Group, access.Any):
		return invalidf("a request names one topic or group exactly, without a *")
	case len(r.Offsets) > maxOffsets || len(r.Summary()) > maxRequestBytes:
		return invalidf("a request may have %d offsets and %d bytes: make several", maxOffsets, maxRequestBytes)
	}

	resourceType, _ := r.Resource()
	for _, op := range r.Operations {
		if !slices.Contains(resourceType.Operations(), op) {
			return invalidf("a request can't ask for %s on a %s, only for %v", op, resourceType, resourceType.Operations())
		}
	}
	return cmp.Or(checkText("the reason", r.Reason, maxTextBytes), checkText("the group", r.Group, maxGroupBytes),
		checkTopic(r.Topic), checkOffsets(r.Offsets))
}

func checkTopic(name string) error {
	if err := kafka.CheckTopicName(name); name != "" && err != nil {
		return invalidf("%.400v", err)
	}
	return nil
}

func checkOffsets(offsets []api.GroupOffset) error {
	for i, o := range offsets {
		isSame := func(other api.GroupOffset) bool { return other.Topic == o.Topic && other.Partition == o.Partition }
		if o.Topic == "" || o.Partition < 0 || o.Offset < 0 || slices.ContainsFunc(offsets[:i], isSame) {
			return invalidf("each offset needs a topic and a partition of its own, and no negative number")
		}
		if err := checkTopic(o.Topic); err != nil {
			return err
		}
	}
	return nil
}

// checkText refuses line breaks and invisible characters, which could mislead an approver.
func checkText(what, text string, maxBytes int) error {
	if len(text) > maxBytes || strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsGraphic(r) }) {
		return invalidf("%s must be one line of at most %d bytes, without control characters", what, maxBytes)
	}
	return nil
}
