package datadir

import "time"

// BackupManifest is the file that a backup has in place of "meta".
const BackupManifest = "backup.json"

// WriteRestored writes the meta file of a directory into which a backup was copied. It begins a new leader epoch, which
// is later than the backup's time even if the clock of this machine is behind.
func (m Meta) WriteRestored(dir string, backupTime time.Time) error {
	return m.WriteRestoredTo(Options{}, dir, backupTime)
}

// WriteRestoredTo is WriteRestored for a directory with options.
func (m Meta) WriteRestoredTo(o Options, dir string, backupTime time.Time) error {
	o.setDefaults()
	m.beginLeaderEpoch(backupTime)
	m.beginLeaderEpoch(o.Now())
	return m.write(o.Disk, dir)
}

// WriteContinued writes the meta file of a directory that lacks no record which anybody has read, so the leader epoch stays.
func (m Meta) WriteContinued(o Options, dir string) error {
	o.setDefaults()
	return m.write(o.Disk, dir)
}

// AsNewCluster returns the meta file of another cluster with the same data.
func (m Meta) AsNewCluster() Meta {
	m.ClusterUUID, m.NodeUUID = newUUID(), newUUID()
	return m
}
