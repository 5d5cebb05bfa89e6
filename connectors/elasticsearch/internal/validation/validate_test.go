package validation

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/internal/test/shapetest"
)

func settingsOf(t *testing.T, values map[string]string) *config.Settings {
	t.Helper()
	values["connection.url"] = "http://127.0.0.1:1"
	definition, definitionErr := connectapi.ConfigOf[config.Config]()
	cfg, decodeErr := connectapi.DecodeConfig[config.Config](definition, values)
	set, err := config.Check(cfg, shapetest.Of(values))
	if err := errors.Join(definitionErr, decodeErr, err); err != nil {
		t.Fatal(err)
	}
	return set
}

func TestValidationWarnsOfDeletesThatCanNotHappen(t *testing.T) {
	const unwrap = "transforms=u transforms.u.type=io.debezium.transforms.ExtractNewRecordState "
	for more, warns := range map[string]bool{
		"key.ignore=true": true,
		unwrap:            false,
		unwrap + "transforms.u.drop.tombstones=true":                   true,
		unwrap + "transforms.u.drop.tombstones=false":                  false,
		unwrap + "transforms.u.delete.handling.mode=rewrite":           true,
		unwrap + "transforms.u.delete.handling.mode=none":              false,
		unwrap + "transforms.u.delete.tombstone.handling.mode=rewrite": true,
	} {
		values := map[string]string{"behavior.on.null.values": "DELETE"}
		for pair := range strings.FieldsSeq(more) {
			key, value, _ := strings.Cut(pair, "=")
			values[key] = value
		}

		if (warnOfMissingDeletes(settingsOf(t, values)) != nil) != warns {
			t.Errorf("%s: want a warning: %v", more, warns)
		}
	}
}

func TestSettingsThatLeaveOldDocumentsGetAWarning(t *testing.T) {
	for want, settings := range map[string]map[string]string{
		"an index for each period": {"transforms": "t", "transforms.t.type": "TimestampRouter"},
		"no task can warn": {
			"write.method": "UPSERT", "value.converter.schemas.enable": "false",
			"transforms": "t", "transforms.t.type": "ExtractNewRecordState",
		},
	} {
		if got := fmt.Sprint(warnOfDuplicatesAndLoss(settingsOf(t, settings))); !strings.Contains(got, want) {
			t.Errorf("%q does not say %q", got, want)
		}
	}
}
