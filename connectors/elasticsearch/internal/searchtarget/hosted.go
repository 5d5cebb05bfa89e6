package searchtarget

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Hosted services refuse some of the settings that a new index gets by default, and say which. The request is then repeated with
// other ones. That needs no privilege, and no list of services. What a user has set is never changed.

const replicasSetting, autoReplicasSetting = "index.number_of_replicas", "index.auto_expand_replicas"

var (
	// Elastic Serverless decides on shards and replicas itself, and has fixed limits.
	unavailableSettings = regexp.MustCompile(`Settings \[([^\]]+)\] are not available`)

	// OpenSearch can demand the same number of copies in each zone, as Amazon's domains with standby do.
	zoneCount = regexp.MustCompile(`multiple of total awareness attributes \[([1-9]\d?)\]`)
)

// adaptSettings changes the settings of an index that the server has refused. It reports whether another attempt may succeed.
// chosen names those that a user has set.
func adaptSettings(settings map[string]any, chosen []string, refusal error) bool {
	if _, isInvalid := errors.AsType[invalidError](refusal); !isInvalid {
		return false
	}

	if match := unavailableSettings.FindStringSubmatch(refusal.Error()); match != nil {
		before := len(settings)
		for name := range strings.SplitSeq(match[1], ",") {
			if name = strings.TrimSpace(name); !slices.Contains(chosen, name) {
				delete(settings, name)
			}
		}
		return len(settings) < before
	}

	match := zoneCount.FindStringSubmatch(refusal.Error())
	if match == nil || slices.Contains(chosen, replicasSetting) || slices.Contains(chosen, autoReplicasSetting) {
		return false
	}
	zones, _ := strconv.Atoi(match[1])
	replicas, _ := strconv.Atoi(fmt.Sprint(settings[replicasSetting])) // the number that a successor inherits, or 0
	wanted := (replicas/zones+1)*zones - 1

	isNew := settings[replicasSetting] != wanted
	settings[replicasSetting], settings[autoReplicasSetting] = wanted, false
	return isNew
}
