package broker

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestUnauthorizedRequestsAreRefused(t *testing.T) {
	dir := t.TempDir()
	b := startBroker(t, dir, nil)
	produceNumbered(t, b, contentTopic, 0, 3)
	stopBroker(t, b)
	b = startBroker(t, dir, map[string]string{superUsers: "User:admin"})

	topicDenied := kerr.TopicAuthorizationFailed.Code
	groupDenied := kerr.GroupAuthorizationFailed.Code
	clusterDenied := kerr.ClusterAuthorizationFailed.Code
	txnDenied := kerr.TransactionalIDAuthorizationFailed.Code
	for _, c := range []struct {
		key     kmsg.Key
		version int16
		want    int16
	}{
		{kmsg.Produce, 9, topicDenied},
		{kmsg.Fetch, 12, topicDenied},
		{kmsg.Metadata, 9, topicDenied},
		{kmsg.OffsetCommit, 8, groupDenied},
		{kmsg.JoinGroup, 7, groupDenied},
		{kmsg.Heartbeat, 4, groupDenied},
		{kmsg.LeaveGroup, 4, groupDenied},
		{kmsg.SyncGroup, 5, groupDenied},
		{kmsg.CreateTopics, 7, topicDenied},
		{kmsg.InitProducerID, 4, txnDenied},
		{kmsg.AddPartitionsToTxn, 3, txnDenied},
		{kmsg.AddOffsetsToTxn, 3, txnDenied},
		{kmsg.EndTxn, 3, txnDenied},
		{kmsg.WriteTxnMarkers, 1, clusterDenied},
		{kmsg.TxnOffsetCommit, 3, txnDenied},
		{kmsg.DescribeLogDirs, 4, clusterDenied},
		{kmsg.ElectLeaders, 2, clusterDenied},
		{kmsg.IncrementalAlterConfigs, 1, topicDenied},
		{kmsg.DescribeProducers, 0, topicDenied},
		{kmsg.DescribeTransactions, 0, txnDenied},
	} {
		resp := dial(t, b).mustRequest(requestWithContent(c.key, c.version, b))
		if code := firstErrorCode(resp); code != c.want {
			t.Errorf("%s: error %d, want %d", c.key.Name(), code, c.want)
		}
	}

	admin := newAdmin(t, b)
	if _, err := admin.DeleteTopic(t.Context(), contentTopic); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Errorf("deleting the topic: %v", err)
	}
	if b.topics.Get(contentTopic) == nil {
		t.Error("the topic was deleted")
	}
	if topics, err := admin.ListTopics(t.Context()); err != nil || len(topics) != 0 {
		t.Errorf("topics are shown: %v, %v", topics.Names(), err)
	}
}

// firstErrorCode returns the error code of a response, or of the first thing in it.
func firstErrorCode(resp kmsg.Response) int16 {
	switch r := resp.(type) {
	case *kmsg.ProduceResponse:
		return r.Topics[0].Partitions[0].ErrorCode
	case *kmsg.FetchResponse:
		return r.Topics[0].Partitions[0].ErrorCode
	case *kmsg.MetadataResponse:
		return r.Topics[0].ErrorCode
	case *kmsg.CreateTopicsResponse:
		return r.Topics[0].ErrorCode
	case *kmsg.IncrementalAlterConfigsResponse:
		return r.Resources[0].ErrorCode
	case *kmsg.DescribeLogDirsResponse:
		return r.ErrorCode
	case *kmsg.ElectLeadersResponse:
		return r.ErrorCode

	case *kmsg.InitProducerIDResponse:
		return r.ErrorCode
	case *kmsg.AddPartitionsToTxnResponse:
		return r.Topics[0].Partitions[0].ErrorCode
	case *kmsg.AddOffsetsToTxnResponse:
		return r.ErrorCode
	case *kmsg.EndTxnResponse:
		return r.ErrorCode
	case *kmsg.TxnOffsetCommitResponse:
		return r.Topics[0].Partitions[0].ErrorCode
	case *kmsg.WriteTxnMarkersResponse:
		return r.Markers[0].Topics[0].Partitions[0].ErrorCode
	case *kmsg.DescribeProducersResponse:
		return r.Topics[0].Partitions[0].ErrorCode
	case *kmsg.DescribeTransactionsResponse:
		return r.TransactionStates[0].ErrorCode
	}
	return groupErrorCode(resp)
}
