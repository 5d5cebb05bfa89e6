// Package binlog reads the binary log of a MySQL or MariaDB server as a replica does.
//
// A [Reader] returns events. It verifies their checksums, unpacks compressed transactions, and counts positions beyond
// the 4 GiB that an event's header can express. A [Scanner] on top of it returns whole transactions, since only the end
// of a transaction shows which of its rows were committed.
//
// go-mysql makes the connection and provides the sets of GTIDs. Its BinlogSyncer is not used: it allocates memory for
// every event and value, and unpacks a compressed transaction in one piece.
package binlog
