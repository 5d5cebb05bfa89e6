package kafka

import (
	"encoding/base64"
	"strconv"
)

// TopicID returns a topic's id as Kafka's tools print it, or "" if the cluster has no topic ids.
func TopicID(id [16]byte) string {
	if id == [16]byte{} {
		return ""
	}
	return base64.RawURLEncoding.EncodeToString(id[:])
}

// minRestoreEpoch divides leader epochs into two kinds. Higher ones come from a bundled broker whose data was restored
// from a backup or repaired: it uses the time of that, in seconds since 2025. Lower ones are those of a Kafka cluster,
// which counts leader elections and never gets that far.
const minRestoreEpoch = 1_000_000

// RestoreEpoch returns the leader epoch of a record if it stands for a restored log, and 0 otherwise.
//
// On a Kafka cluster the leader epoch changes with every election, while records keep their offsets. The bundled broker
// changes it only when it may give offsets once more that it gave before.
func RestoreEpoch(leaderEpoch int32) int32 {
	if leaderEpoch < minRestoreEpoch {
		return 0
	}
	return leaderEpoch
}

// TopicHistory returns a name for the history of a topic that a record's offset belongs to: the topic's id, and the
// epoch of a restored log. Equal offsets of a partition are the same record only if their histories are equal.
func TopicHistory(topicID string, restoreEpoch int32) string {
	if topicID == "" || restoreEpoch == 0 {
		return topicID
	}
	return topicID + "/" + strconv.Itoa(int(restoreEpoch))
}
