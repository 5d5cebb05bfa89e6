package broker

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// securedCluster is Apache Kafka or this broker, with a connection for each user.
type securedCluster map[string]*comparedBroker

var comparedUsers = []string{"admin", "ann", "bob"}

// The topics, groups and transactional ids of the script. All but the last exist.
var comparedNames = []string{"a", "ab", "b", "ac"}

func logInAll(t *testing.T, addr string, isKafka bool) securedCluster {
	t.Helper()
	cluster := securedCluster{}
	for _, user := range comparedUsers {
		waitFor(t, user+" logs in", func() bool {
			cluster[user] = &comparedBroker{wireClient: dialAddr(t, addr), isKafka: isKafka}
			_, err := cluster[user].sendPlain(user, user+"-secret")
			return err == nil
		})
	}

	admin := cluster["admin"]
	for _, name := range comparedNames[:3] {
		admin.createTopic(name, nil)
	}
	for _, name := range comparedNames[:3] {
		for _, req := range []kmsg.Request{
			&kmsg.OffsetCommitRequest{Version: 8, Group: name, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
				{Topic: "a", Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)},
				{Topic: "b", Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)},
			}},
			&kmsg.InitProducerIDRequest{Version: 4, TransactionalID: &name, TransactionTimeoutMillis: 60_000, ProducerID: -1, ProducerEpoch: -1},
		} {
			waitFor(t, "the coordinators work", func() bool {
				admin.mustRequest(&kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: name})
				admin.mustRequest(&kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: name, CoordinatorType: 1})
				return firstErrorCode(admin.mustRequest(req)) == 0
			})
		}
	}
	return cluster
}

// TestAgainstKafkaWithRules sends the same random changes of rules, passwords and quotas, and requests of all kinds, to this
// broker and to Apache Kafka with its authorizer. docs/operation/security.md lists the input for which they differ on purpose.
func TestAgainstKafkaWithRules(t *testing.T) {
	tier.In(t, tier.Clients)
	kafka := logInAll(t, testenv.StartKafka(t,
		"auto.create.topics.enable=false",
		"offsets.topic.num.partitions=1",
		"transaction.state.log.num.partitions=1",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users=User:admin;User:ANONYMOUS",
		"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
		"inter.broker.listener.name=PLAINTEXT",
		"sasl.enabled.mechanisms=PLAIN",
		"sasl.mechanism.inter.broker.protocol=PLAIN",
		`listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required `+
			`username="admin" password="admin-secret" user_admin="admin-secret" user_ann="ann-secret" user_bob="bob-secret";`,
	), true)

	b := startBrokerWith(t, Config{
		DataDir:   t.TempDir(),
		Listeners: []Listener{{Name: "SASL_PLAINTEXT", Host: "127.0.0.1"}},
		Settings:  map[string]string{superUsers: "User:admin", autoCreateTopics: "false"},
	})
	for _, user := range comparedUsers {
		accesstest.PutUser(t, b.access, access.User{Name: user})
	}
	ours := logInAll(t, b.Addr(), false)

	script := &accessScript{rand.New(rand.NewPCG(testenv.Seed(t), 2))}
	denied, passed := map[kmsg.Key]bool{}, map[kmsg.Key]bool{}
	for i := range testenv.Rounds(1500, 10_000) {
		user, req := script.next()
		want, got := summarize(kafka[user].mustRequest(req)), summarize(ours[user].mustRequest(req))
		key := kmsg.Key(req.Key())

		// In Kafka, all on the cluster also allows to delete each topic, even one for which a rule denies it.
		session := b.access.NewSession(access.Origin{Address: netip.MustParseAddr("127.0.0.1")}, access.Identity{User: user})
		differsOnPurpose := key == kmsg.DeleteTopics && session.IsAllowed(access.Delete, access.Cluster, access.ClusterName)
		if want != got && !differsOnPurpose {
			t.Fatalf("request %d, %s of %s: %s\nKafka: %s\nours:  %s\nthe rules: %v",
				i, key.Name(), user, toJSON(req), want, got, b.access.Rules(func(access.Rule) bool { return true }))
		}

		isDenied := strings.Contains(got, "AUTHORIZATION_FAILED")
		denied[key], passed[key] = denied[key] || isDenied, passed[key] || !isDenied
		if changesAccess(key) && !isDenied {
			kafka["admin"].awaitMetadataChanges()
		}
	}

	neverDenied := []kmsg.Key{
		kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate, kmsg.DescribeCluster, kmsg.ListGroups, kmsg.ListTransactions,
	}
	for _, api := range ours["admin"].mustRequest(kmsg.NewPtrApiVersionsRequest()).(*kmsg.ApiVersionsResponse).ApiKeys {
		if key := kmsg.Key(api.ApiKey); !slices.Contains(neverDenied, key) && !(denied[key] && passed[key]) {
			t.Errorf("the script has not seen %s both denied and allowed", key.Name())
		}
	}
}

func changesAccess(key kmsg.Key) bool {
	return slices.Contains([]kmsg.Key{kmsg.CreateACLs, kmsg.DeleteACLs, kmsg.AlterUserSCRAMCredentials, kmsg.AlterClientQuotas}, key)
}

// summarize returns what a response says about rights, in an order that does not depend on the broker. For requests about
// rules, passwords and quotas that is everything but the messages. For others it is the names, the denials and the allowed
// operations.
func summarize(resp kmsg.Response) string {
	if code := reflect.ValueOf(resp).Elem().FieldByName("ErrorCode"); code.IsValid() && code.Int() == int64(kerr.ClusterAuthorizationFailed.Code) {
		return kerr.ClusterAuthorizationFailed.Message // clients look no further
	}

	key := kmsg.Key(resp.Key())
	isWhole := changesAccess(key) || slices.Contains(
		[]kmsg.Key{kmsg.DescribeACLs, kmsg.DescribeUserSCRAMCredentials, kmsg.DescribeClientQuotas}, key)
	return summarizeValue(reflect.ValueOf(resp), isWhole)
}

func summarizeValue(v reflect.Value, isWhole bool) string {
	var parts []string
	switch v = reflect.Indirect(v); v.Kind() {
	case reflect.Invalid:
		return "null"
	case reflect.Slice:
		for i := range v.Len() {
			parts = append(parts, summarizeValue(v.Index(i), isWhole))
		}
		slices.Sort(parts)
		parts = slices.Compact(parts)
	case reflect.Struct:
		for field, value := range v.Fields() {
			parts = append(parts, summarizeField(field, value, isWhole))
		}
	default:
		return fmt.Sprint(v)
	}

	text := strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), " ")
	isOwn := strings.HasPrefix(text, "Topic=__") || strings.HasPrefix(text, "Topic="+access.DefaultTopic) || strings.Contains(text, "nobody")
	if text == "" || isOwn && v.Kind() == reflect.Struct {
		return ""
	}
	return "{" + text + "}"
}

func summarizeField(field reflect.StructField, value reflect.Value, isWhole bool) string {
	name := field.Name
	switch {
	case strings.HasSuffix(name, "ErrorCode"):
		err := kerr.TypedErrorForCode(int16(value.Int()))
		if err == nil || !isWhole && !strings.Contains(err.Message, "AUTHORIZATION_FAILED") {
			return ""
		}
		return err.Message
	case slices.Contains([]string{"ErrorMessage", "UnknownTags", "ThrottleMillis", "Dirs", "ConfigResources"}, name):
		return ""
	case value.Kind() == reflect.Slice && value.Type().Elem().Kind() == reflect.Struct:
		return summarizeValue(value, isWhole)
	case isWhole || name == "Topic" || name == "Group" || name == "TransactionalID" || strings.HasSuffix(name, "AuthorizedOperations"):
		return name + "=" + summarizeValue(value, isWhole)
	}
	return ""
}

// accessScript makes random requests. Only those about rules, passwords and quotas change anything that is compared.
type accessScript struct{ *rand.Rand }

func choose[T any](s *accessScript, items ...T) T { return items[s.IntN(len(items))] }

func (s *accessScript) name() string { return choose(s, comparedNames...) }

func (s *accessScript) next() (user string, req kmsg.Request) {
	switch s.IntN(100) {
	case 0, 1, 2, 3:
		return "admin", &kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{s.acl(), s.acl()}}
	case 4, 5:
		return "admin", &kmsg.DeleteACLsRequest{Version: 3, Filters: []kmsg.DeleteACLsRequestFilter{s.filter()}}
	}
	requests := slices.Concat(s.aboutAccess(), s.aboutTopics(), s.aboutGroups(), s.aboutShareGroups(), s.aboutTransactions())
	return choose(s, "ann", "ann", "bob", "bob", "admin"), choose(s, requests...)
}

func (s *accessScript) acl() kmsg.CreateACLsRequestCreation {
	resource := choose(s, access.Topic, access.Topic, access.Group, access.TransactionalID, access.Cluster)
	acl := kmsg.CreateACLsRequestCreation{
		ResourceType:        kmsg.ACLResourceType(resource),
		ResourceName:        access.ClusterName,
		ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal:           choose(s, "User:ann", "User:bob", "User:*"),
		Host:                choose(s, "*", "*", "127.0.0.1", "10.0.0.1"),
		Operation:           kmsg.ACLOperation(choose(s, append(resource.Operations(), access.All)...)),
		PermissionType:      choose(s, kmsg.ACLPermissionTypeAllow, kmsg.ACLPermissionTypeAllow, kmsg.ACLPermissionTypeDeny),
	}

	if resource != access.Cluster {
		name, isPrefix := access.ParsePattern(choose(s, "a", "ab", "b", "ac", "a*", "ab*", "*"))
		if acl.ResourceName = name; isPrefix {
			acl.ResourcePatternType = kmsg.ACLResourcePatternTypePrefixed
		}
	}
	return acl
}

func (s *accessScript) filter() kmsg.DeleteACLsRequestFilter {
	acl := s.acl()
	return kmsg.DeleteACLsRequestFilter{
		ResourceType:        choose(s, acl.ResourceType, kmsg.ACLResourceTypeAny),
		ResourceName:        choose(s, &acl.ResourceName, &acl.ResourceName, nil),
		ResourcePatternType: choose(s, acl.ResourcePatternType, kmsg.ACLResourcePatternTypeAny, kmsg.ACLResourcePatternTypeMatch),
		Principal:           choose(s, &acl.Principal, nil),
		Host:                choose(s, &acl.Host, nil, nil),
		Operation:           choose(s, acl.Operation, kmsg.ACLOperationAny, kmsg.ACLOperationAny),
		PermissionType:      choose(s, acl.PermissionType, kmsg.ACLPermissionTypeAny),
	}
}

func (s *accessScript) aboutAccess() []kmsg.Request {
	f, user := s.filter(), choose(s, "carl", "dora")
	credentials := &kmsg.AlterUserSCRAMCredentialsRequest{}
	for range choose(s, 1, 1, 1, 2) {
		if s.IntN(3) == 0 {
			credentials.Deletions = append(credentials.Deletions,
				kmsg.AlterUserSCRAMCredentialsRequestDeletion{Name: user, Mechanism: choose[int8](s, 1, 2)})
			continue
		}
		credentials.Upsertions = append(credentials.Upsertions, kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
			Name:           choose(s, "carl", "carl", "dora", ""),
			Mechanism:      choose[int8](s, 1, 1, 2, 2, 3),
			Iterations:     choose[int32](s, 4096, 8192, 16384, 4095, 16385),
			Salt:           []byte("salt"),
			SaltedPassword: make([]byte, 32),
		})
	}

	// These quotas are for nobody who sends requests here.
	entity := choose(s,
		[]kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: &user}},
		[]kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: &user}, {Type: "client-id"}},
		[]kmsg.AlterClientQuotasRequestEntryEntity{{Type: "client-id", Name: new("app")}, {Type: "user"}},
		[]kmsg.AlterClientQuotasRequestEntryEntity{{Type: "ip", Name: new("10.0.0.1")}},
		[]kmsg.AlterClientQuotasRequestEntryEntity{{Type: "ip", Name: new("10.0.0.1")}, {Type: "user"}},
		[]kmsg.AlterClientQuotasRequestEntryEntity{{Type: "tenant", Name: &user}},
	)
	op := kmsg.AlterClientQuotasRequestEntryOp{
		Key:    choose(s, "producer_byte_rate", "request_percentage", "connection_creation_rate", "speed"),
		Value:  choose(s, 1000, 2000, 1.5, -1),
		Remove: s.IntN(4) == 0,
	}
	component := choose(s,
		kmsg.DescribeClientQuotasRequestComponent{EntityType: "user", Match: &user},
		kmsg.DescribeClientQuotasRequestComponent{EntityType: "client-id", MatchType: kmsg.QuotasMatchTypeDefault},
		kmsg.DescribeClientQuotasRequestComponent{EntityType: choose(s, "client-id", "ip"), MatchType: kmsg.QuotasMatchTypeAny},
	)

	return []kmsg.Request{
		&kmsg.CreateACLsRequest{Version: 2, Creations: []kmsg.CreateACLsRequestCreation{s.acl()}},
		&kmsg.DeleteACLsRequest{Version: 2, Filters: []kmsg.DeleteACLsRequestFilter{f}},
		&kmsg.DescribeACLsRequest{
			Version: 3, ResourceType: f.ResourceType, ResourceName: f.ResourceName, ResourcePatternType: f.ResourcePatternType,
			Principal: f.Principal, Host: f.Host, Operation: f.Operation, PermissionType: f.PermissionType,
		},
		credentials,
		&kmsg.DescribeUserSCRAMCredentialsRequest{Users: []kmsg.DescribeUserSCRAMCredentialsRequestUser{{Name: user}, {Name: "dora"}}},
		&kmsg.AlterClientQuotasRequest{
			Version: 1, ValidateOnly: s.IntN(5) == 0,
			Entries: []kmsg.AlterClientQuotasRequestEntry{{Entity: entity, Ops: []kmsg.AlterClientQuotasRequestEntryOp{op}}},
		},
		&kmsg.DescribeClientQuotasRequest{Version: 1, Strict: s.IntN(2) == 0, Components: []kmsg.DescribeClientQuotasRequestComponent{component}},
	}
}

func (s *accessScript) aboutTopics() []kmsg.Request {
	topic, first := s.name(), []int32{0}
	records, _ := new(batch.Builder).Add(batch.Record{Time: time.Now().UnixMilli()}).Build()
	resource, name := kmsg.ConfigResourceTypeTopic, topic
	if s.IntN(3) == 0 {
		resource, name = kmsg.ConfigResourceTypeBroker, "1"
	}

	return []kmsg.Request{
		newProduceRequest(9, -1, topic, records),
		newFetchRequest(topic, 0, 0),
		&kmsg.ListOffsetsRequest{Version: 7, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{
			{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: -1}}},
		}},
		&kmsg.OffsetForLeaderEpochRequest{Version: 4, ReplicaID: -1, Topics: []kmsg.OffsetForLeaderEpochRequestTopic{
			{Topic: topic, Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: -1}}},
		}},
		&kmsg.MetadataRequest{Version: 9, IncludeTopicAuthorizedOperations: true, IncludeClusterAuthorizedOperations: true},
		&kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}},
		&kmsg.DescribeTopicPartitionsRequest{ResponsePartitionLimit: 10, Topics: []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: topic}}},
		&kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: topic, Partitions: first}}},
		&kmsg.CreateTopicsRequest{Version: 7, ValidateOnly: true, TimeoutMillis: 10_000, Topics: []kmsg.CreateTopicsRequestTopic{
			{Topic: topic, NumPartitions: 1, ReplicationFactor: 1},
		}},
		&kmsg.CreatePartitionsRequest{Version: 3, ValidateOnly: true, TimeoutMillis: 10_000, Topics: []kmsg.CreatePartitionsRequestTopic{
			{Topic: topic, Count: 2},
		}},
		&kmsg.DeleteTopicsRequest{Version: 5, TimeoutMillis: 10_000, TopicNames: []string{"ac"}},
		&kmsg.DeleteRecordsRequest{Version: 2, TimeoutMillis: 10_000, Topics: []kmsg.DeleteRecordsRequestTopic{
			{Topic: topic, Partitions: make([]kmsg.DeleteRecordsRequestTopicPartition, 1)},
		}},
		&kmsg.DescribeConfigsRequest{Version: 4, Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: resource, ResourceName: name}}},
		&kmsg.AlterConfigsRequest{Version: 2, ValidateOnly: true, Resources: []kmsg.AlterConfigsRequestResource{
			{ResourceType: resource, ResourceName: name},
		}},
		&kmsg.IncrementalAlterConfigsRequest{Version: 1, ValidateOnly: true, Resources: []kmsg.IncrementalAlterConfigsRequestResource{
			{ResourceType: resource, ResourceName: name},
		}},
		&kmsg.ListConfigResourcesRequest{Version: 1},
		&kmsg.DescribeLogDirsRequest{Version: 4},
		&kmsg.DescribeClusterRequest{IncludeClusterAuthorizedOperations: true},
		&kmsg.ListPartitionReassignmentsRequest{TimeoutMillis: 10_000},
		&kmsg.ElectLeadersRequest{Version: 2, TimeoutMillis: 10_000, Topics: []kmsg.ElectLeadersRequestTopic{{Topic: topic, Partitions: first}}},
	}
}

func (s *accessScript) aboutGroups() []kmsg.Request {
	group, topic := s.name(), s.name()
	return []kmsg.Request{
		&kmsg.FindCoordinatorRequest{Version: 4, CoordinatorType: choose[int8](s, 0, 1), CoordinatorKeys: []string{group}},
		&kmsg.JoinGroupRequest{Version: 7, Group: group, SessionTimeoutMillis: 1}, // too short to be accepted
		&kmsg.SyncGroupRequest{Version: 4, Group: group, MemberID: "m"},
		&kmsg.HeartbeatRequest{Version: 4, Group: group, MemberID: "m"},
		&kmsg.LeaveGroupRequest{Version: 2, Group: group, MemberID: "m"},
		&kmsg.DescribeGroupsRequest{Version: 5, Groups: []string{group}, IncludeAuthorizedOperations: true},
		&kmsg.ListGroupsRequest{Version: 4},
		&kmsg.DeleteGroupsRequest{Version: 2, Groups: []string{"ac"}},
		&kmsg.OffsetCommitRequest{Version: 8, Group: group, Generation: 5, MemberID: "m", Topics: []kmsg.OffsetCommitRequestTopic{
			{Topic: topic, Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)},
		}},
		&kmsg.OffsetFetchRequest{Version: 7, Group: group},
		&kmsg.OffsetFetchRequest{Version: 7, Group: group, Topics: []kmsg.OffsetFetchRequestTopic{{Topic: topic, Partitions: []int32{0}}}},
		&kmsg.OffsetDeleteRequest{Group: choose(s, "a", "b"), Topics: []kmsg.OffsetDeleteRequestTopic{
			{Topic: choose(s, "ab", "ac"), Partitions: make([]kmsg.OffsetDeleteRequestTopicPartition, 1)},
		}},
	}
}

func (s *accessScript) aboutShareGroups() []kmsg.Request {
	group, topic, member := s.name(), s.name(), "AAAAAAAAAAAAAAAAAAAAAg"
	return []kmsg.Request{
		&kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: group, MemberID: member, MemberEpoch: 5, SubscribedTopicNames: []string{topic}},
		&kmsg.ShareFetchRequest{Version: 2, GroupID: &group, MemberID: &member, ShareSessionEpoch: 5},
		&kmsg.ShareAcknowledgeRequest{Version: 2, GroupID: &group, MemberID: &member, ShareSessionEpoch: 5},
		&kmsg.ShareGroupDescribeRequest{Version: 1, GroupIDs: []string{group}},
		&kmsg.DescribeShareGroupOffsetsRequest{Version: 1, Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group}}},
		&kmsg.AlterShareGroupOffsetsRequest{GroupID: choose(s, "a", "b")}, // no share groups, so nothing changes
		&kmsg.DeleteShareGroupOffsetsRequest{GroupID: group},
		&kmsg.DescribeConfigsRequest{Version: 4, Resources: []kmsg.DescribeConfigsRequestResource{
			{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group},
		}},
	}
}

func (s *accessScript) aboutTransactions() []kmsg.Request {
	const noProducer = 999_999
	id, group, topic := s.name(), s.name(), s.name()
	return []kmsg.Request{
		&kmsg.InitProducerIDRequest{Version: 4, ProducerID: -1, ProducerEpoch: -1},
		&kmsg.InitProducerIDRequest{Version: 4, TransactionalID: &id, ProducerID: -1, ProducerEpoch: -1}, // without a timeout
		&kmsg.AddPartitionsToTxnRequest{Version: 3, TransactionalID: id, ProducerID: noProducer, Topics: []kmsg.AddPartitionsToTxnRequestTopic{
			{Topic: topic, Partitions: []int32{0}},
		}},
		&kmsg.AddOffsetsToTxnRequest{Version: 3, TransactionalID: id, ProducerID: noProducer, Group: group},
		&kmsg.TxnOffsetCommitRequest{
			Version: 3, TransactionalID: id, ProducerID: noProducer, Group: group, Generation: 5, MemberID: "m",
			Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: topic, Partitions: make([]kmsg.TxnOffsetCommitRequestTopicPartition, 1)}},
		},
		&kmsg.EndTxnRequest{Version: 3, TransactionalID: id, ProducerID: noProducer},
		&kmsg.WriteTxnMarkersRequest{Version: 1, Markers: []kmsg.WriteTxnMarkersRequestMarker{
			{ProducerID: noProducer, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "ac", Partitions: []int32{0}}}},
		}},
		&kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{id}},
		&kmsg.ListTransactionsRequest{},
	}
}
