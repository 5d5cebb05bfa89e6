package lake

import (
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/lake/internal/files"
	"github.com/penstockio/penstock/connectors/lake/internal/store"
)

// The codes of conditions that only this sink has.
const (
	codeDuplicates     = "duplicate-records"
	codeSharedLocation = "location-shared"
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
func (t *task) warnOfOtherConnector(own, other files.Contents) {
	if other.Connector == "" || other.Connector == own.Connector {
		return
	}

	t.Status.Set(dataLoss(codeSharedLocation, connectapi.Subject{Topic: own.Origin.Topic},
		"connector %s has written records of topic %s to the same location, so this connector leaves them out, even if it has "+
			"other transforms. That is harmless if it replaces that connector. Otherwise give each its own location, and reset the offsets",
		other.Connector, own.Origin.Topic))
}

// warnOfDuplicates warns if other files may have the data of one that was just published.
func (t *task) warnOfDuplicates(f *file) {
	switch subject := (connectapi.Subject{Topic: f.Origin.Topic}); {
	case f.Name.UniqueTag != "":
		t.Status.Set(dataLoss(codeDuplicates, subject, "the name of file %s was taken by another file, which may have some of its "+
			"records too. That happens after a copy without extended attributes, or with a second writer", f.Path()))
	case f.RepeatsOffsets:
		t.Status.Set(dataLoss(table.CodeTopicRecreated, subject, "topic %s was restored from a backup or created again, and the files "+
			"already have other records with its offsets. Whatever its source sends a second time is there twice", f.Origin.Topic))
	}
}
