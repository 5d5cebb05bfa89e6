// Package browse lets callers of the REST interface look at topics and consumer groups, and change them.
//
// It uses the connections of the worker, so a broker gives it the worker's rights. Package rest checks the right on the
// topic or group that a call names. This package leaves out what else the caller may not see, and keeps everybody away
// from the workers' internal topics, which have the configurations with their secrets.
//
// A search for records (search.go) is done in steps of about half a second, each a call of its own. Its state is in the
// cursor. So the server keeps nothing between the steps, and a search ends when its caller stops asking.
package browse
