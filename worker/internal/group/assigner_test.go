package group

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestTheStableOffsetStaysLowWhenAMemberHasReadNothing(t *testing.T) {
	a := &assigner{cfg: Config{View: &fakeView{offset: 7}}, log: slog.New(slog.DiscardHandler)}
	joined := kmsg.NewPtrJoinGroupResponse()
	for id, configOffset := range map[string]int64{"new": 0, "old": 7} {
		member := kmsg.NewJoinGroupResponseMember()
		member.MemberID = id
		member.ProtocolMetadata = metadataMessage{URL: id, ConfigOffset: configOffset}.encode(versionSessioned)
		joined.Members = append(joined.Members, member)
	}

	assignments, err := a.assign(context.Background(), joined)
	if err != nil {
		t.Fatal(err)
	}

	for _, assignment := range assignments {
		message, err := decodeAssignment(assignment.MemberAssignment)
		if err != nil || message.StableOffset > 1 {
			t.Errorf("member %s: stable offset %d, error %v; tasks would start too early",
				assignment.MemberID, message.StableOffset, err)
		}
	}
}

func TestWorkersWithTheSameAddressAreNamedOnce(t *testing.T) {
	var logged bytes.Buffer
	a := &assigner{log: slog.New(slog.NewTextHandler(&logged, nil))}
	different := map[string]string{"w1": "http://a/", "w2": "http://b/"}
	same := map[string]string{"w1": "http://a/", "w2": "http://b/", "w3": "http://a/"}
	sameAgain := map[string]string{"w1": "http://a/", "w3": "http://a/", "w4": "http://a/"}

	for i, step := range []struct {
		urls map[string]string
		want string // in the log; empty: nothing
	}{
		{different, ""},
		{same, "url=http://a/ members=\"[w1 w3]\""},
		{same, ""},
		{sameAgain, "members=\"[w1 w3 w4]\""},
		{different, ""},
		{same, "members=\"[w1 w3]\""},
	} {
		members := map[string]metadataMessage{}
		for id, url := range step.urls {
			members[id] = metadataMessage{URL: url}
		}
		logged.Reset()
		a.warnOfSharedURLs(members)

		got := logged.String()
		if step.want == "" && got != "" || !strings.Contains(got, step.want) {
			t.Errorf("step %d: logged %q, want %q", i, got, step.want)
		}
	}
}

func TestLeaderKnowsTheKeysThatEveryMemberHas(t *testing.T) {
	for want, ofOther := range map[string][]string{"": nil, "old": {"other", "old"}, "new old": {"old", "new"}} {
		own := []string{"new", "old"}
		a := &assigner{cfg: Config{View: &fakeView{offset: 7}, KeyIDs: own}, log: slog.New(slog.DiscardHandler)}
		joined := kmsg.NewPtrJoinGroupResponse()
		for id, keyIDs := range map[string][]string{"leader": own, "other": ofOther} {
			member := kmsg.NewJoinGroupResponseMember()
			member.MemberID, member.ProtocolMetadata = id, metadataMessage{URL: id, KeyIDs: keyIDs}.encode(versionSessioned)
			joined.Members = append(joined.Members, member)
		}

		_, err := a.assign(t.Context(), joined)

		if got := strings.Join(a.sharedKeyIDs, " "); err != nil || got != want {
			t.Errorf("with a member that has %q, all have %q, %v; want %q", ofOther, got, err, want)
		}
	}
}

//tier:race Its goroutines share state.
