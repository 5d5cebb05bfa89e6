// Package logins finds what psql and mysql would use to log in: variables, .pgpass, service files and ~/.my.cnf. Only the command
// line uses it, so a server never lends its own login to a pipeline.
//
// A password never enters a pipeline. The URL gets a reference to an environment variable that is named after the login, and a
// command that runs its own server sets that variable in its own process. A later command finds the reference in the data
// directory, and looks the password up again.
package logins
