package searchtarget

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Hosted services refuse some of the settings that a new index gets by default, and any server may refuse an inherited one. They
// say which, and the request is then repeated with other settings. That needs no privilege, and no list of services. What
// index_settings has set is never changed.

const replicasSetting, autoReplicasSetting = "index.number_of_replicas", "index.auto_expand_replicas"

var (
	// Elastic Serverless decides on shards and replicas itself, and has fixed limits.
	unavailableSettings = regexp.MustCompile(`Settings \[([^\]]+)\] are not available`)

	// A server shows some settings of an index that only it may set, or that came from a plugin which it no longer has.
	unsettable = regexp.MustCompile(`(?:private index|unknown) setting \[([^\]]+)\]`)

	// OpenSearch can demand the same number of copies in each zone, as Amazon's domains with standby do.
	zoneCount = regexp.MustCompile(`multiple of total awareness attributes \[([1-9]\d?)\]`)
)

// refusedSettings returns the settings without which the server may take an index.
func refusedSettings(refusal string) []string {
	if strings.Contains(refusal, "index sort") { // the table no longer has an inherited field, or that has another type
		return []string{"index.sort.field", "index.sort.order", "index.sort.mode", "index.sort.missing"}
	}
	for _, pattern := range []*regexp.Regexp{unavailableSettings, unsettable} {
		if match := pattern.FindStringSubmatch(refusal); match != nil {
			return strings.Split(match[1], ",")
		}
	}
	return nil
}

// adaptSettings changes the settings of an index that the server has refused. It reports whether another attempt may succeed.
// chosen names those that a user has set.
func adaptSettings(settings map[string]any, chosen []string, refusal error) bool {
	if _, isInvalid := errors.AsType[invalidError](refusal); !isInvalid {
		return false
	}

	if refused := refusedSettings(refusal.Error()); refused != nil {
		before := len(settings)
		for _, name := range refused {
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
