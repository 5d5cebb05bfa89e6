package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/access"
)

// right is an operation on a type of resources.
type right struct {
	op       access.Operation
	resource access.ResourceType
}

var (
	readTopic            = right{access.Read, access.Topic}
	writeTopic           = right{access.Write, access.Topic}
	createTopic          = right{access.Create, access.Topic}
	deleteTopic          = right{access.Delete, access.Topic}
	alterTopic           = right{access.Alter, access.Topic}
	describeTopic        = right{access.Describe, access.Topic}
	describeTopicConfigs = right{access.DescribeConfigs, access.Topic}
	alterTopicConfigs    = right{access.AlterConfigs, access.Topic}

	readGroup            = right{access.Read, access.Group}
	deleteGroup          = right{access.Delete, access.Group}
	describeGroup        = right{access.Describe, access.Group}
	describeGroupConfigs = right{access.DescribeConfigs, access.Group}
	alterGroupConfigs    = right{access.AlterConfigs, access.Group}

	writeTransactionalID    = right{access.Write, access.TransactionalID}
	describeTransactionalID = right{access.Describe, access.TransactionalID}

	alterCluster           = right{access.Alter, access.Cluster}
	describeCluster        = right{access.Describe, access.Cluster}
	describeClusterConfigs = right{access.DescribeConfigs, access.Cluster}
	alterClusterConfigs    = right{access.AlterConfigs, access.Cluster}
	writeIdempotently      = right{access.IdempotentWrite, access.Cluster}
)

// rightsOfRequests has the rights that each kind of request asks for, as in Kafka. A request without a row is refused, and a
// handler gets no right that its row lacks. The handlers ask, since each answers a denial in its own way.
var rightsOfRequests = map[kmsg.Key][]right{
	// These need no rights, and the first three no login.
	kmsg.ApiVersions:      {},
	kmsg.SASLHandshake:    {},
	kmsg.SASLAuthenticate: {},
	kmsg.DescribeCluster:  {},

	kmsg.Produce:              {writeTopic, writeTransactionalID},
	kmsg.Fetch:                {readTopic},
	kmsg.ListOffsets:          {describeTopic},
	kmsg.OffsetForLeaderEpoch: {describeTopic},
	kmsg.DescribeProducers:    {readTopic},

	// Who may create on the cluster may create any topic.
	kmsg.Metadata:                {describeTopic, createTopic},
	kmsg.CreateTopics:            {createTopic},
	kmsg.DeleteTopics:            {deleteTopic},
	kmsg.DeleteRecords:           {deleteTopic},
	kmsg.CreatePartitions:        {alterTopic},
	kmsg.DescribeTopicPartitions: {describeTopic},

	kmsg.FindCoordinator: {describeGroup, describeTransactionalID},
	kmsg.JoinGroup:       {readGroup},
	kmsg.SyncGroup:       {readGroup},
	kmsg.Heartbeat:       {readGroup},
	kmsg.LeaveGroup:      {readGroup},
	kmsg.DescribeGroups:  {describeGroup},
	kmsg.ListGroups:      {describeGroup}, // who may describe the cluster sees all
	kmsg.DeleteGroups:    {deleteGroup},
	kmsg.OffsetCommit:    {readGroup, readTopic},
	kmsg.OffsetFetch:     {describeGroup, describeTopic},
	kmsg.OffsetDelete:    {deleteGroup, readTopic},

	kmsg.ShareGroupHeartbeat:       {readGroup, describeTopic},
	kmsg.ShareGroupDescribe:        {describeGroup},
	kmsg.ShareFetch:                {readGroup, readTopic},
	kmsg.ShareAcknowledge:          {readGroup, readTopic},
	kmsg.DescribeShareGroupOffsets: {describeGroup, describeTopic},
	kmsg.AlterShareGroupOffsets:    {readGroup, readTopic},
	kmsg.DeleteShareGroupOffsets:   {deleteGroup, readTopic},

	kmsg.InitProducerID:       {writeTransactionalID, writeIdempotently}, // or, without the former, writing to any topic
	kmsg.AddPartitionsToTxn:   {writeTransactionalID, writeTopic},
	kmsg.AddOffsetsToTxn:      {writeTransactionalID, readGroup},
	kmsg.TxnOffsetCommit:      {writeTransactionalID, readGroup, readTopic},
	kmsg.EndTxn:               {writeTransactionalID},
	kmsg.WriteTxnMarkers:      {alterCluster},
	kmsg.DescribeTransactions: {describeTransactionalID},
	kmsg.ListTransactions:     {describeTransactionalID},

	kmsg.DescribeConfigs:            {describeTopicConfigs, describeGroupConfigs, describeClusterConfigs},
	kmsg.AlterConfigs:               {alterTopicConfigs, alterGroupConfigs, alterClusterConfigs},
	kmsg.IncrementalAlterConfigs:    {alterTopicConfigs, alterGroupConfigs, alterClusterConfigs},
	kmsg.ListConfigResources:        {describeClusterConfigs},
	kmsg.DescribeLogDirs:            {describeCluster},
	kmsg.ListPartitionReassignments: {describeCluster},
	kmsg.ElectLeaders:               {alterCluster},

	kmsg.DescribeACLs:                 {describeCluster},
	kmsg.CreateACLs:                   {alterCluster},
	kmsg.DeleteACLs:                   {alterCluster},
	kmsg.DescribeUserSCRAMCredentials: {describeCluster},
	kmsg.AlterUserSCRAMCredentials:    {alterCluster},
	kmsg.DescribeClientQuotas:         {describeClusterConfigs},
	kmsg.AlterClientQuotas:            {alterClusterConfigs},
}
