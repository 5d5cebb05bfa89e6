package lake

import (
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/lake/internal/store"
)

// The codes of conditions that only this sink has.
const (
	codeDuplicates     = "duplicate-records"
	codeSharedLocation = "location-shared"
	codeMixedTypes     = "mixed-types"
)

func dataLoss(code string, subject connectapi.Subject, format string, args ...any) connectapi.Condition {
	return connectapi.Condition{
		Code:     code,
		Subject:  subject,
		Severity: connectapi.SeverityDataLoss,
		Message:  fmt.Sprintf(format, args...),
	}
}

// watchFolder warns if the lake is a local folder that was removed. The next file makes it again, which would hide that.
func (t *task) watchFolder() {
	if local, ok := t.store.(*store.Local); ok && local.WasRemoved() {
		t.warnOfLostFolder(local, "was removed while the connector ran")
	}
}

// warnOfMissingFolder warns if the lake is a local folder that does not exist, although records were committed.
func (t *task) warnOfMissingFolder(committed connectapi.Offsets) {
	local, isLocal := t.store.(*store.Local)
	if t.watchFolder(); !isLocal || local.Exists() {
		return
	}

	for _, offset := range committed {
		if offset > 0 {
			t.warnOfLostFolder(local, "did not exist, although the connector has committed offsets, as when a disk is not mounted")
			return
		}
	}
}

func (t *task) warnOfLostFolder(local *store.Local, what string) {
	t.Status.Set(dataLoss(table.CodeTargetLost, connectapi.Subject{Table: local.Root()},
		"folder %s %s. The lake lacks the earlier records. To write them again, reset the offsets", local.Root(), what))
}

// warnOfOtherConnector warns if a file that stands for records of this connector was written by another one.
func (t *task) warnOfOtherConnector(own, other contents) {
	if other.connector == "" || other.connector == own.connector {
		return
	}

	t.Status.Set(dataLoss(codeSharedLocation, connectapi.Subject{Topic: own.origin.Topic},
		"connector %s has written records of topic %s to the same location, so this connector leaves them out, even if it has "+
			"other transforms. That is harmless if it replaces that connector. Otherwise give each its own location, and reset the offsets",
		other.connector, own.origin.Topic))
}

// warnOfDuplicates warns if other files may have the data of one that was just published.
func (t *task) warnOfDuplicates(f *file) {
	switch subject := (connectapi.Subject{Topic: f.origin.Topic}); {
	case f.name.uniqueTag != "":
		t.Status.Set(dataLoss(codeDuplicates, subject, "the name of file %s was taken by another file, which may have some of its "+
			"records too. That happens after a copy without extended attributes, or with a second writer", f.pathOf(f.parts[0])))
	case f.repeatsOffsets:
		t.Status.Set(dataLoss(table.CodeTopicRecreated, subject, "topic %s was restored from a backup or created again, and the files "+
			"already have other records with its offsets. Whatever its source sends a second time is there twice", f.origin.Topic))
	}
}

// warnOfChangedType warns of the first record of each topic that does not fit the columns of the earlier ones.
func (m *rowMaker) warnOfChangedType(origin connectapi.Origin) {
	if subject := (connectapi.Subject{Topic: origin.Topic}); !m.status.Has(codeMixedTypes, subject) {
		m.status.Set(connectapi.Condition{
			Code:     codeMixedTypes,
			Subject:  subject,
			Severity: connectapi.SeverityWarning,
			Message: fmt.Sprintf("the JSON at offset %d of %s-%d does not fit the columns of other records, so the files have different "+
				"columns. If that happens often, give the records a schema or set infer.columns=false",
				origin.Offset, origin.Topic, origin.Partition),
		})
	}
}
