// Package datadir has the commands log, restore and tier. They check, repair and restore the data of a broker, and need no
// running server.
package datadir
