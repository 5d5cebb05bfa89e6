package compat

import (
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/penstockio/penstock/broker"
	"github.com/penstockio/penstock/internal/access/login"
	"github.com/penstockio/penstock/internal/access/servertls"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/runtime/kafka"
)

func TestSettingsOfNodesAreKept(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	current := facts{}
	for _, command := range []string{"server", "broker", "worker"} {
		printed := strings.ReplaceAll(penstock(t, command, "--print-config"), binaries(t), "BIN")
		for _, line := range strings.Split(printed, "\n") {
			if name, value, isSetting := strings.Cut(line, "="); isSetting && !strings.HasPrefix(line, "#") {
				current[command+" "+name] = strconv.Quote(value)
			}
		}
	}
	addUnprintedSettings(current)
	addTopicSettings(t, current)

	expectKept(t, "settings.txt", current)
}

// addUnprintedSettings adds the settings that --print-config shows only if they are set.
func addUnprintedSettings(current facts) {
	for subject, names := range map[string][]string{
		"broker security": broker.SecurityKeys,
		"listener TLS":    servertls.Keys,
		"listener tokens": login.TokenKeys,
	} {
		for _, name := range names {
			current.add(subject + " " + name)
		}
	}

	for _, client := range []string{"producer", "consumer", "admin"} {
		for _, key := range kafka.ClientKeys(client) {
			current.add("client " + client + "." + key.Name)
		}
	}
}

// addTopicSettings adds the settings of a new topic.
func addTopicSettings(t *testing.T, current facts) {
	server := testenv.NewPenstock(t, nil)
	server.Start(t)
	admin := kadm.NewClient(newClient(t, server))
	_, err := admin.CreateTopic(t.Context(), 1, 1, nil, "new")
	check(t, err)

	described, err := admin.DescribeTopicConfigs(t.Context(), "new")
	check(t, err)
	for _, setting := range described[0].Configs {
		current["topic "+setting.Key] = strconv.Quote(setting.MaybeValue())
	}
}
