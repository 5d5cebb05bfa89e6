package kafka

import (
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// api is a kind of request that the server handles, with the versions that it advertises.
type api struct {
	key        kmsg.Key
	minVersion int16
	maxVersion int16
	handle     func(*Server, *request) response
}

// servedAPI is an api with its row of rightsOfRequests.
type servedAPI struct {
	api
	name    string
	rights  []right
	layouts func() []layout // by version
}

// apis lists all kinds of requests that the server handles, sorted by key.
//
// Minimum versions follow KIP-896, with two exceptions. librdkafka compresses batches only if Produce 0 is advertised
// (KAFKA-18659), and it also looks for JoinGroup 0 (KAFKA-19444).
//
// EndTxn and TxnOffsetCommit end before the versions that begin Kafka's second protocol for transactions (KIP-890),
// which is not implemented here. AddPartitionsToTxn ends with the last version that clients send: later ones are for
// brokers.
var apis []api

var servedAPIs = map[kmsg.Key]*servedAPI{}

// init exists because ApiVersions reads apis, so the list can't be initialized where it is declared.
func init() {
	apis = []api{
		{kmsg.Produce, 0, 13, typed((*Server).produce)},
		{kmsg.Fetch, 4, 18, (*Server).fetch},
		{kmsg.ListOffsets, 1, 10, immediately((*Server).listOffsets)},
		{kmsg.Metadata, 0, 13, immediately((*Server).metadata)},
		{kmsg.OffsetCommit, 2, 10, typed((*Server).offsetCommit)},
		{kmsg.OffsetFetch, 1, 10, immediately((*Server).offsetFetch)},
		{kmsg.FindCoordinator, 0, 6, immediately((*Server).findCoordinator)},
		{kmsg.JoinGroup, 0, 9, immediately((*Server).joinGroup)},
		{kmsg.Heartbeat, 0, 4, immediately((*Server).heartbeat)},
		{kmsg.LeaveGroup, 0, 5, immediately((*Server).leaveGroup)},
		{kmsg.SyncGroup, 0, 5, immediately((*Server).syncGroup)},
		{kmsg.DescribeGroups, 0, 6, immediately((*Server).describeGroups)},
		{kmsg.ListGroups, 0, 5, immediately((*Server).listGroups)},
		{kmsg.SASLHandshake, 0, 1, typed((*Server).saslHandshake)},
		{kmsg.ApiVersions, 0, 5, (*Server).apiVersions},
		{kmsg.CreateTopics, 2, 7, immediately((*Server).createTopics)},
		{kmsg.DeleteTopics, 1, 6, immediately((*Server).deleteTopics)},
		{kmsg.DeleteRecords, 0, 2, immediately((*Server).deleteRecords)},
		{kmsg.InitProducerID, 0, 5, immediately((*Server).initProducerID)},
		{kmsg.OffsetForLeaderEpoch, 2, 4, immediately((*Server).offsetForLeaderEpoch)},
		{kmsg.AddPartitionsToTxn, 0, 3, typed((*Server).addPartitionsToTxn)},
		{kmsg.AddOffsetsToTxn, 0, 4, typed((*Server).addOffsetsToTxn)},
		{kmsg.EndTxn, 0, 4, typed((*Server).endTxn)},
		{kmsg.WriteTxnMarkers, 1, 1, typed((*Server).writeTxnMarkers)},
		{kmsg.TxnOffsetCommit, 0, 4, typed((*Server).txnOffsetCommit)},
		{kmsg.DescribeACLs, 1, 3, immediately((*Server).describeACLs)},
		{kmsg.CreateACLs, 1, 3, immediately((*Server).createACLs)},
		{kmsg.DeleteACLs, 1, 3, immediately((*Server).deleteACLs)},
		{kmsg.DescribeConfigs, 1, 4, immediately((*Server).describeConfigs)},
		{kmsg.AlterConfigs, 0, 2, immediately((*Server).alterConfigs)},
		{kmsg.DescribeLogDirs, 1, 4, immediately((*Server).describeLogDirs)},
		{kmsg.SASLAuthenticate, 0, 2, typed((*Server).saslAuthenticate)},
		{kmsg.CreatePartitions, 0, 3, immediately((*Server).createPartitions)},
		{kmsg.DeleteGroups, 0, 2, immediately((*Server).deleteGroups)},
		{kmsg.ElectLeaders, 0, 2, immediately((*Server).electLeaders)},
		{kmsg.IncrementalAlterConfigs, 0, 1, immediately((*Server).incrementalAlterConfigs)},
		{kmsg.ListPartitionReassignments, 0, 0, immediately((*Server).listPartitionReassignments)},
		{kmsg.OffsetDelete, 0, 0, immediately((*Server).offsetDelete)},
		{kmsg.DescribeClientQuotas, 0, 1, immediately((*Server).describeQuotas)},
		{kmsg.AlterClientQuotas, 0, 1, immediately((*Server).alterQuotas)},
		{kmsg.DescribeUserSCRAMCredentials, 0, 0, immediately((*Server).describeCredentials)},
		{kmsg.AlterUserSCRAMCredentials, 0, 0, immediately((*Server).alterCredentials)},
		{kmsg.DescribeCluster, 0, 2, immediately((*Server).describeCluster)},
		{kmsg.DescribeProducers, 0, 0, immediately((*Server).describeProducers)},
		{kmsg.DescribeTransactions, 0, 0, immediately((*Server).describeTransactions)},
		{kmsg.ListTransactions, 0, 2, immediately((*Server).listTransactions)},
		{kmsg.ListConfigResources, 0, 1, immediately((*Server).listConfigResources)},
		{kmsg.DescribeTopicPartitions, 0, 0, immediately((*Server).describeTopicPartitions)},
		{kmsg.ShareGroupHeartbeat, 1, 1, immediately((*Server).shareGroupHeartbeat)},
		{kmsg.ShareGroupDescribe, 1, 1, immediately((*Server).shareGroupDescribe)},
		{kmsg.ShareFetch, 1, 2, typed((*Server).shareFetch)},
		{kmsg.ShareAcknowledge, 1, 2, immediately((*Server).shareAcknowledge)},
		{kmsg.DescribeShareGroupOffsets, 0, 1, immediately((*Server).describeShareGroupOffsets)},
		{kmsg.AlterShareGroupOffsets, 0, 0, immediately((*Server).alterShareGroupOffsets)},
		{kmsg.DeleteShareGroupOffsets, 0, 0, immediately((*Server).deleteShareGroupOffsets)},
	}

	for _, api := range apis {
		if rights, hasRow := rightsOfRequests[api.key]; hasRow {
			servedAPIs[api.key] = &servedAPI{api, api.key.Name(), rights, sync.OnceValue(api.findLayouts)}
		}
	}
}

// typed returns a handler that calls f with the body of the request, and with an empty response of the same version.
func typed[Req kmsg.Request, Resp kmsg.Response](f func(*Server, *request, Req, Resp) response) func(*Server, *request) response {
	return func(s *Server, r *request) response { return f(s, r, r.body.(Req), r.body.ResponseKind().(Resp)) }
}

// immediately is like [typed], for a function whose response is complete when it returns.
func immediately[Req kmsg.Request, Resp kmsg.Response](f func(*Server, *request, Req, Resp)) func(*Server, *request) response {
	return typed(func(s *Server, r *request, req Req, resp Resp) response {
		f(s, r, req, resp)
		return response{body: resp}
	})
}

// findAPI returns the API with a key. It returns nil if there is none, or if nobody has said which rights it needs.
func findAPI(key kmsg.Key) *servedAPI { return servedAPIs[key] }
