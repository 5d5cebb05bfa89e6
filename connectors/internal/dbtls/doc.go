// Package dbtls decides how far the connectors for PostgreSQL and MySQL verify a server.
//
// Like psql and mysql, they encrypt by default if the server offers TLS, and verify nothing. That is too little in three cases:
//
//   - The settings name an authority. The server's certificate must then come from it, unless TLS is disabled.
//   - The login is a token, with which anybody can log in for a while. It goes only to a server whose certificate and name are
//     verified.
//   - The server asks for the password as clear text. The connector then hangs up, and logs in again with a verified connection.
//     Connections within one machine are exempt.
//
// The last two rules are defaults, so they do not apply if the user has named a mode.
package dbtls
