// Package api has the types of the REST interface: bodies of requests and answers, and errors. The server
// uses them, and so does Client, which is for other programs. Together with connect-api this package is what
// Penstock promises to others, so it imports no other package of ours.
//
// The JSON is that of Kafka Connect, even in the order of the members. Members that Kafka Connect does not have are marked
// in the comments. Except for the version of Penstock they are left out when they are empty.
package api
