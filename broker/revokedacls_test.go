package broker

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
)

// removeReadACL takes away what startSecuredBroker lets the user shop read.
func (b *securedBroker) removeReadACL(t testing.TB, resource access.ResourceType) {
	t.Helper()
	rule := access.Rule{Subject: "User:shop", Type: resource, From: access.Any, Operation: access.Read}
	rule.Name, rule.IsPrefix = access.ParsePattern("shop*")
	accesstest.Change(t, b.access, func(c *access.Changes) error { return c.RemoveRule(rule) })
}

// startWithTopics returns a broker whose topics have one record each, and a connection of a super user.
func startWithTopics(t *testing.T, topics ...string) (*securedBroker, *wireClient) {
	t.Helper()
	b := startSecuredBroker(t, nil)
	for _, topic := range topics {
		if err := produceTo(t, b.client(t, "SASL_PLAINTEXT", as("shop")), topic); err != nil {
			t.Fatal(err)
		}
	}
	return b, b.dialAs(t, "admin")
}

func TestWaitingFetchGetsNoRecordsAfterItsACLWasRemoved(t *testing.T) {
	b, admin := startWithTopics(t, "shop.orders", "shop.news")
	accesstest.Allow(t, b.access, "User:shop", access.Topic, "shop.news", access.Read)
	c := b.dialAs(t, "shop")
	req := newFetchRequest("shop.orders", 1, endlessWait)
	req.Topics = append(req.Topics, newFetchRequest("shop.news", 1, endlessWait).Topics...)
	c.send(req)
	waitFor(t, "the fetch waits", func() bool { return b.store.WaitingReaders() > 0 })

	b.removeReadACL(t, access.Topic)
	admin.produceMessages("shop.orders", 1)
	resp, err := c.readResponse(req, c.correlationID)
	if err != nil {
		t.Fatal(err)
	}

	topics := resp.(*kmsg.FetchResponse).Topics
	orders, news := topics[0].Partitions[0], topics[1].Partitions[0]
	if orders.ErrorCode != kerr.TopicAuthorizationFailed.Code || len(orders.RecordBatches) > 0 || orders.HighWatermark != -1 {
		t.Errorf("the topic without an ACL has the error %v, %d bytes of records, and the high watermark %d",
			kerr.ErrorForCode(orders.ErrorCode), len(orders.RecordBatches), orders.HighWatermark)
	}
	if news.ErrorCode != 0 {
		t.Errorf("the topic that has kept its ACL has the error %v", kerr.ErrorForCode(news.ErrorCode))
	}
	b.awaitAudit(t, `"req":"Fetch","op":"read","res":"topic:shop.orders","ok":false`)
}

func TestWaitingFetchGetsNoRecordsAfterItsUserWasDeleted(t *testing.T) {
	b, admin := startWithTopics(t, "shop.orders")
	c := b.dialAs(t, "shop")
	req := newFetchRequest("shop.orders", 1, endlessWait)
	c.send(req)
	waitFor(t, "the fetch waits", func() bool { return b.store.WaitingReaders() > 0 })

	accesstest.Change(t, b.access, func(c *access.Changes) error { return c.DeleteUser("shop") })
	admin.produceMessages("shop.orders", 1)

	// Mostly the connection ends before there is a response.
	if resp, err := c.readResponse(req, c.correlationID); err == nil && len(fetchResult(resp).RecordBatches) > 0 {
		t.Error("the deleted user got records")
	}
}

func TestWaitingShareFetchGetsNoRecordsAfterItsACLWasRemoved(t *testing.T) {
	for _, resource := range []access.ResourceType{access.Topic, access.Group} {
		t.Run(resource.String(), func(t *testing.T) {
			t.Parallel()
			b, admin := startWithTopics(t, "shop.orders")
			join := func(user string) *shareMember {
				m := newShareMember(t, b.addrOf("SASL_PLAINTEXT"), "shop-workers", user, "shop.orders")
				m.wireClient = b.dialAs(t, user)
				m.join()
				return m
			}
			member := join("shop")
			req := member.newFetch(10)
			req.MaxWaitMillis = 1000
			member.send(req)
			waitFor(t, "the fetch has opened the partition", func() bool { return admin.hasShareOffsets(member.group) })

			b.removeReadACL(t, resource)
			admin.produceMessages("shop.orders", 1)
			resp, err := member.readResponse(req, member.correlationID)
			if err != nil {
				t.Fatal(err)
			}

			for _, topic := range resp.(*kmsg.ShareFetchResponse).Topics {
				if p := topic.Partitions[0]; len(p.Records) > 0 || len(p.AcquiredRecords) > 0 {
					t.Fatalf("the member got %d bytes of records", len(p.Records))
				}
			}
			join("admin").expectWithin(time.Minute, "1#1") // no delivery was used up
		})
	}
}

// hasShareOffsets reports whether a share group has begun to read any partition.
func (c *wireClient) hasShareOffsets(group string) bool {
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	req.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group}}
	return len(c.mustRequest(req).(*kmsg.DescribeShareGroupOffsetsResponse).Groups[0].Topics) > 0
}
