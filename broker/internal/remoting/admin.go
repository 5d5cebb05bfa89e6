package remoting

import (
	"encoding/json"
	"fmt"

	"github.com/penstockio/penstock/internal/access"
)

// getClusterInfo describes a cluster with one broker.
func (s *Server) getClusterInfo(r *request) error {
	return r.succeedWithJSON(object{
		"brokerAddrTable":  object{brokerName: r.brokerData()},
		"clusterAddrTable": object{clusterName: []string{brokerName}},
	})
}

// getRuntimeInfo returns the entries without which mqadmin's clusterList fails. The broker's figures are in its
// metrics.
func (s *Server) getRuntimeInfo(r *request) error {
	if err := r.require(access.Describe, access.Cluster, access.ClusterName); err != nil {
		return err
	}

	table := object{"brokerVersionDesc": brokerName, "brokerActive": "true"}
	for _, rate := range []string{"putTps", "getTransferredTps", "getTransferedTps"} { // the last one is that of 4.9
		table[rate] = "NaN"
	}
	for _, figure := range []string{
		"sendThreadPoolQueueSize", "sendThreadPoolQueueHeadWaitTimeMills", "pageCacheLockTimeMills",
		"pullThreadPoolQueueSize", "pullThreadPoolQueueHeadWaitTimeMills",
	} {
		table[figure] = "N" // as mqadmin writes for what it does not know
	}
	return r.succeedWithJSON(object{"table": table})
}

// offsetTable is a response that has a value for each of some queues. RocketMQ writes the keys of this map as objects,
// which JSON does not allow, and its clients read nothing else.
type offsetTable struct{ entries []byte }

// add adds a queue. The value is a number, or an object of numbers.
func (t *offsetTable) add(topicName string, index int32, value any) {
	if len(t.entries) > 0 {
		t.entries = append(t.entries, ',')
	}

	key, _ := json.Marshal(messageQueue{brokerName, int64(index), topicName}) // neither can fail
	encoded, _ := json.Marshal(value)
	t.entries = fmt.Appendf(t.entries, "%s:%s", key, encoded)
}

func (t *offsetTable) encode() []byte { return fmt.Appendf(nil, `{"offsetTable":{%s}}`, t.entries) }
