package validation

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/idlekeys"
	"github.com/penstockio/penstock/connectors/lake/internal/config"
	"github.com/penstockio/penstock/connectors/lake/internal/formats"
)

func TestEachKeyHasAConditionOrIsAlwaysInEffect(t *testing.T) {
	// Some of these are refused where they would have no effect.
	// The secrets and the other name of the role share the warning of the key that they go with.
	// format.class has a warning of its own.
	const always = `
		location s3.bucket.name aws.secret.access.key topics.dir buffer.bytes partitioner.max.open.files partitioner.class
		store.kafka.keys store.kafka.headers directory.delim s3.credentials.provider.sts.role.arn
		aws.s3.bucket.name s3.credentials.provider.secret_access_key file.name.template file.max.records format.output.type
		unavailable.value.placeholder format.class`
	conditions := idleKeys(&config.Settings{}, []*formats.Format{{}}, connectapi.RecordShape{})

	undecided, err := idlekeys.Undecided[config.Config](conditions, always)

	if err != nil || len(undecided) > 0 {
		t.Errorf("give these keys a condition, or list them as always in effect: %q (%v)", undecided, err)
	}
}
