// Package access decides who may do what, for every interface of a server: Kafka's protocol, REST and the local socket.
//
// A [Store] holds users, rules and quotas. An interface turns each client into a [Session], and each request into an
// operation on a resource. The session says whether that is allowed:
//
//  1. A session that has ended, because its user was disabled or got another password, may do nothing.
//  2. A super user may do everything.
//  3. If a rule for one of the session's subjects denies the operation, it is denied.
//  4. If one allows it, it is allowed. For the workers' own group and topics that must be a rule with the exact name.
//  5. Otherwise it is denied.
//
// A store without any record is open: whoever is served may do everything. Servers then listen only on loopback addresses, and
// serve only some users of their machine. [Store.OriginOf] finds out who a client is, and the session of any other user has ended.
//
// The store keeps nothing on disk itself. It appends its changes as records to a [Log], which is a compacted topic, and
// gets them back through [Store.Apply]. docs/internals/formats/access.md describes the records.
//
// The packages below this one are these:
//
//	login      turns passwords, tokens and certificates into sessions
//	audit      the file of failed logins, denials and changes
//	servertls  the certificates of listeners, which are read again when they change
//	localsocket  the socket through which the owner of the data directory may do everything
//	admission  limits the connections of a listener
//
// # Invariants
//
//	I1  A change applies to the first check after the change has returned.
//	I2  A change is in the audit log before it is in the Log. If it can't be written there, it is not made.
//	I3  No record has a password, or anything with which one could log in. An access key is sealed with a key that is
//	    kept elsewhere.
//	I4  A store that is not open never becomes open again, and keeps an enabled super user.
//	I5  Adding a rule that denies never allows anything.
package access
