package remoting

import (
	"github.com/penstockio/penstock/broker/internal/remoting/wire"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
)

const (
	clusterName = "DefaultCluster" // RocketMQ's default, which scripts for mqadmin name
	brokerName  = "penstock"
	regionName  = "DefaultRegion"

	// A producer that finds no route for its topic takes that of templateTopic. It then uses at most templateQueues.
	templateTopic  = "TBW102"
	templateQueues = 8

	// traceTopic is where clients send their traces, if that is switched on.
	traceTopic = "RMQ_SYS_TRACE_TOPIC"
)

// queueData is the part of a route that describes a topic.
type queueData struct {
	BrokerName  string `json:"brokerName"`
	ReadQueues  int32  `json:"readQueueNums"`
	WriteQueues int32  `json:"writeQueueNums"`
	Permission  int    `json:"perm"`
}

// permissions has the bits for each value of rocketmq.permission.
var permissions = map[string]int{
	"R":  wire.PermissionRead,
	"W":  wire.PermissionWrite,
	"RW": wire.PermissionRead | wire.PermissionWrite,
}

func queueDataOf(t *topic.Topic) queueData {
	return queueData{brokerName, t.Partitions(), t.WritablePartitions, permissions[t.Config.RocketMQPermission]}
}

// getRoute tells a client that this broker has a topic, and with how many queues.
func (s *Server) getRoute(r *request) error {
	queues, err := s.queuesInRoute(r, r.Fields["topic"])
	if err != nil {
		return err
	}
	return r.succeedWithJSON(object{
		"queueDatas":        []queueData{queues},
		"brokerDatas":       []object{r.brokerData()},
		"filterServerTable": object{},
	})
}

func (s *Server) queuesInRoute(r *request, given string) (queueData, error) {
	planned := func(queues int32) queueData { return queueData{brokerName, queues, queues, permissions["RW"]} }
	if given == templateTopic && s.config.CreatesTopics {
		return planned(templateQueues), nil
	}
	if given == clusterName && s.Topics.Get(given) == nil { // tools find the brokers of a cluster by this route
		return planned(0), nil
	}

	name, err := r.topicName(given, access.Describe)
	if err != nil {
		return queueData{}, err
	}
	if t := s.Topics.Get(name.stored); t != nil {
		return queueDataOf(t), nil
	}

	// A consumer asks for its retry topic before its first heartbeat creates that, and would not ask again for 30
	// seconds.
	if name.retryOf != "" || given == traceTopic && s.config.CreatesTopics {
		return planned(1), nil
	}
	return queueData{}, errNoTopic(name)
}

// brokerData describes the broker. It is a master, so its id is 0.
func (r *request) brokerData() object {
	return object{"cluster": clusterName, "brokerName": brokerName, "brokerAddrs": object{"0": r.conn.brokerAddress()}}
}

// messageQueue names a queue in JSON.
type messageQueue struct {
	BrokerName string `json:"brokerName"`
	QueueID    int64  `json:"queueId"`
	Topic      string `json:"topic"`
}
