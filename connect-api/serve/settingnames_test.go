package serve

import (
	"context"
	"fmt"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/settingname"
)

func TestMessagesCallSettingsAsEachConfigurationSays(t *testing.T) {
	type config struct {
		Port int `connect:"db.port" doc:"Port."`
	}
	d, err := connectapi.Sink[config]{
		Info:  connectapi.Info{Name: "c"},
		Open:  func(context.Context, config, connectapi.SinkContext) (connectapi.SinkTask, error) { return nil, nil },
		Tasks: connectapi.OneTask[config],
		Validate: func(context.Context, config) error {
			return connectapi.ConfigErrorf("db.port", "check %s", SettingName("db.port"))
		},
	}.Definition()
	if err != nil {
		t.Fatal(err)
	}
	srv := newServer(t.Context(), []*connectapi.Definition{d}, 1<<20)

	for _, c := range []struct{ port, names, want string }{
		{"1", "db.port url.port", "check the URL's port"},
		{"x", "db.port url.port", "Invalid value x for the URL's port"},
		{"1", "", "check db.port"},
		{"x", "", "Invalid value x for configuration db.port"},
	} {
		values := map[string]string{"db.port": c.port, settingname.Key: c.names}
		found, err := srv.Validate(t.Context(), &connectpb.Config{Connector: "c", Values: values})

		if err != nil || !strings.Contains(fmt.Sprint(found), c.want) {
			t.Errorf("got %v and %v, want %q", found, err, c.want)
		}
	}

	tasks, err := d.Tasks(t.Context(), map[string]string{"db.port": "1", settingname.Key: "db.port url.port"}, 1)
	if err != nil || tasks[0][settingname.Key] == "" {
		t.Errorf("the tasks lack the names: %v (%v)", tasks, err)
	}
}
