package datadir

import (
	"time"

	"github.com/penstockio/penstock/broker/disk"
)

// BackupManifest is the file that a backup has in place of "meta".
const BackupManifest = "backup.json"

// WriteRestored writes the meta file of a directory into which a backup was copied. It begins a new leader epoch, which
// is later than the backup's time even if the clock of this machine is behind.
func (m Meta) WriteRestored(dir string, backupTime time.Time) error {
	m.beginLeaderEpoch(backupTime)
	m.beginLeaderEpoch(time.Now())
	return m.write(disk.OS{}, dir)
}

// AsNewCluster returns the meta file of another cluster with the same data.
func (m Meta) AsNewCluster() Meta {
	m.ClusterUUID, m.NodeUUID = newUUID(), newUUID()
	return m
}
